/**
 * The message with which current members exchange heads and events of logs. See protocol.md D.14.
 *
 * ```
 * as a datagram      Heads (a notice) or Events
 * request over TCP   Wants and Buckets (a fetch), or Events (a push)
 * reply              Heads and Events
 * ```
 */
import { readUint, writeUint } from "../../base/bytes.ts";
import { WireError } from "../../base/errors.ts";
import { message } from "../../wire/message.ts";
import type { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { bytes, type Codec, type Of, omitEmpty, record, text, uint, uint64 } from "../../wire/record.ts";
import { NUMBER_MAX } from "../events/event_messages.ts";
import { SerfMessageType } from "../gossip/message_type.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";

/** The maximum numbers of entries in one message. */
export const HEADS_MAX = 768;
export const WANTS_MAX = 256;
export const EVENTS_MAX = 1024;
export const BUCKETS_MAX = 256;
/** The maximum size of the heads and events of one message. A stream carries 64 KiB, including the names. */
export const BATCH_BYTES_MAX = 60_000;
/** The maximum size of an encoded head, and of the bytes that an event gets in a batch. */
export const HEAD_BYTES = 51;
export const EVENT_FRAME_BYTES = 9;
/** Ages are sent in milliseconds, up to 49 days. */
const AGE_MS_MAX = 0xffffffff;

/** What a member knows about a log. */
export interface Head {
  readonly log: number;
  /** The highest number that the member has heard of. */
  readonly number: number;
  /** The events up to this number were sent before two clusters merged. */
  readonly mark: number;
  /** The events up to this number were sent before the receiver joined. Only in a reply. */
  readonly start: number;
  /** The age and the Lamport time of the event with the highest number. */
  readonly ageMs: number;
  readonly lTime: LamportTime;
}

/** The events of a log that a member lacks: the numbers `from` to `to`. */
export interface Want {
  readonly log: number;
  readonly from: number;
  readonly to: number;
}

export interface BatchedEvent {
  /** The time since the event was sent. */
  readonly ageMs: number;
  /** The user event as gossip carries it, with its type byte. */
  readonly message: Uint8Array;
}

const NO_ROWS: readonly never[] = [];

/** A list of at most `countMax` arrays with `width` values each. */
function rows<T>(
  countMax: number,
  width: number,
  read: (reader: MsgpackReader) => T,
  write: (writer: MsgpackWriter, row: T) => void,
): Codec<readonly T[]> {
  const readRow = (reader: MsgpackReader) => {
    if (reader.arrayHeader() === width) return read(reader);
    throw new WireError(`expected ${width} values`, reader.position);
  };
  return {
    isOptional: true,
    none: () => NO_ROWS,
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

const heads = rows<Head>(HEADS_MAX, 6, (reader) => ({
  log: id.read(reader),
  number: reader.uint(NUMBER_MAX),
  mark: reader.uint(NUMBER_MAX),
  start: reader.uint(NUMBER_MAX),
  ageMs: age.read(reader),
  lTime: reader.uint64(),
}), (writer, { log, number, mark, start, ageMs, lTime }) => {
  age.write(writer.uint(log).uint(number).uint(mark).uint(start), ageMs);
  writer.uint64(lTime);
});

const wants = rows<Want>(
  WANTS_MAX,
  3,
  (reader) => ({ log: id.read(reader), from: reader.uint(NUMBER_MAX), to: reader.uint(NUMBER_MAX) }),
  (writer, { log, from, to }) => writer.uint(log).uint(from).uint(to),
);

const events = rows<BatchedEvent>(
  EVENTS_MAX,
  2,
  (reader) => ({ ageMs: age.read(reader), message: bytes.read(reader) }),
  (writer, { ageMs, message }) => {
    age.write(writer, ageMs);
    writer.bytes(message);
  },
);

const LOG_MESSAGE = record({
  from: ["From", text],
  /** The name of the receiver. Any other node ignores the message. */
  to: ["To", text],
  // The sender's cluster, the length of its member list, its Lamport time, and its floor: see floor.ts.
  cluster: ["Cluster", omitEmpty(id)],
  members: ["Members", omitEmpty(id)],
  time: ["LTime", omitEmpty(uint64)],
  joinedAgeMs: ["JoinedAge", omitEmpty(age)],
  joinedTime: ["JoinedLTime", omitEmpty(uint64)],
  /** The highest stamp of a coalescing event that the sender has seen. Only in a reply. */
  stamp: ["Stamp", omitEmpty(uint(NUMBER_MAX))],
  /** The log that the sender writes now, or 1 if it has none. Only in a reply, and not from version 1.2.0. */
  own: ["Own", omitEmpty(id)],
  /** Four bytes for each bucket of logs: the digest of their heads. */
  buckets: ["Buckets", omitEmpty(bytes)],
  heads: ["Heads", heads],
  wants: ["Wants", wants],
  events: ["Events", events],
});
export type LogMessage = Of<typeof LOG_MESSAGE>;
export const { encode: encodeLogMessage, decode: decodeLogMessage } = message(
  SerfMessageType.eventLog,
  LOG_MESSAGE,
);

/** A message in which all fields are empty. */
export const createLogMessage: () => LogMessage = LOG_MESSAGE.none;

/** What acks and push/pulls say about a member's logs. Members with equal summaries know the same heads. */
export interface Summary {
  readonly cluster: number;
  /** A hash of the heads of the active logs; 0 without logs. */
  readonly digest: number;
  /** The same for all listed logs. Only in a push/pull, and not from version 1.2.0. */
  readonly listedDigest?: number;
}

/** The length of the summary in an ack. */
export const SUMMARY_BYTES = 11;
const wholeSummary = new Uint8Array(SUMMARY_BYTES + 4);
const shortSummary = wholeSummary.subarray(0, SUMMARY_BYTES);

/** @returns `cluster:u56be | digest:u32be | listedDigest:u32be`, valid until the next call. */
export function encodeSummary({ cluster, digest, listedDigest }: Summary): Uint8Array {
  writeUint(wholeSummary, 0, 7, cluster);
  writeUint(wholeSummary, 7, 4, digest);
  writeUint(wholeSummary, SUMMARY_BYTES, 4, listedDigest ?? 0);
  return listedDigest === undefined ? shortSummary : wholeSummary;
}

/** @returns undefined if the bytes are not a summary. Further bytes are ignored. */
export function readSummary(bytes: Uint8Array): Summary | undefined {
  if (bytes.length < SUMMARY_BYTES) return undefined;
  const summary = { cluster: readUint(bytes, 0, 7), digest: readUint(bytes, 7, 4) };
  if (!Number.isSafeInteger(summary.cluster)) return undefined;
  return bytes.length < wholeSummary.length
    ? summary
    : { ...summary, listedDigest: readUint(bytes, SUMMARY_BYTES, 4) };
}
