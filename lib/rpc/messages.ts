/**
 * Defines the formats of RPC stream records (interfaces.md 3.3, 3.4). Also defines the larger request and reply bodies
 * for commands.ts. The field names in quotes match the Go implementation. Missing fields default to 0, false or empty.
 *
 * Decoded payloads are valid only until the receive buffer is overwritten.
 */
import { WireError } from "../base/errors.ts";
import { type Coordinate, emptyCoordinate } from "../coordinate/coordinate.ts";
import { decodeCoordinate, encodeCoordinateInto } from "../coordinate/coordinate_codec.ts";
import {
  bytes,
  type Codec,
  flag,
  int,
  list,
  map,
  type Of,
  optional,
  payload,
  record,
  single,
  text,
  uint,
  uint64,
  uint64OrBig,
} from "../wire/record.ts";

/** The version of the RPC protocol. There is only one. */
export const RPC_VERSION = 1;

export const version: Codec<number> = {
  ...int,
  read(reader) {
    const at = reader.position;
    const version = reader.int();
    if (version !== (version | 0)) throw new WireError("the version is out of range", at);
    return version;
  },
};

/** A duration in nanoseconds. Decoded durations are limited to +-(2^53-1). */
const duration: Codec<number | bigint> = {
  none: () => 0,
  read: (reader) => reader.intClamped(),
  write(writer, value) {
    if (value >= 0) writer.uint64(value);
    else writer.int(Math.max(Number(value), Number.MIN_SAFE_INTEGER));
  },
};

/** A network coordinate. An unknown coordinate (undefined) is encoded as all zeros with a nil vector. */
export const coordinate: Codec<Coordinate | undefined> = {
  none: emptyCoordinate,
  read: (reader) => decodeCoordinate(reader),
  write(writer, value) {
    if (value !== undefined) return encodeCoordinateInto(writer, value);
    writer.mapHeader(4).string("Adjustment").float64(0).string("Error").float64(0);
    writer.string("Height").float64(0).string("Vec").nil();
  },
};

const MEMBER = record({
  name: ["Name", text],
  /** The IP address, as 4 or 16 bytes. IPv4 addresses may use either form. */
  addr: ["Addr", { ...bytes, read: (reader) => bytes.read(reader).slice() }],
  port: ["Port", uint(0xffff)],
  tags: ["Tags", map(text)],
  /** The member's status: `none`, `alive`, `leaving`, `left` or `failed`. */
  status: ["Status", text],
  /** The member's minimum, maximum and current memberlist protocol versions. */
  protocolMin: ["ProtocolMin", uint(0xff)],
  protocolMax: ["ProtocolMax", uint(0xff)],
  protocolCur: ["ProtocolCur", uint(0xff)],
  /** The member's minimum, maximum and current Serf protocol versions. */
  delegateMin: ["DelegateMin", uint(0xff)],
  delegateMax: ["DelegateMax", uint(0xff)],
  delegateCur: ["DelegateCur", uint(0xff)],
});
/** A member as returned by an agent. */
export type RpcMember = Of<typeof MEMBER>;
/** The format of a reply that lists members. For speed, agents encode this reply with member_encoding.ts instead. */
export const MEMBERS = single("Members", list(MEMBER));

const keyCounts = map(int);
const keyReply = (keys: typeof keyCounts) =>
  record({
    /** Maps node names to an error, a warning, or a note that the node did not respond. Most nodes have no entry. */
    messages: ["Messages", map(text)],
    /** Maps each base64 key to the number of nodes that have it. Only `list-keys` fills this in. */
    keys: ["Keys", keys],
    /** How many nodes were expected to respond, how many reported an error, and how many responded. */
    nodeCount: ["NumNodes", int],
    errorCount: ["NumErr", int],
    responseCount: ["NumResp", int],
  });
/** The request and reply formats for commands that modify the keyring. The reply's `Keys` field is always nil. */
export const KEY_CHANGE = {
  request: single("Key", text),
  reply: keyReply({ ...keyCounts, write: (w) => w.nil() }),
};
export const KEY_LIST = keyReply(keyCounts);
/** The reply to an encryption key request. */
export type KeyReply = Of<typeof KEY_CHANGE.reply>;

/** RE2 expressions that a member must match. */
export const MEMBERS_FILTER = record({
  /** Maps each tag name to the expression that its value must match. A missing tag is treated as "". */
  tags: ["Tags", map(text)],
  /** The expression for the status, such as `alive`; "" accepts every status. */
  status: ["Status", text],
  /** The expression for the name; "" accepts every name. */
  name: ["Name", text],
});
export type MembersFilter = Of<typeof MEMBERS_FILTER>;

export const STREAM = record({
  /** Event types, separated by commas; "" for all events. */
  types: ["Type", text],
  /** True to receive a GAP_RECORD wherever events were lost. Not supported by HashiCorp's agents. */
  wantsGaps: ["Gaps", optional(flag)],
  /** True to receive the `From` field in user events and queries. Not supported by HashiCorp's agents. */
  wantsSenders: ["Senders", optional(flag)],
  /** True to receive the `Request` field in queries. Not supported by HashiCorp's agents. */
  wantsRequests: ["Requests", optional(flag)],
});
/** The stream options that are extensions to HashiCorp's protocol. */
export type StreamExtras = Omit<Of<typeof STREAM>, "types">;

export const RESPONSE = record({
  /** The identifier that the agent sent with the query. */
  id: ["ID", uint64OrBig],
  payload: ["Payload", bytes],
  /**
   * The client's reason for declining the query. An empty string declines without giving a reason. The agent forwards
   * the reason to the sender only if the query has the `Request` flag.
   */
  decline: ["Decline", optional(text)],
});

export const QUERY = record({
  filterNodes: ["FilterNodes", list(text)],
  filterTags: ["FilterTags", map(text)],
  requestAck: ["RequestAck", flag],
  relayFactor: ["RelayFactor", uint(0xff)],
  /** The query timeout. Use 0 for the agent's default. A negative timeout ends the query immediately. */
  timeoutNs: ["Timeout", duration],
  name: ["Name", text],
  payload: ["Payload", payload],
  /**
   * True to receive two extra record types. An `asked` record lists the members that the query was sent to. A `decline`
   * record names a member that will not respond. Not supported by HashiCorp's agents.
   */
  progress: ["Progress", optional(flag)],
  /**
   * True if the query goes to exactly one member, and a missing response counts as a failure. The reason for the
   * failure, if known, is reported in the `lost` field of the `done` record that ends the query's results.
   */
  isRequest: ["Request", optional(flag)],
  /** True if the client is sending a burst of queries and pacing them itself. Not supported by HashiCorp's agents. */
  isBurst: ["Burst", optional(flag)],
});
/** A query without its timeout. */
export type RpcQuery = Omit<Of<typeof QUERY>, "timeoutNs">;

/** A query that every agent acknowledges. No event handlers run for this query. */
export const PING_ALL: RpcQuery = {
  name: "_serf_ping",
  payload: null,
  filterNodes: [],
  filterTags: new Map(),
  requestAck: true,
  relayFactor: 0,
};

/** A `monitor` record, which holds one log line. */
export const LOG_RECORD = single("Log", text);

/** The `stream` record for a user event. */
export const USER_EVENT_RECORD = record({
  type: ["Event", text],
  lTime: ["LTime", uint64],
  name: ["Name", text],
  payload: ["Payload", payload],
  coalesce: ["Coalesce", flag],
  from: ["From", optional(text)],
});

/** The `stream` record that marks one or more missing events. Its `Event` field is `gap`. */
export const GAP_RECORD = single("Event", text);

/** The `stream` record for a query. The client must include the ID in its response. */
export const QUERY_EVENT_RECORD = record({
  type: ["Event", text],
  id: ["ID", int],
  lTime: ["LTime", uint64],
  name: ["Name", text],
  payload: ["Payload", payload],
  from: ["From", optional(text)],
  /**
   * True if the sender expects either a response or an explanation of what went wrong. If this field is present, the
   * client can assume that the agent's `respond` command supports `Decline`.
   */
  isRequest: ["Request", optional(flag)],
});

/** A record returned by the `query` command, such as an ack or a response. */
export const QUERY_RECORD = record({
  /**
   * The record type: `ack`, `response`, `done`, `asked` or `decline`. Later versions may add more types. Every query
   * ends with a `done` record. Only clients that set `progress` receive `asked` and `decline` records.
   */
  type: ["Type", text],
  /**
   * The name of the node that the record refers to. Empty in `done` and `asked` records. HashiCorp's agents may also
   * send acks and responses with an empty name, which the caller must ignore.
   */
  from: ["From", text],
  /** The response payload. An empty payload is encoded as nil, to match HashiCorp's agents. */
  payload: ["Payload", {
    ...bytes,
    write: (writer, value) => writer.bytes(value.length === 0 ? null : value),
  }],
  /** The names of the members that the query was sent to. Present only in `asked` records. */
  names: ["Names", optional(list(text))],
  /** Maps each member name to the reason why that member's response was lost. Present only in `done` records. */
  lost: ["Lost", optional(map(text))],
});
export type QueryRecord = Of<typeof QUERY_RECORD>;
