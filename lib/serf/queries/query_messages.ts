/** Queries, their responses, and the filters of a query. */
import { WireError } from "../../base/errors.ts";
import { message } from "../../wire/message.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import {
  bytes,
  type Codec,
  int,
  list,
  nullable,
  type Of,
  optional,
  record,
  text,
  uint,
  uint16,
  uint32,
  uint64,
  uint8,
} from "../../wire/record.ts";
import { SerfMessageType } from "../gossip/message_type.ts";

const reader = new MsgpackReader();

/**
 * Bits of {@linkcode QueryMessage.flags}:
 * - `ack` requests an ack.
 * - `noBroadcast` tells the receivers not to pass the query on.
 * - `extended` means that the sender understands {@linkcode ResponseFlag.decline}, and accepts long responses over TCP.
 *   HashiCorp's agents ignore this bit.
 * - `direct` marks a query that its sender repeats to the named members. It does not advance the Lamport clock.
 * - `request` marks a query for one member. Its sender wants the response, or the reason why there is none.
 */
export const QueryFlag = {
  ack: 1,
  noBroadcast: 2,
  extended: 1 << 16,
  direct: 1 << 17,
  request: 1 << 18,
} as const;
/**
 * Bits of {@linkcode QueryResponseMessage.flags}. If `ack` or `decline` is set, the message is not a response.
 * `decline` means that the node will not respond. A message with this bit is only sent if the query has the flag
 * `extended`. Two bits go only to modern members, together with `ack`, also if no ack was requested:
 * - `receipt`: a copy of a direct query has arrived.
 * - `announcement`: the node has a response that does not fit into this message.
 *
 * The payload of a decline or an announcement is the text that says why a response was not sent.
 */
export const ResponseFlag = { ack: 1, decline: 1 << 16, receipt: 1 << 17, announcement: 1 << 18 } as const;

const BYTES_LIST = list(bytes);
/** The filters of a query. An empty list is written as nil, as HashiCorp's agents do. */
const FILTERS: Codec<readonly Uint8Array[]> = {
  ...BYTES_LIST,
  write: (writer, filters) => filters.length === 0 ? writer.nil() : BYTES_LIST.write(writer, filters),
};
const QUERY = record({
  lTime: ["LTime", uint64],
  /** A random number; direct queries have consecutive ones. Together with `lTime`, it identifies the query. */
  id: ["ID", uint32],
  /** IP address of the node that sent the query: 4 or 16 bytes. In a malformed query, it can have any length. */
  addr: ["Addr", bytes],
  port: ["Port", uint16],
  /** Name of the node that sent the query. */
  sourceNode: ["SourceNode", text],
  /** Encoded filters for {@linkcode decodeFilter}. All must match. Without filters, the query is for all nodes. */
  filters: ["Filters", FILTERS],
  /** Bits of {@linkcode QueryFlag}. Unknown bits are kept. */
  flags: ["Flags", uint32],
  /** Number of members that relay each response. */
  relayFactor: ["RelayFactor", uint8],
  /**
   * The timeout in nanoseconds, from the receipt of the query. At most 2^53-1 (104 days). If it is 0 or less, every
   * response is too late.
   */
  timeoutNs: ["Timeout", { ...int, read: (reader) => reader.intClamped() }],
  name: ["Name", text],
  payload: ["Payload", nullable(bytes)],
  /** Only in later copies of a direct query: the time since its start. It shortens the timeout. */
  ageMs: ["Age", optional(uint(Number.MAX_SAFE_INTEGER))],
});
export type QueryMessage = Of<typeof QUERY>;
export const { encode: encodeQuery, decode: decodeQuery } = message(SerfMessageType.query, QUERY);

const RESPONSE = record({
  lTime: ["LTime", uint64],
  id: ["ID", uint32],
  /** Name of the node that responds. */
  from: ["From", text],
  /** Bits of {@linkcode ResponseFlag}. Unknown bits are kept. */
  flags: ["Flags", uint32],
  payload: ["Payload", nullable(bytes)],
});
/** A response to a query, an ack, or the message that a node will not respond. */
export type QueryResponseMessage = Of<typeof RESPONSE>;
export const { encode: encodeQueryResponse, decode: decodeQueryResponse } = message(
  SerfMessageType.queryResponse,
  RESPONSE,
);

/** Selects the nodes that a query is for: by name, or by a regular expression for a tag. */
export type QueryFilter =
  | { readonly kind: "nodes"; readonly names: readonly string[] }
  /** `expr` has the syntax of RE2. It can match any part of the value. */
  | { readonly kind: "tag"; readonly tag: string; readonly expr: string };

const FilterType = { nodes: 0, tag: 1 } as const;
const NODES_FILTER = list(text);
const TAG_FILTER = record({ tag: ["Tag", text], expr: ["Expr", text] });

/** Encodes a filter: the type byte, then an array of names or `{Expr, Tag}`. */
export function encodeFilter(filter: QueryFilter): Uint8Array {
  const writer = new MsgpackWriter(64).byte(FilterType[filter.kind]);
  if (filter.kind === "tag") TAG_FILTER.write(writer, filter);
  else NODES_FILTER.write(writer, filter.names);
  return writer.copy();
}

/** @throws {WireError} when the filter is malformed, empty, or of an unknown type. Such a filter does not match. */
export function decodeFilter(bytes: Uint8Array): QueryFilter {
  if (bytes.length === 0) throw new WireError("empty filter", 0);
  reader.reset(bytes, 1);
  if (bytes[0] === FilterType.nodes) return { kind: "nodes", names: NODES_FILTER.read(reader) };
  if (bytes[0] === FilterType.tag) return { kind: "tag", ...TAG_FILTER.read(reader) };
  throw new WireError(`unknown filter type ${bytes[0]}`, 0);
}
