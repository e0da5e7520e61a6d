/** Encodes DNS replies. See RFC 1035 section 4.1 and, for EDNS, RFC 6891. */
import { readUint, writeU32, writeUint } from "../base/bytes.ts";
import { type Edns, HEADER_BYTES, type Query, RecordClass, RecordType } from "./query.ts";

/** The response codes, under the names that `dig` shows. */
export const RESPONSE_CODES = {
  NOERROR: 0,
  FORMERR: 1,
  SERVFAIL: 2,
  NXDOMAIN: 3,
  NOTIMP: 4,
  REFUSED: 5,
  BADVERS: 16,
} as const;
export type ResponseCode = keyof typeof RESPONSE_CODES;

/** The longest message over TCP. */
export const MESSAGE_BYTES_MAX = 65_535;
/** The largest datagram that avoids fragmentation on a typical path: the minimum IPv6 MTU, minus the headers. */
export const UNFRAGMENTED_BYTES = 1_232;

/** The sections with records. Each value is the offset of the section's count in the header. */
export const Section = { answer: 6, authority: 8, additional: 10 } as const;
export type Section = typeof Section[keyof typeof Section];

/** Flags in the third byte of the header. A reply echoes the opcode and the RD (recursion desired) flag. */
const IS_REPLY = 0x80;
const IS_AUTHORITATIVE = 0x04;
const IS_TRUNCATED = 0x02;
const REPEATED = 0x79;
/** The CD flag in the fourth byte, which a reply also echoes. */
const CHECKING_DISABLED = 0x10;

/** A compression pointer has two set bits, and then an offset of 14 bits. */
const POINTER = 0xc000;
const POINTER_OFFSET_MAX = 0x3fff;
/** A record without its data: a pointer to its name, type, class, TTL and the length of the data. */
const RECORD_BYTES = 12;
const OPT_BYTES = 11;

/** Serial, refresh, retry and expire in the SOA record. Only a secondary server would use them, and there is none. */
const SOA_NUMBERS = [1, 3_600, 600, 86_400];
const SOA_MAILBOX = "hostmaster";

/**
 * Writes one reply at a time, into one buffer. Add the records in the order of their sections. The name of each record
 * is a pointer to an earlier name in the reply. A record that does not fit is left out.
 */
export class ReplyWriter {
  readonly #bytes = new Uint8Array(MESSAGE_BYTES_MAX);
  #end = 0;
  /** The records must end here, so that the OPT record has room. */
  #limit = 0;
  #ttlSeconds = 0;
  #edns: Edns | undefined;

  /**
   * Begins a reply. Echoes the question byte for byte, because clients compare it, including letter case.
   * @param query undefined if `request` is malformed.
   */
  begin(request: Uint8Array, query: Query | undefined, bytesMax: number, ttlSeconds: number): void {
    const bytes = this.#bytes;
    this.#end = query?.questionEnd ?? HEADER_BYTES;
    this.#edns = query?.edns;
    this.#limit = bytesMax - (this.#edns === undefined ? 0 : OPT_BYTES);
    this.#ttlSeconds = ttlSeconds;
    bytes.set(request.subarray(0, this.#end));
    bytes[2] = IS_REPLY | bytes[2]! & REPEATED;
    bytes[3]! &= CHECKING_DISABLED;
    bytes.fill(0, 4, HEADER_BYTES);
    if (query !== undefined) bytes[5] = 1;
  }

  /** True if a record did not fit. Additional records do not count (RFC 2181 section 9). */
  get isTruncated(): boolean {
    return (this.#bytes[2]! & IS_TRUNCATED) !== 0;
  }

  /** Adds an A or AAAA record. @param ip 4 or 16 bytes. @returns false if it does not fit. */
  addAddress(section: Section, nameAt: number, ip: Uint8Array): boolean {
    const type = ip.length === 4 ? RecordType.A : RecordType.AAAA;
    if (nameAt > POINTER_OFFSET_MAX || !this.#beginRecord(section, nameAt, type, ip.length)) return false;
    this.#bytes.set(ip, this.#end);
    this.#end += ip.length;
    return true;
  }

  /**
   * Adds an SRV record to the answer. All have the same priority. RFC 2782 forbids compressing the target.
   * @returns the offset of the target; undefined if the record does not fit.
   */
  addService(weight: number, port: number, target: string): number | undefined {
    if (!this.#beginRecord(Section.answer, HEADER_BYTES, RecordType.SRV, 8 + target.length)) return undefined;
    this.#write16(1, weight, port);
    const targetAt = this.#end;
    this.#writeLabels(target);
    this.#bytes[this.#end++] = 0;
    return targetAt;
  }

  /** Adds the SOA record. Its TTL and its last field limit how long a negative answer is cached (RFC 2308). */
  addSoa(section: Section, domainAt: number): void {
    if (!this.#beginRecord(section, domainAt, RecordType.SOA, 25 + SOA_MAILBOX.length)) return;
    this.#write16(POINTER | domainAt);
    this.#writeLabels(SOA_MAILBOX);
    this.#write16(POINTER | domainAt);
    for (const number of [...SOA_NUMBERS, this.#ttlSeconds]) this.#write32(number);
  }

  /** @returns the reply, which is valid until the next call of {@linkcode begin}. */
  finish(code: ResponseCode): Uint8Array {
    const bytes = this.#bytes;
    const number = RESPONSE_CODES[code];
    if (code === "NOERROR" || code === "NXDOMAIN") bytes[2]! |= IS_AUTHORITATIVE;
    bytes[3]! |= number & 0x0f;
    if (this.#edns !== undefined) {
      this.#count(Section.additional);
      bytes[this.#end++] = 0;
      // In place of a TTL: the upper bits of the response code, the version 0, and the flags.
      this.#write16(
        RecordType.OPT,
        UNFRAGMENTED_BYTES,
        number >> 4 << 8,
        this.#edns.wantsDnssec ? 0x8000 : 0,
        0,
      );
    }
    return bytes.subarray(0, this.#end);
  }

  #beginRecord(section: Section, nameAt: number, type: number, dataBytes: number): boolean {
    if (this.#end + RECORD_BYTES + dataBytes > this.#limit) {
      if (section !== Section.additional) this.#bytes[2]! |= IS_TRUNCATED;
      return false;
    }
    this.#count(section);
    this.#write16(POINTER | nameAt, type, RecordClass.IN);
    this.#write32(this.#ttlSeconds);
    this.#write16(dataBytes);
    return true;
  }

  #count(section: Section): void {
    writeUint(this.#bytes, section, 2, readUint(this.#bytes, section, 2) + 1);
  }

  #writeLabels(name: string): void {
    for (const label of name.split(".")) {
      this.#bytes[this.#end++] = label.length;
      for (let i = 0; i < label.length; i++) this.#bytes[this.#end++] = label.charCodeAt(i);
    }
  }

  #write16(...numbers: number[]): void {
    for (const number of numbers) {
      this.#bytes[this.#end++] = number >> 8;
      this.#bytes[this.#end++] = number;
    }
  }

  #write32(number: number): void {
    writeU32(this.#bytes, this.#end, number);
    this.#end += 4;
  }
}
