/**
 * The records of the RPC protocol, and the longer bodies of commands.ts (interfaces.md 3.3, 3.4). The second name of each
 * field is that in Go. A missing field is 0, false or empty.
 *
 * Decoded payloads are valid only until the received bytes are overwritten.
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

/** A coordinate, or undefined if it is not known. Then all numbers are 0, and the vector is nil. */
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
  /** The IP address in 4 or 16 bytes. An IPv4 address can also have 16 bytes. */
  addr: ["Addr", { ...bytes, read: (reader) => bytes.read(reader).slice() }],
  port: ["Port", uint(0xffff)],
  tags: ["Tags", map(text)],
  /** `none`, `alive`, `leaving`, `left` or `failed`. */
  status: ["Status", text],
  /** The oldest and the newest version of memberlist's protocol that the member supports, and the version in use. */
  protocolMin: ["ProtocolMin", uint(0xff)],
  protocolMax: ["ProtocolMax", uint(0xff)],
  protocolCur: ["ProtocolCur", uint(0xff)],
  /** The oldest and the newest version of Serf's protocol that the member supports, and the version in use. */
  delegateMin: ["DelegateMin", uint(0xff)],
  delegateMax: ["DelegateMax", uint(0xff)],
  delegateCur: ["DelegateCur", uint(0xff)],
});
/** A member in the reply of an agent. */
export type RpcMember = Of<typeof MEMBER>;
/** Agents encode this reply with member_encoding.ts, which is faster. */
export const MEMBERS = single("Members", list(MEMBER));

const keyCounts = map(int);
const keyReply = (keys: typeof keyCounts) =>
  record({
    /** Messages by node name: an error, a warning, or a note that the node did not respond. Most nodes have none. */
    messages: ["Messages", map(text)],
    /** The keys in base64, each with the number of nodes that have it. Empty except in the reply to `list-keys`. */
    keys: ["Keys", keys],
    /** The number of nodes that should respond, of nodes that reported an error, and of nodes that responded. */
    nodeCount: ["NumNodes", int],
    errorCount: ["NumErr", int],
    responseCount: ["NumResp", int],
  });
/** The reply to a request that changes keys. Its map of keys is nil. */
export const KEY_CHANGE = {
  request: single("Key", text),
  reply: keyReply({ ...keyCounts, write: (w) => w.nil() }),
};
export const KEY_LIST = keyReply(keyCounts);
/** The reply to a request about keys. */
export type KeyReply = Of<typeof KEY_CHANGE.reply>;

/** RE2 expressions that a member must match. */
export const MEMBERS_FILTER = record({
  /** An expression for the value of each tag, by the name of the tag. A missing tag counts as "". */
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
  /** True if the client wants a GAP_RECORD where events are missing. HashiCorp's agents do not know this field. */
  wantsGaps: ["Gaps", optional(flag)],
  /** True if the client wants the field `From` in user events and queries. HashiCorp's agents do not know this field. */
  wantsSenders: ["Senders", optional(flag)],
  /** True if the client wants the field `Request` in queries. HashiCorp's agents do not know this field. */
  wantsRequests: ["Requests", optional(flag)],
});
/** What a client wants in a stream, beyond that which HashiCorp's agents send. */
export type StreamExtras = Omit<Of<typeof STREAM>, "types">;

export const RESPONSE = record({
  /** The identifier that the agent sent with the query. */
  id: ["ID", uint64OrBig],
  payload: ["Payload", bytes],
  /** If present, the client will not respond. The text is the reason for the sender of a request, or "". */
  decline: ["Decline", optional(text)],
});

export const QUERY = record({
  filterNodes: ["FilterNodes", list(text)],
  filterTags: ["FilterTags", map(text)],
  requestAck: ["RequestAck", flag],
  relayFactor: ["RelayFactor", uint(0xff)],
  /** If 0, the agent's default is used. If negative, the query ends immediately. */
  timeoutNs: ["Timeout", duration],
  name: ["Name", text],
  payload: ["Payload", payload],
  /**
   * True if the client also wants records of two more types: `asked` with the names of the members that the query
   * is for, and `decline` for each member that will not respond. HashiCorp's agents do not know this field.
   */
  progress: ["Progress", optional(flag)],
  /** True for a request to one member. If there is no response, `done` has the reason in `lost`, if it is known. */
  isRequest: ["Request", optional(flag)],
  /** True if the client sends many queries at once, and paces them. HashiCorp's agents do not know this field. */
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

/** A record of the command `monitor`: a line of the log. */
export const LOG_RECORD = single("Log", text);

/** A user event, as a record of the command `stream`. */
export const USER_EVENT_RECORD = record({
  type: ["Event", text],
  lTime: ["LTime", uint64],
  name: ["Name", text],
  payload: ["Payload", payload],
  coalesce: ["Coalesce", flag],
  from: ["From", optional(text)],
});

/** A record of the command `stream` that stands for one or more missing events. Its value is `gap`. */
export const GAP_RECORD = single("Event", text);

/** A query, as a record of the command `stream`. The client's response must contain the identifier. */
export const QUERY_EVENT_RECORD = record({
  type: ["Event", text],
  id: ["ID", int],
  lTime: ["LTime", uint64],
  name: ["Name", text],
  payload: ["Payload", payload],
  from: ["From", optional(text)],
  /** An agent that sends this field, also as false, knows the field `Decline` of the command `respond`. */
  isRequest: ["Request", optional(flag)],
});

/** A record of the command `query`, such as an ack or a response. */
export const QUERY_RECORD = record({
  /**
   * `ack`, `response`, `done`, `asked`, `decline`, or an unknown type of a later version. The last record of each query
   * has the type `done`. Only clients that set `progress` receive `asked` and `decline`.
   */
  type: ["Type", text],
  /**
   * The name of the node that the record is about. "" if the type is `done` or `asked`. HashiCorp's agents can also
   * send acks and responses with the name "". The caller must ignore these acks and responses.
   */
  from: ["From", text],
  /** An empty payload is encoded as nil. HashiCorp's agents do the same. */
  payload: ["Payload", {
    ...bytes,
    write: (writer, value) => writer.bytes(value.length === 0 ? null : value),
  }],
  /** The names of the members that the query is for. Only records of the type `asked` have this field. */
  names: ["Names", optional(list(text))],
  /** The members whose responses were lost, each with the reason. Only a record of the type `done` can have this field. */
  lost: ["Lost", optional(map(text))],
});
export type QueryRecord = Of<typeof QUERY_RECORD>;
