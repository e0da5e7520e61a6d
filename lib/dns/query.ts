/** Decodes DNS queries. See RFC 1035 section 4.1 and, for EDNS, RFC 6891. */
import { readUint } from "../base/bytes.ts";
import { WireError } from "../base/errors.ts";

export const RecordType = {
  A: 1,
  SOA: 6,
  AAAA: 28,
  SRV: 33,
  OPT: 41,
  IXFR: 251,
  AXFR: 252,
  ANY: 255,
} as const;
export const RecordClass = { IN: 1, ANY: 255 } as const;

/** The question begins after the header. */
export const HEADER_BYTES = 12;
export const LABEL_BYTES_MAX = 63;
/** The maximum length of a name as text. The wire format is two bytes longer. */
export const NAME_CHARS_MAX = 253;

/** Stands for a dot inside of a label. No byte has this value, so such a label matches no name. */
const INNER_DOT = 0x100;
const DOT = 0x2e;

export interface Query {
  /** The labels, joined by dots: one character for each byte, ASCII letters in lower case. */
  readonly name: string;
  readonly type: number;
  readonly class: number;
  /** The offset after the question. */
  readonly questionEnd: number;
  /** Undefined if the client does not use EDNS. */
  readonly edns: Edns | undefined;
}

export interface Edns {
  /** The largest datagram that the client can receive. */
  readonly datagramBytes: number;
  readonly version: number;
  /** The DO flag, which the reply echoes (RFC 3225). */
  readonly wantsDnssec: boolean;
}

/** True if the message has a complete header and is not a reply. Nothing else is answered, so servers cannot loop. */
export function isQuery(message: Uint8Array): boolean {
  return message.length >= HEADER_BYTES && message[2]! < 0x80;
}

/** False for other operations, such as NOTIFY and UPDATE. */
export function isStandardQuery(message: Uint8Array): boolean {
  return (message[2]! & 0x78) === 0;
}

/**
 * Decodes a message with one question. Follows no compression pointer, so it reads each byte at most once.
 * @throws {WireError} if the message is malformed.
 */
export function decodeQuery(message: Uint8Array): Query {
  if (numberAt(message, 4, 2) !== 1) throw new WireError("a query has one question");
  const name = decodeName(message);
  const nameEnd = HEADER_BYTES + (name === "" ? 1 : name.length + 2);
  const questionEnd = nameEnd + 4;
  return {
    name,
    type: numberAt(message, nameEnd, 2),
    class: numberAt(message, nameEnd + 2, 2),
    questionEnd,
    edns: findEdns(message, questionEnd),
  };
}

function decodeName(message: Uint8Array): string {
  const codes: number[] = [];
  for (let at = HEADER_BYTES;;) {
    let length = numberAt(message, at++, 1);
    if (length === 0) break;
    if (length > LABEL_BYTES_MAX) throw new WireError("the question has an invalid label");
    if (codes.length > 0) codes.push(DOT);
    for (; length > 0; length--) {
      const byte = numberAt(message, at++, 1);
      codes.push(byte === DOT ? INNER_DOT : lowerCase(byte));
    }
    if (codes.length > NAME_CHARS_MAX) throw new WireError("the question has too long a name");
  }
  return String.fromCharCode(...codes);
}

/** DNS ignores the case of ASCII letters only (RFC 4343). */
export function lowerCase(byte: number): number {
  return byte >= 0x41 && byte <= 0x5a ? byte + 0x20 : byte;
}

/** Skips all records after the question, and decodes the OPT record among them. */
function findEdns(message: Uint8Array, at: number): Edns | undefined {
  let edns: Edns | undefined;
  const records = numberAt(message, 6, 2) + numberAt(message, 8, 2) + numberAt(message, 10, 2);
  for (let i = 0; i < records; i++) {
    const fields = skipName(message, at);
    if (numberAt(message, fields, 2) === RecordType.OPT) {
      if (edns !== undefined || fields !== at + 1) {
        throw new WireError("a query has one OPT record, at the root");
      }
      edns = {
        datagramBytes: numberAt(message, fields + 2, 2),
        version: numberAt(message, fields + 5, 1),
        wantsDnssec: numberAt(message, fields + 6, 1) >= 0x80,
      };
    }
    at = fields + 10 + numberAt(message, fields + 8, 2);
  }
  if (at > message.length) throw new WireError("the query is cut off");
  return edns;
}

/** @returns the offset after the name, which ends with an empty label or with a compression pointer. */
function skipName(message: Uint8Array, at: number): number {
  while (true) {
    const length = numberAt(message, at, 1);
    if (length === 0) return at + 1;
    if (length > LABEL_BYTES_MAX) return at + 2;
    at += 1 + length;
  }
}

function numberAt(message: Uint8Array, at: number, length: number): number {
  if (at + length > message.length) throw new WireError("the query is cut off");
  return readUint(message, at, length);
}
