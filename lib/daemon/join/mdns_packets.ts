/**
 * Encodes and decodes mDNS packets for the `_serf_CLUSTER._tcp.local` service. The records are the same as in
 * HashiCorp's Serf (joining.md):
 *
 * ```
 * _serf_CLUSTER._tcp.local            PTR  NODE._serf_CLUSTER._tcp.local
 * NODE._serf_CLUSTER._tcp.local       SRV  10 1 PORT HOST
 * HOST                                A or AAAA  the advertised address
 * NODE._serf_CLUSTER._tcp.local       TXT  Serf 'CLUSTER' cluster
 * _services._dns-sd._udp.local        PTR  _serf_CLUSTER._tcp.local
 * ```
 */
import { Buffer } from "node:buffer";
import dnsPacket from "npm:dns-packet@5.6.1";
import { type Address, joinHostPort } from "../../base/address.ts";

const TTL_SECONDS = 120;
const ENUMERATION = "_services._dns-sd._udp.local";
const DOMAIN = "local";
/** The maximum size of a label in bytes. A label is the part of a name between two dots. */
const LABEL_BYTES_MAX = 63;
/**
 * The maximum size in bytes of each of the names NODE, HOST and `_serf_CLUSTER._tcp`. DNS also limits the full name
 * `NODE._serf_CLUSTER._tcp.local` to 255 bytes. This is not checked, because the full name is too long only if NODE and
 * CLUSTER together have more than 235 bytes.
 */
const NAME_BYTES_MAX = 150;
/**
 * The maximum number of questions that the agent answers from one packet. The agent also sends at most this number of
 * records, and searches at most this number of records for other agents. Real packets have fewer.
 */
const ENTRIES_MAX = 32;
/**
 * The maximum number of entries in a packet: questions and records together. Packets with more entries are ignored,
 * because 9 KB of entries can take 100 ms to decode.
 */
const READ_MAX = 64;

interface DnsQuestion {
  readonly name: string;
  readonly type: string;
  /**
   * The DNS class, such as `IN`. For a question that requests a unicast answer, the library returns a text such as
   * `UNKNOWN_32769`.
   */
  readonly class?: string;
}

interface DnsRecord extends DnsQuestion {
  readonly ttl?: number;
  readonly data: unknown;
}

interface DnsMessage {
  readonly id?: number;
  readonly type?: "query" | "response";
  readonly flags?: number;
  readonly opcode?: string;
  readonly rcode?: string;
  readonly flag_tc?: boolean;
  readonly questions?: readonly DnsQuestion[];
  readonly answers?: readonly DnsRecord[];
  readonly additionals?: readonly DnsRecord[];
}

/** The types of the functions that are used from the library `dns-packet`. */
const dns = dnsPacket as unknown as {
  encode(message: DnsMessage): Uint8Array;
  decode(bytes: Buffer): DnsMessage;
  readonly AUTHORITATIVE_ANSWER: number;
};

/** What an agent announces by mDNS. */
export interface MdnsService {
  /** The DNS name `_serf_CLUSTER._tcp.local`. */
  readonly service: string;
  readonly cluster: string;
  readonly nodeName: string;
  readonly hostName: string;
  /** The address that the agent advertises. */
  readonly address: Address;
}

/**
 * The DNS name of a cluster's service.
 * @throws {Error} if the name, or a part between two dots, is too long for DNS, or if such a part is empty.
 */
export function serviceName(cluster: string): string {
  const labels = `_serf_${cluster}._tcp`;
  if (!fitsName(labels)) throw new Error(`the cluster name does not fit in a DNS name: ${cluster}`);
  return `${labels}.${DOMAIN}`;
}

/** Creates the packet that asks for all agents of a cluster. @param service `_serf_CLUSTER._tcp.local`. */
export function encodeQuestion(service: string): Uint8Array {
  return dns.encode({ type: "query", id: 0, flags: 0, questions: [{ name: service, type: "PTR" }] });
}

/**
 * Answers the questions in a packet.
 * @returns at most two packets: one for the questions that request a multicast answer, and one for the questions that
 *   request a unicast answer. The caller sends both only to the sender of the questions.
 */
export function answersTo(packet: Uint8Array, own: MdnsService): Uint8Array[] {
  const query = decode(packet);
  if (query?.type !== "query" || query.opcode !== "QUERY" || query.rcode !== "NOERROR" || query.flag_tc) {
    return [];
  }
  const questions = (query.questions ?? []).slice(0, ENTRIES_MAX);
  // A unicast answer has the id of the question. A multicast answer has the id 0.
  const unicast = questions.filter(wantsUnicast).flatMap((question) => recordsFor(question, own));
  const multicast = questions.filter((question) => !wantsUnicast(question)).flatMap((question) =>
    recordsFor(question, own)
  );
  return [[0, multicast] as const, [query.id ?? 0, unicast] as const]
    .filter(([, answers]) => answers.length > 0)
    .map(([id, answers]) =>
      dns.encode({
        type: "response",
        id,
        flags: dns.AUTHORITATIVE_ANSWER,
        answers: answers.slice(0, ENTRIES_MAX),
      })
    );
}

/** Returns the addresses (`ip:port`) of the agents in an mDNS answer. @param service `_serf_CLUSTER._tcp.local`. */
export function endpointsIn(packet: Uint8Array, service: string): string[] {
  const response = decode(packet);
  if (response?.type !== "response") return [];
  const records = [...response.answers ?? [], ...response.additionals ?? []];
  const hosts = new Map<string, string>();
  for (const { name, type, data } of records) {
    if ((type === "A" || type === "AAAA") && typeof data === "string") hosts.set(name.toLowerCase(), data);
  }
  return records.slice(0, ENTRIES_MAX).flatMap(({ name, type, data }) => {
    if (type !== "SRV" || !isBelow(name, service)) return [];
    const { target, port } = data as { target: string; port: number };
    const host = hosts.get(target.toLowerCase());
    return host === undefined || port === 0 ? [] : [joinHostPort(host, port)];
  });
}

function recordsFor(question: DnsQuestion, own: MdnsService): DnsRecord[] {
  const name = question.name.toLowerCase();
  const type = question.type;
  const asksPointer = type === "PTR" || type === "ANY";
  if (name === ENUMERATION) return asksPointer ? [record(ENUMERATION, "PTR", own.service)] : [];
  const instance = `${fitted(own.nodeName)}.${own.service}`;
  const host = fitted(own.hostName);
  const family = own.address.host.includes(":") ? "AAAA" : "A";
  const addresses = [record(host, family, own.address.host)];
  const server = [
    record(instance, "SRV", { priority: 10, weight: 1, port: own.address.port, target: host }),
    ...addresses,
  ];
  const text = record(instance, "TXT", [Buffer.from(`Serf '${own.cluster}' cluster`)]);
  if (name === own.service.toLowerCase()) {
    return asksPointer ? [record(own.service, "PTR", instance), ...server, text] : [];
  }
  if (name === instance.toLowerCase()) {
    if (type === "ANY") return [...server, text];
    return type === "SRV" ? server : type === "TXT" ? [text] : [];
  }
  return name === host.toLowerCase() && (type === family || type === "ANY") ? addresses : [];
}

function record(name: string, type: string, data: unknown): DnsRecord {
  return { name, type, class: "IN", ttl: TTL_SECONDS, data };
}

/** Decodes a DNS packet. @returns undefined if it has too many entries, or if the library cannot decode it. */
function decode(packet: Uint8Array): DnsMessage | undefined {
  if (entryCount(packet) > READ_MAX) return undefined;
  try {
    return dns.decode(Buffer.from(packet.buffer, packet.byteOffset, packet.byteLength));
  } catch {
    return undefined;
  }
}

/** The number of entries in a DNS packet: the sum of the four 16-bit counts in the bytes 4 to 11 of its header. */
function entryCount(packet: Uint8Array): number {
  let count = 0;
  for (let at = 4; at + 1 < Math.min(packet.length, 12); at += 2) count += packet[at]! << 8 | packet[at + 1]!;
  return count;
}

function wantsUnicast({ class: name }: DnsQuestion): boolean {
  const unknown = name?.match(/^UNKNOWN_(\d+)$/);
  return unknown !== null && unknown !== undefined && (Number(unknown[1]) & 0x8000) !== 0;
}

function isBelow(name: string, service: string): boolean {
  return name.toLowerCase().endsWith(`.${service.toLowerCase()}`);
}

function fitsName(name: string): boolean {
  return Buffer.byteLength(name) <= NAME_BYTES_MAX &&
    name.split(".").every((label) => label !== "" && Buffer.byteLength(label) <= LABEL_BYTES_MAX);
}

/**
 * Makes a name valid for DNS. A changed name does no harm, because peers use only the IP address and the port.
 *
 * Line ends are replaced, because dns-packet drops a dot next to a line end. Without the dot, two labels would become
 * one label, which can be too long.
 */
function fitted(name: string): string {
  const trimmed = name.replace(/\.+$/, "").replace(/[\n\r\u2028\u2029]/g, "-");
  if (fitsName(trimmed)) return trimmed;
  const label = trimmed.replaceAll(".", "-");
  let end = Math.min(label.length, LABEL_BYTES_MAX);
  while (Buffer.byteLength(label.slice(0, end)) > LABEL_BYTES_MAX) end--;
  return label.slice(0, end) || "serf";
}
