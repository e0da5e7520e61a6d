/**
 * Encodes and decodes the event log message. Members use it to exchange user events and log heads (the highest known
 * event number in each log). See protocol.md D.14.
 *
 * ```
 * purpose                transport     fields
 * announce new events    UDP           Heads
 * push events            UDP or TCP    Events
 * relay events           UDP           Events, Groups and Repeat
 * fetch missing events   TCP           Wants and Buckets
 * reply to a request     TCP           Heads and Events
 * ```
 * The codec is handwritten for speed, because a small cluster sends every event in one of these messages.
 */
import { NO_BYTES, readUint, writeUint } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { bytes, type Codec, flag, uint } from "../../wire/record.ts";
import { StructFields } from "../../wire/struct_fields.ts";
import { NUMBER_MAX } from "../events/event_messages.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";

/** Limits on the number of entries in one message. */
export const HEADS_MAX = 768;
export const WANTS_MAX = 256;
export const EVENTS_MAX = 1024;
export const BUCKETS_MAX = 256;
/** The size limit for a message's `heads` and `events`. It leaves room for node names in a 64 KiB TCP message. */
export const BATCH_BYTES_MAX = 60_000;
/** The maximum size of an encoded {@linkcode Head}, and the maximum framing overhead per event in a batch. */
export const HEAD_BYTES = 51;
export const EVENT_FRAME_BYTES = 9;
/** The size of a datagram, excluding its events and heads and the sender and receiver names. */
export const HEADER_BYTES = 80;
/** The maximum size of the `Groups` and `Repeat` fields. */
export const RELAY_BYTES = 18;
/** The maximum event age that a message can represent, in milliseconds (about 49 days). */
const AGE_MS_MAX = 0xffffffff;

/** The value of the `Own` field when a member has no log. The value cannot be 0, because the encoder omits zeros. */
export const NO_LOG = 1;

/** The value of the `Groups` field in a datagram from a relay. Such a datagram is not forwarded again. */
export const FORWARDED = 1;

/** What a member knows about a log. */
export interface Head {
  readonly log: number;
  /** The highest event number that the member knows of. */
  readonly number: number;
  /** Events up to this number were sent before a cluster merge. */
  readonly mergePoint: number;
  /** Events up to this number were sent before the receiver joined. Set only in replies. */
  readonly start: number;
  /** The age and Lamport time of the highest-numbered event. */
  readonly ageMs: number;
  readonly lTime: LamportTime;
}

/** A request for a log's missing events, numbered `from` through `to`. */
export interface Want {
  readonly log: number;
  readonly from: number;
  readonly to: number;
}

export interface BatchedEvent {
  /** The time since the event was sent. */
  readonly ageMs: number;
  /** The user event in its gossip encoding, including the type byte. */
  readonly message: Uint8Array;
}

const NO_ROWS: readonly never[] = [];

/** Creates a codec for a list of up to `countMax` arrays, each with `width` values. */
function rows<T>(
  countMax: number,
  width: number,
  read: (reader: MsgpackReader) => T,
  write: (writer: MsgpackWriter, row: T) => void,
): Omit<Codec<readonly T[]>, "none"> {
  const readRow = (reader: MsgpackReader) => {
    if (reader.arrayHeader() === width) return read(reader);
    throw new WireError(`expected ${width} values`, reader.position);
  };
  return {
    read(reader) {
      const length = reader.arrayHeader();
      if (length > countMax) throw new WireError(`more than ${countMax} entries`, reader.position);
      const list: T[] = [];
      while (list.length < length) list.push(readRow(reader));
      return list;
    },
    write(writer, list) {
      writer.arrayHeader(list.length);
      for (const row of list) write(writer.arrayHeader(width), row);
    },
  };
}

const id = uint(Number.MAX_SAFE_INTEGER);
const age: Codec<number> = {
  ...uint(AGE_MS_MAX),
  write: (writer, ms) => writer.uint(Math.max(0, Math.min(AGE_MS_MAX, Math.floor(ms)))),
};

const HEADS = rows<Head>(HEADS_MAX, 6, (reader) => ({
  log: id.read(reader),
  number: reader.uint(NUMBER_MAX),
  mergePoint: reader.uint(NUMBER_MAX),
  start: reader.uint(NUMBER_MAX),
  ageMs: age.read(reader),
  lTime: reader.uint64(),
}), (writer, { log, number, mergePoint, start, ageMs, lTime }) => {
  age.write(writer.uint(log).uint(number).uint(mergePoint).uint(start), ageMs);
  writer.uint64(lTime);
});

const WANTS = rows<Want>(
  WANTS_MAX,
  3,
  (reader) => ({ log: id.read(reader), from: reader.uint(NUMBER_MAX), to: reader.uint(NUMBER_MAX) }),
  (writer, { log, from, to }) => writer.uint(log).uint(from).uint(to),
);

const EVENTS = rows<BatchedEvent>(
  EVENTS_MAX,
  2,
  (reader) => ({ ageMs: age.read(reader), message: bytes.read(reader) }),
  (writer, { ageMs, message }) => {
    age.write(writer, ageMs);
    writer.bytes(message);
  },
);

/** An event log message. Empty fields are omitted on the wire. */
export interface LogMessage {
  from: string;
  /** The name of the receiver. Any other node ignores the message. */
  to: string;
  // The sender's cluster ID, member count, Lamport time and join time. See floor.ts.
  cluster: number;
  members: number;
  time: LamportTime;
  joinedAgeMs: number;
  joinedTime: LamportTime;
  /** The highest timestamp that the sender has seen on any coalescing event. Set only in replies. */
  stamp: number;
  /** The ID of the sender's current log, or {@linkcode NO_LOG}. Set only in replies. */
  own: number;
  /**
   * The number of relay groups, if the receiver should forward the events to its group. Otherwise
   * {@linkcode FORWARDED}, or 0 if the events are not relayed. See relay_groups.ts.
   */
  groups: number;
  /** True if an earlier copy of the first relayed event should already have arrived. */
  isRepeat: boolean;
  /** Hashes for comparing logs. The sender groups its logs into buckets and sends a four-byte hash per bucket. */
  buckets: Uint8Array;
  heads: readonly Head[];
  wants: readonly Want[];
  events: readonly BatchedEvent[];
}

const FIELDS = new StructFields(
  ..."From To Cluster Members LTime JoinedAge JoinedLTime Stamp Own Buckets Heads Wants Events".split(" "),
  "Groups",
  "Repeat",
);
const reader = new MsgpackReader();

/** Appends Serf's type byte and the message. */
export function encodeLogMessage(writer: MsgpackWriter, message: Readonly<LogMessage>): void {
  const { cluster, members, time, joinedAgeMs, joinedTime, stamp, own, buckets, heads, wants, events } =
    message;
  const { groups, isRepeat } = message;
  const sizes = [
    buckets.length,
    cluster,
    events.length,
    groups,
    heads.length,
    joinedAgeMs,
    joinedTime,
    time,
    members,
    own,
    isRepeat,
    stamp,
    wants.length,
  ];
  writer.byte(SerfMessageType.eventLog).mapHeader(2 + sizes.filter(Boolean).length);
  if (buckets.length) writer.string("Buckets").bytes(buckets);
  if (cluster) writer.string("Cluster").uint(cluster);
  if (events.length) EVENTS.write(writer.string("Events"), events);
  writer.string("From").string(message.from);
  if (groups) writer.string("Groups").uint(groups);
  if (heads.length) HEADS.write(writer.string("Heads"), heads);
  if (joinedAgeMs) age.write(writer.string("JoinedAge"), joinedAgeMs);
  if (joinedTime) writer.string("JoinedLTime").uint64(joinedTime);
  if (time) writer.string("LTime").uint64(time);
  if (members) writer.string("Members").uint(members);
  if (own) writer.string("Own").uint(own);
  if (isRepeat) flag.write(writer.string("Repeat"), true);
  if (stamp) writer.string("Stamp").uint(stamp);
  writer.string("To").string(message.to);
  if (wants.length) WANTS.write(writer.string("Wants"), wants);
}

/**
 * Decodes the message in `input[start, end)`. The range must not include the type byte. Byte arrays in the result share
 * memory with `input`.
 * @throws {WireError} when the message is malformed.
 */
export function decodeLogMessage(input: Uint8Array, start: number, end: number): LogMessage {
  const message = createLogMessage();
  reader.reset(input, start, end).beginStruct(FIELDS);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) message.from = reader.string();
    else if (field === 1) message.to = reader.string();
    else if (field === 2) message.cluster = id.read(reader);
    else if (field === 3) message.members = id.read(reader);
    else if (field === 4) message.time = reader.uint64();
    else if (field === 5) message.joinedAgeMs = age.read(reader);
    else if (field === 6) message.joinedTime = reader.uint64();
    else if (field === 7) message.stamp = reader.uint(NUMBER_MAX);
    else if (field === 8) message.own = id.read(reader);
    else if (field === 9) message.buckets = bytes.read(reader);
    else if (field === 10) message.heads = HEADS.read(reader);
    else if (field === 11) message.wants = WANTS.read(reader);
    else if (field === 12) message.events = EVENTS.read(reader);
    else if (field === 13) message.groups = id.read(reader);
    else message.isRepeat = flag.read(reader);
  }
  return message;
}

/** Creates a message with all fields empty. */
export function createLogMessage(): LogMessage {
  return {
    from: "",
    to: "",
    cluster: 0,
    members: 0,
    time: 0n,
    joinedAgeMs: 0,
    joinedTime: 0n,
    stamp: 0,
    own: 0,
    groups: 0,
    isRepeat: false,
    buckets: NO_BYTES,
    heads: NO_ROWS,
    wants: NO_ROWS,
    events: NO_ROWS,
  };
}

/**
 * A summary of a member's logs, sent in ping acks and push/pulls. Members with equal summaries know about the same
 * events.
 */
export interface Summary {
  readonly cluster: number;
  /** A hash of the highest event number in each recently active log, or 0 if there are no such logs. */
  readonly digest: number;
  /**
   * Like `digest`, but also covers logs that have been idle longer (see LISTED_MS in log_store.ts). Sent only in
   * push/pulls.
   */
  readonly listedDigest?: number;
}

/** The size in bytes of the log summary that is attached to a ping ack. */
export const SUMMARY_BYTES = 11;
const wholeSummary = new Uint8Array(SUMMARY_BYTES + 4);
const shortSummary = wholeSummary.subarray(0, SUMMARY_BYTES);

/**
 * Encodes a log summary as big-endian unsigned integers: `cluster` (7 bytes), `digest` (4 bytes) and, if present,
 * `listedDigest` (4 bytes). The result is valid until the next call.
 */
export function encodeSummary({ cluster, digest, listedDigest }: Summary): Uint8Array {
  writeUint(wholeSummary, 0, 7, cluster);
  writeUint(wholeSummary, 7, 4, digest);
  writeUint(wholeSummary, SUMMARY_BYTES, 4, listedDigest ?? 0);
  return listedDigest === undefined ? shortSummary : wholeSummary;
}

/** @returns undefined if the bytes are not a valid summary. Trailing bytes are ignored. */
export function readSummary(bytes: Uint8Array): Summary | undefined {
  if (bytes.length < SUMMARY_BYTES) return undefined;
  const summary = { cluster: readUint(bytes, 0, 7), digest: readUint(bytes, 7, 4) };
  if (!Number.isSafeInteger(summary.cluster)) return undefined;
  return bytes.length < wholeSummary.length
    ? summary
    : { ...summary, listedDigest: readUint(bytes, SUMMARY_BYTES, 4) };
}
