/** A DNS client for tests and benchmarks. The library `dns-packet` encodes and decodes, so the server's codec is not used. */
import { Buffer } from "node:buffer";
import dnsPacket from "dns-packet";

export interface DnsRecord {
  readonly name: string;
  readonly type: string;
  readonly ttl?: number;
  readonly data?: unknown;
  /** Only in an OPT record. */
  readonly extendedRcode?: number;
  readonly flag_do?: boolean;
}

export interface DnsReply {
  readonly id: number;
  readonly rcode: string;
  readonly flag_aa: boolean;
  readonly flag_tc: boolean;
  readonly flag_rd: boolean;
  readonly flag_ra: boolean;
  readonly questions: readonly DnsRecord[];
  readonly answers: readonly DnsRecord[];
  readonly authorities: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

const dns = dnsPacket as unknown as {
  encode(message: unknown): Uint8Array;
  decode: { (bytes: Buffer): DnsReply; readonly bytes: number };
  readonly RECURSION_DESIRED: number;
};

/** @param edns fields of an OPT record, such as `{ udpPayloadSize: 1232 }`. Without it, the query has no EDNS. */
export function encodeQuery(name: string, type = "A", edns?: Record<string, number>): Uint8Array {
  const additionals = edns === undefined ? [] : [{ type: "OPT", name: ".", ...edns }];
  const questions = [{ name, type }];
  return Uint8Array.from(
    dns.encode({ type: "query", id: 4711, flags: dns.RECURSION_DESIRED, questions, additionals }),
  );
}

/** @throws {Error} if the reply is malformed, or has bytes after its last record. */
export function decodeReply(bytes: Uint8Array): DnsReply {
  const reply = dns.decode(Buffer.from(bytes));
  if (dns.decode.bytes !== bytes.length) {
    throw new Error(`${dns.decode.bytes} of ${bytes.length} bytes are a reply`);
  }
  return reply;
}

/** The data of the answer, sorted: addresses, or `TARGET:PORT` for SRV records. */
export function answersOf({ answers }: DnsReply): string[] {
  return answers.map(({ type, data }) => {
    const { target, port } = data as { target: string; port: number };
    return type === "SRV" ? `${target}:${port}` : `${data}`;
  }).sort();
}

/** Sends a query over UDP to an IPv4 address. @returns undefined if no reply arrives in time. */
export async function ask(
  server: { readonly hostname: string; readonly port: number },
  query: Uint8Array,
  timeoutMs = 1_000,
): Promise<DnsReply | undefined> {
  const socket = Deno.listenDatagram({ transport: "udp", hostname: "0.0.0.0", port: 0 });
  const late = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => late.resolve(undefined), timeoutMs);
  // Closing the socket makes a pending receive fail.
  const received = socket.receive().catch(() => undefined);
  try {
    await socket.send(query, { transport: "udp", ...server });
    const [bytes] = await Promise.race([received, late.promise]) ?? [];
    return bytes && decodeReply(bytes);
  } finally {
    clearTimeout(timer);
    socket.close();
    await received;
  }
}
