/** Answers DNS queries using the records in a zone. See docs/reference/dns.md for the lookup rules. */
import { WireError } from "../base/errors.ts";
import { expand, type Host } from "./names.ts";
import {
  decodeQuery,
  HEADER_BYTES,
  isStandardQuery,
  NAME_CHARS_MAX,
  type Query,
  RecordClass,
  RecordType,
} from "./query.ts";
import { MESSAGE_BYTES_MAX, ReplyWriter, type ResponseCode, Section } from "./reply_writer.ts";
import type { Found, Zone } from "./zone.ts";

/** Every client can receive a datagram of this size. */
const DATAGRAM_BYTES_MIN = 512;

/** HAProxy divides the weight of an SRV record by this number. */
const WEIGHT_FACTOR = 256;

export interface ZoneOptions {
  /** Lowercase, without a trailing dot. */
  readonly dnsDomain: string;
  readonly dnsTtlMs: number;
  readonly dnsFallback?: boolean;
  /** The maximum number of A or AAAA records in an answer; 0 for no limit. */
  readonly dnsAnswerLimit?: number;
}

export interface Reply {
  /** Valid until the next query. */
  readonly bytes: Uint8Array;
  readonly code: ResponseCode;
  readonly isTruncated: boolean;
  /** The name that was asked for; "" if the query is malformed. */
  readonly name: string;
}

export class Responder {
  readonly #zone: Zone;
  readonly #isJoining: () => boolean;
  readonly #writer = new ReplyWriter();

  /** @param isJoining true while the agent cannot know yet that a name does not exist. */
  constructor(zone: Zone, isJoining: () => boolean) {
    this.#zone = zone;
    this.#isJoining = isJoining;
  }

  /**
   * @param request a message for which `isQuery` is true.
   * @param datagramBytesMax the server's limit for a reply over UDP; undefined over TCP. A reply without records can
   *   exceed it, but is never longer than the request.
   */
  answer(
    request: Uint8Array,
    options: ZoneOptions,
    datagramBytesMax?: number,
  ): Reply {
    const query = tryDecode(request);
    const writer = this.#writer;
    const bytesMax = datagramBytesMax === undefined
      ? MESSAGE_BYTES_MAX
      : Math.min(datagramBytesMax, Math.max(DATAGRAM_BYTES_MIN, query?.edns?.datagramBytes ?? 0));
    writer.begin(request, query, bytesMax, Math.floor(options.dnsTtlMs / 1_000));
    const code = !isStandardQuery(request)
      ? "NOTIMP"
      : query === undefined
      ? "FORMERR"
      : refusalOf(query, options.dnsDomain) ?? this.#addRecords(query, options);
    return { bytes: writer.finish(code), code, isTruncated: writer.isTruncated, name: query?.name ?? "" };
  }

  #addRecords(query: Query, options: ZoneOptions): ResponseCode {
    const { dnsDomain: domain, dnsFallback = false, dnsAnswerLimit } = options;
    const zone = this.#zone;
    const prefixChars = query.name.length - domain.length;
    const name = expand(query.name.slice(0, Math.max(0, prefixChars - 1)));
    // Each character of the name is one byte of the question.
    const domainAt = HEADER_BYTES + prefixChars;
    if (name === "" && (query.type === RecordType.SOA || query.type === RecordType.ANY)) {
      this.#writer.addSoa(Section.answer, domainAt);
      return "NOERROR";
    }
    zone.refresh();
    const found = zone.find(name, query.type, dnsFallback);
    if (found === undefined && this.#isJoining()) return "SERVFAIL";
    if (found === undefined || found.records.length === 0) this.#writer.addSoa(Section.authority, domainAt);
    else if (found.records[0]!.type === RecordType.SRV) this.#addServices(found, domain);
    else this.#addAddresses(found, dnsAnswerLimit || Infinity);
    return found === undefined ? "NXDOMAIN" : "NOERROR";
  }

  /** Several members can run on one host, but no record may be in an answer twice (RFC 2181 section 5). */
  #addAddresses({ records }: Found, limit: number): void {
    const added = new Set<string>();
    this.#zone.choose(records, ({ host: { addressName, ip } }) => {
      if (added.has(addressName)) return true;
      added.add(addressName);
      return this.#writer.addAddress(Section.answer, HEADER_BYTES, ip) && added.size < limit;
    });
  }

  /** Adds the SRV records, and then as many addresses of their targets as fit. */
  #addServices({ records, isWeighted }: Found, domain: string): void {
    const added = new Set<string>();
    const targets = new Map<string, { at: number; host: Host }>();
    this.#zone.choose(records, ({ host, port, weight }) => {
      let target = `${this.#zone.nameOf(host)}.${domain}`;
      if (target.length > NAME_CHARS_MAX) target = `${host.addressName}.${domain}`;
      const record = `${port} ${target}`;
      if (added.has(record)) return true;
      added.add(record);
      const at = this.#writer.addService(isWeighted ? weight * WEIGHT_FACTOR : 1, port, target);
      if (at !== undefined) targets.set(target, { at, host });
      return at !== undefined;
    });
    for (const { at, host } of targets.values()) this.#writer.addAddress(Section.additional, at, host.ip);
  }
}

function tryDecode(request: Uint8Array): Query | undefined {
  try {
    return decodeQuery(request);
  } catch (error) {
    if (!(error instanceof WireError)) throw error;
    return undefined;
  }
}

/** Refuses newer EDNS versions, other classes and domains, and zone transfers. */
function refusalOf({ name, type, class: kind, edns }: Query, domain: string): ResponseCode | undefined {
  if (edns !== undefined && edns.version > 0) return "BADVERS";
  if (kind !== RecordClass.IN && kind !== RecordClass.ANY) return "REFUSED";
  if (type === RecordType.AXFR || type === RecordType.IXFR) return "REFUSED";
  return name === domain || name.endsWith(`.${domain}`) ? undefined : "REFUSED";
}
