/**
 * The bodies of all requests, replies and records of the RPC protocol (interfaces.md 3.3, 3.4). The second name of each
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

const version: Codec<number> = {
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
const coordinate: Codec<Coordinate | undefined> = {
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
const MEMBERS = single("Members", list(MEMBER));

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
const KEY_CHANGE = { request: single("Key", text), reply: keyReply({ ...keyCounts, write: (w) => w.nil() }) };
/** The reply to a request about keys. */
export type KeyReply = Of<typeof KEY_CHANGE.reply>;

/** The bodies that belong to a command. Some commands have no request body, and some have no reply body. */
export interface Bodies {
  readonly request?: Codec<unknown>;
  /**
   * The body of a successful reply. A reply with an error has a body, too, except for the errors of `isBodiless`
   * (rpc_error.ts).
   */
  readonly reply?: Codec<unknown>;
}

const RESULT = single("Result", text);

/** All RPC commands. The roles that allow each command are in roles.ts. */
export const RPC_COMMANDS = {
  "handshake": { request: single("Version", version) },
  "auth": { request: single("AuthKey", text) },
  "members": { reply: MEMBERS },
  "members-filtered": {
    request: record({
      /** An expression for the value of each tag, by the name of the tag. A missing tag counts as "". */
      tags: ["Tags", map(text)],
      /** The expression for the status, such as `alive`; "" accepts every status. */
      status: ["Status", text],
      /** The expression for the name; "" accepts every name. */
      name: ["Name", text],
    }),
    reply: MEMBERS,
  },
  "join": {
    request: record({ addresses: ["Existing", list(text)], replay: ["Replay", flag] }),
    /** The number of contacted addresses. */
    reply: single("Num", int),
  },
  "leave": {},
  "force-leave": { request: record({ node: ["Node", text], prune: ["Prune", flag] }) },
  "tags": { request: record({ set: ["Tags", map(text)], remove: ["DeleteTags", list(text)] }) },
  /** Statistics by section, then by name. Agents encode this reply with stats_encoding.ts. */
  "stats": { reply: map(map(text)) },
  "get-coordinate": {
    request: single("Node", text),
    reply: record({ coordinate: ["Coord", coordinate], isKnown: ["Ok", flag] }),
  },
  "stream": {
    request: record({
      /** Event types, separated by commas; "" for all events. */
      types: ["Type", text],
      /** True if the client wants a GAP_RECORD where events are missing. HashiCorp's agents do not know this field. */
      wantsGaps: ["Gaps", optional(flag)],
      /** True if the client wants the field `From` in user events and queries. HashiCorp's agents do not know this field. */
      wantsSenders: ["Senders", optional(flag)],
      /** True if the client wants the field `Request` in queries. HashiCorp's agents do not know this field. */
      wantsRequests: ["Requests", optional(flag)],
    }),
  },
  /** The log level, in upper or lower case. */
  "monitor": { request: single("LogLevel", text) },
  /** The number of the request that started the stream or monitor. */
  "stop": { request: single("Stop", uint64OrBig) },
  "event": {
    request: record({ name: ["Name", text], payload: ["Payload", payload], coalesce: ["Coalesce", flag] }),
  },
  "query": {
    request: record({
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
    }),
  },
  "respond": {
    request: record({
      /** The identifier that the agent sent with the query. */
      id: ["ID", uint64OrBig],
      payload: ["Payload", bytes],
      /** If present, the client will not respond. The text is the reason for the sender of a request, or "". */
      decline: ["Decline", optional(text)],
    }),
  },
  "install-key": KEY_CHANGE,
  "use-key": KEY_CHANGE,
  "remove-key": KEY_CHANGE,
  "list-keys": { reply: keyReply(keyCounts) },
  /** A refused reload has an error, and its reasons in `faults`. HashiCorp's agents do not have this command. */
  "reload": { reply: record({ faults: ["Faults", list(text)], notes: ["Notes", list(text)] }) },
  /** True ends the drain. The reply has lines for the user. HashiCorp's agents do not have this command. */
  "drain": { request: single("Off", flag), reply: single("Notes", list(text)) },
  /** Like `drain`, for single services and copies. An older agent would ignore a further field of `drain`. */
  "drain-services": {
    request: record({ isOff: ["Off", flag], targets: ["Services", list(text)] }),
    reply: single("Notes", list(text)),
  },
  /** The name of a service, or "" for all. The reply has Services in JSON. */
  "services": { request: single("Name", text), reply: single("Services", text) },
  /** Plans a roll-out. This reply and those of the next four commands have JSON: here a RolloutPlan. */
  "rollout": {
    request: record({
      name: ["Name", text],
      payload: ["Payload", payload],
      filterNodes: ["FilterNodes", list(text)],
      filterTags: ["FilterTags", map(text)],
      batch: ["Batch", text],
      maxFailures: ["MaxFailures", text],
      checkMs: ["CheckTimeout", int],
      retain: ["Retain", flag],
    }),
    reply: RESULT,
  },
  /** Starts, follows or stops the roll-out that this client has planned. The reply is a RolloutProgress. */
  "rollout-progress": { request: record({ known: ["Known", int], stop: ["Stop", flag] }), reply: RESULT },
  "retained": { reply: RESULT },
  /** A command of its own, because an older agent would ignore a further field of `event`. */
  "retain": { request: record({ name: ["Name", text], payload: ["Payload", payload] }), reply: RESULT },
  /** The reply is false if there is no such value. */
  "retained-delete": { request: single("Name", text), reply: RESULT },
  /** The reply is an Invitation, which has the key. */
  "invitation": { reply: RESULT },
  /** An AgentReport in JSON. HashiCorp's agents do not have this command. */
  "report": { reply: single("Report", text) },
  /**
   * True to check many links between members, false to check only a few. The reply is a Diagnosis in JSON. HashiCorp's
   * agents do not have this command.
   */
  "diagnose": { request: single("All", flag), reply: single("Diagnosis", text) },
  /**
   * The ages of the oldest and of the newest wanted entry, in milliseconds, a member or "", and whether the client
   * skips incidents of a kind that it does not know. The reply is a ClusterHistory in JSON.
   * HashiCorp's agents do not have this command.
   */
  "history": {
    request: record({
      beginAgeMs: ["Begin", int],
      endAgeMs: ["End", int],
      member: ["Member", text],
      skipsUnknown: ["SkipsUnknown", flag],
    }),
    reply: single("History", text),
  },
} satisfies Readonly<Record<string, Bodies>>;

export type RpcCommand = keyof typeof RPC_COMMANDS;
type BodyOf<Name extends RpcCommand, Part extends keyof Bodies> = (typeof RPC_COMMANDS)[Name] extends
  Readonly<Record<Part, Codec<infer T>>> ? T : undefined;
/** The body of a command's request; undefined if it has none. */
export type RequestOf<Name extends RpcCommand> = BodyOf<Name, "request">;
/** The body of a command's reply; undefined if it has none. */
export type ReplyOf<Name extends RpcCommand> = BodyOf<Name, "reply">;

/** RE2 expressions that a member must match. */
export type MembersFilter = RequestOf<"members-filtered">;

/** What a client wants in a stream, beyond that which HashiCorp's agents send. */
export type StreamExtras = Omit<RequestOf<"stream">, "types">;

/** A query without its timeout. */
export type RpcQuery = Omit<RequestOf<"query">, "timeoutNs">;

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
