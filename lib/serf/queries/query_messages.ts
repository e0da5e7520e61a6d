/** Encodes and decodes queries, query responses and query filters. */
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
 * Flag bits for {@linkcode QueryMessage.flags}:
 * - `ack` requests an ack.
 * - `noBroadcast` tells receivers not to rebroadcast the query.
 * - `extended` means that the sender understands {@linkcode ResponseFlag.decline} and accepts large responses over TCP.
 *   HashiCorp's agents ignore this bit.
 * - `direct` marks a query sent straight to the named members, with retries. It does not advance the Lamport clock.
 * - `request` marks a query to a single member. The sender expects either a response or a failure reason.
 */
export const QueryFlag = {
  ack: 1,
  noBroadcast: 2,
  extended: 1 << 16,
  direct: 1 << 17,
  request: 1 << 18,
} as const;
/**
 * Flag bits for {@linkcode QueryResponseMessage.flags}. A normal response has none of these bits set.
 * - `ack`: the message is an acknowledgement.
 * - `decline`: the node will not respond. Used only if the query has the `extended` flag.
 * - `receipt`: the node received a direct query.
 * - `announcement`: the node has a response that does not fit in this message.
 *
 * `receipt` and `announcement` are sent only to members that support the protocol extensions. Both are always combined
 * with `ack`, even if no ack was requested.
 *
 * The payload of a `decline` or `announcement` message may explain why a response was not sent.
 */
export const ResponseFlag = { ack: 1, decline: 1 << 16, receipt: 1 << 17, announcement: 1 << 18 } as const;

const BYTES_LIST = list(bytes);
/** A query's filters. An empty list is encoded as nil, to match HashiCorp's agents. */
const FILTERS: Codec<readonly Uint8Array[]> = {
  ...BYTES_LIST,
  write: (writer, filters) => filters.length === 0 ? writer.nil() : BYTES_LIST.write(writer, filters),
};
const QUERY = record({
  lTime: ["LTime", uint64],
  /**
   * The query ID, which together with `lTime` identifies the query. IDs are random for gossiped queries and sequential
   * for direct queries.
   */
  id: ["ID", uint32],
  /** The sender's IP address: 4 or 16 bytes. May be any length if the query is malformed. */
  addr: ["Addr", bytes],
  port: ["Port", uint16],
  /** Name of the node that sent the query. */
  sourceNode: ["SourceNode", text],
  /** Encoded filters (see {@linkcode decodeFilter}), all of which must match. An empty list matches every node. */
  filters: ["Filters", FILTERS],
  /** A bitmask of {@linkcode QueryFlag} values. Unknown bits are preserved. */
  flags: ["Flags", uint32],
  /** Number of members that relay each response. */
  relayFactor: ["RelayFactor", uint8],
  /**
   * The timeout in nanoseconds, measured from when the query is received. At most 2^53-1 (104 days). If it is 0 or
   * less, the query expires immediately.
   */
  timeoutNs: ["Timeout", { ...int, read: (reader) => reader.intClamped() }],
  name: ["Name", text],
  payload: ["Payload", nullable(bytes)],
  /** How long ago the query was first sent. The receiver subtracts this from the timeout. Present only in retries. */
  ageMs: ["Age", optional(uint(Number.MAX_SAFE_INTEGER))],
});
export type QueryMessage = Of<typeof QUERY>;
export const { encode: encodeQuery, decode: decodeQuery } = message(SerfMessageType.query, QUERY);

const RESPONSE = record({
  lTime: ["LTime", uint64],
  id: ["ID", uint32],
  /** Name of the responding node. */
  from: ["From", text],
  /** A bitmask of {@linkcode ResponseFlag} values. Unknown bits are preserved. */
  flags: ["Flags", uint32],
  payload: ["Payload", nullable(bytes)],
});
/** A query response, an ack, or a decline (notice that the node will not respond). */
export type QueryResponseMessage = Of<typeof RESPONSE>;
export const { encode: encodeQueryResponse, decode: decodeQueryResponse } = message(
  SerfMessageType.queryResponse,
  RESPONSE,
);

/** Selects a query's target nodes, either by name or by matching a tag against a regular expression. */
export type QueryFilter =
  | { readonly kind: "nodes"; readonly names: readonly string[] }
  /** `expr` uses RE2 syntax and can match any part of the tag value. */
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

/**
 * Decodes a query filter.
 * @throws {WireError} when the filter is malformed, empty or of an unknown type. Callers treat this as a mismatch.
 */
export function decodeFilter(bytes: Uint8Array): QueryFilter {
  if (bytes.length === 0) throw new WireError("empty filter", 0);
  reader.reset(bytes, 1);
  if (bytes[0] === FilterType.nodes) return { kind: "nodes", names: NODES_FILTER.read(reader) };
  if (bytes[0] === FilterType.tag) return { kind: "tag", ...TAG_FILTER.read(reader) };
  throw new WireError(`unknown filter type ${bytes[0]}`, 0);
}
