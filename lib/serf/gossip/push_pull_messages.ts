/**
 * Encodes and decodes Serf's part of a push/pull: Lamport times, members that left, and user events.
 * ```
 * 02 {EventLTime, Events [nil | {Events: [{ID?, N?, Name, Payload}], LTime}], FailedMembers?, LTime, LeftMembers,
 *     Log? [name, summary], QueryLTime, StatusLTimes {name: u64}}
 * ```
 * The codec is hand-written for speed, because the message contains an entry for every member. For the format, see
 * protocol.md D.8.
 */
import { WireError } from "../../base/errors.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import type { Steps } from "../../base/sliced_work.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { StructFields } from "../../wire/struct_fields.ts";
import { type EventNumber, readId, writeId } from "../events/event_messages.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { SerfMessageType } from "./message_type.ts";

/** Maximum number of members in a push/pull. */
const NAMES_MAX = 1_048_576;
/**
 * Maximum number of user events accepted in a push/pull, to limit decoding time. Events are grouped by Lamport time,
 * and the same limit applies to the number of groups. A legitimate peer sends at most 32,768 events, because its buffer
 * holds 2 MiB and each event takes at least 64 bytes (event_buffer.ts).
 */
const EVENTS_MAX = 131_072;
/** Number of names to decode before yielding, which is about 0.1 ms of work. */
const NAMES_PER_STEP = 256;
const reader = new MsgpackReader();

/**
 * Indicates whether an event in a push/pull can also be fetched from the peer's event log:
 * - `no`: the event is treated as having no sequence number, so it cannot be fetched.
 * - `inLog`: the event has a sequence number and is in the log.
 * - `copy`: the event has a sequence number but is not in the log, because the peer got it from another push/pull.
 */
export const Numbered = { no: 0, inLog: 1, copy: 2 } as const;

export interface BufferedEvent {
  name: string;
  /** The event's payload. null is equivalent to an empty payload. */
  payload: Uint8Array | null;
  /** The event's status in the peer's event log. See {@linkcode Numbered} for the possible values. */
  numbered?: number;
  /** The event's position in its sender's log. */
  id?: EventNumber | undefined;
}

/** A member's name and a summary of its event logs. Sent only by members that support event logs. */
export interface LogState {
  readonly name: string;
  readonly summary: Uint8Array;
}

/** The buffered user events that have the same Lamport time. */
export interface BufferedEvents {
  lTime: LamportTime;
  events: readonly BufferedEvent[];
}

/** Maps each member's name to the Lamport time of the newest join or leave message about that member. */
export interface StatusLTimes {
  readonly size: number;
  forEach(visit: (lTime: LamportTime, name: string) => void): void;
}

/**
 * The state that a node sends in a push/pull. `lTime`, `eventLTime` and `queryLTime` are the next unused Lamport times
 * for join/leave messages, user events and queries, respectively.
 */
export interface PushPullState {
  lTime: LamportTime;
  /** The Lamport time of each member's latest join or leave (0 if there was none), keyed by member name. */
  statusLTimes: ReadonlyMap<string, LamportTime>;
  /** The names of the members that left. The list can also contain members that are still leaving. */
  leftMembers: readonly string[];
  /** The names of the failed members. HashiCorp's agents neither send nor read this list. */
  failedMembers?: readonly string[];
  eventLTime: LamportTime;
  /**
   * The buffered user events, grouped by Lamport time, in no particular order. A null entry represents an unused slot
   * in the sender's buffer and is ignored.
   */
  events: readonly (BufferedEvents | null)[];
  queryLTime: LamportTime;
  /** A summary of the sender's event logs. Standard members neither send nor read this field. */
  log?: LogState | undefined;
}

const STATE = new StructFields(
  "LTime",
  "StatusLTimes",
  "LeftMembers",
  "EventLTime",
  "Events",
  "QueryLTime",
  "FailedMembers",
  "Log",
);
const EVENTS = new StructFields("LTime", "Events");
const EVENT = new StructFields("Name", "Payload", "N", "ID");

export function encodePushPull(
  writer: MsgpackWriter,
  state: Readonly<Omit<PushPullState, "statusLTimes"> & { statusLTimes: StatusLTimes }>,
): void {
  const { failedMembers = [], leftMembers, log } = state;
  const fieldCount = 6 + Number(failedMembers.length > 0) + Number(log !== undefined);
  writer.byte(SerfMessageType.pushPull).mapHeader(fieldCount).string("EventLTime").uint64(state.eventLTime);
  writer.string("Events").arrayHeader(state.events.length);
  for (const slot of state.events) {
    if (slot === null) writer.nil();
    else writeEvents(writer, slot);
  }
  if (failedMembers.length > 0) writeNames(writer.string("FailedMembers"), failedMembers);
  writeNames(writer.string("LTime").uint64(state.lTime).string("LeftMembers"), leftMembers);
  if (log !== undefined) writer.string("Log").arrayHeader(2).string(log.name).bytes(log.summary);
  writer.string("QueryLTime").uint64(state.queryLTime).string("StatusLTimes").mapHeader(
    state.statusLTimes.size,
  );
  state.statusLTimes.forEach((lTime, name) => writer.string(name).uint64(lTime));
}

function writeNames(writer: MsgpackWriter, names: readonly string[]): void {
  writer.arrayHeader(names.length);
  for (const name of names) writer.string(name);
}

function writeEvents(writer: MsgpackWriter, slot: Readonly<BufferedEvents>): void {
  writer.mapHeader(2).string("Events").arrayHeader(slot.events.length);
  for (const event of slot.events) {
    const { id, numbered } = event;
    writer.mapHeader(2 + (id ? 1 : 0) + (numbered ? 1 : 0));
    if (id) writeId(writer, id, id.stamp > 0);
    if (numbered) writer.string("N").uint(numbered);
    writer.string("Name").string(event.name).string("Payload").bytes(event.payload);
  }
  writer.string("LTime").uint64(slot.lTime);
}

/**
 * Decodes Serf's part of a push/pull incrementally, so that other work can run between steps.
 * @param bytes the encoded message. Decoded payloads point into this buffer, so do not modify it until you are done
 *   with the result.
 * @param isNews returns true for the `statusLTimes` entries to keep. Entries for members that left or failed are always
 *   kept.
 * @throws {WireError} if the message is malformed, or has more than 1,048,576 names or 131,072 events.
 */
export function* readPushPull(
  bytes: Uint8Array,
  start: number,
  end: number,
  isNews: (name: string, lTime: LamportTime) => boolean,
): Steps<PushPullState> {
  const state: PushPullState = {
    lTime: 0n,
    statusLTimes: new Map(),
    leftMembers: [],
    failedMembers: [],
    eventLTime: 0n,
    events: [],
    queryLTime: 0n,
  };
  let statusesStart = -1;
  let leftStart = -1;
  let failedStart = -1;
  try {
    reader.reset(bytes, start, end).beginStruct(STATE);
    for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
      if (field === 0) state.lTime = reader.uint64();
      else if (field === 1) {
        statusesStart = reader.position;
        skipStatusLTimes();
      } else if (field === 2) {
        leftStart = reader.position;
        skipNames();
      } else if (field === 3) state.eventLTime = reader.uint64();
      else if (field === 4) state.events = readSlots(bytes);
      else if (field === 5) state.queryLTime = reader.uint64();
      else if (field === 7) state.log = readLog();
      else {
        failedStart = reader.position;
        skipNames();
      }
    }
  } finally {
    // Release the input so that it can be garbage collected. A push/pull can be several megabytes.
    reader.reset(NO_BYTES);
  }
  const names = new MsgpackReader();
  if (leftStart >= 0) state.leftMembers = yield* readNames(names.reset(bytes, leftStart, end));
  const failed = failedStart < 0 ? [] : yield* readNames(names.reset(bytes, failedStart, end));
  state.failedMembers = failed;
  if (statusesStart >= 0) {
    names.reset(bytes, statusesStart, end);
    const gone = new Set([...state.leftMembers, ...failed]);
    state.statusLTimes = yield* readStatusLTimes(names, gone, isNews);
  }
  return state;
}

function readLog(): LogState {
  if (reader.arrayHeader() !== 2) throw new WireError("expected a name and a summary", reader.position);
  return { name: reader.string(), summary: reader.bytes() ?? NO_BYTES };
}

function skipStatusLTimes(): void {
  for (let count = limited(reader.mapHeader(), NAMES_MAX); count > 0; count--) {
    reader.skipString();
    reader.skipUint64();
  }
}

/** Decodes the map from member name to Lamport time. If a name appears more than once, the last entry wins. */
function* readStatusLTimes(
  reader: MsgpackReader,
  gone: ReadonlySet<string>,
  isNews: (name: string, lTime: LamportTime) => boolean,
): Steps<Map<string, LamportTime>> {
  const statusLTimes = new Map<string, LamportTime>();
  for (let count = reader.mapHeader(); count > 0; count--) {
    const name = reader.string();
    const lTime = reader.uint64();
    const isKept = isNews(name, lTime) || gone.size > 0 && gone.has(name) ||
      statusLTimes.size > 0 && statusLTimes.has(name);
    if (isKept) statusLTimes.set(name, lTime);
    if (count % NAMES_PER_STEP === 0) yield;
  }
  return statusLTimes;
}

function skipNames(): void {
  for (let count = limited(reader.arrayHeader(), NAMES_MAX); count > 0; count--) reader.skipString();
}

function* readNames(reader: MsgpackReader): Steps<string[]> {
  const names: string[] = [];
  for (let count = reader.arrayHeader(); count > 0; count--) {
    names.push(reader.string());
    if (count % NAMES_PER_STEP === 0) yield;
  }
  return names;
}

function readSlots(bytes: Uint8Array): (BufferedEvents | null)[] {
  const slots: (BufferedEvents | null)[] = [];
  let room = EVENTS_MAX;
  for (let count = limited(reader.arrayHeader(), EVENTS_MAX); count > 0; count--) {
    if (reader.takeNil()) slots.push(null);
    else {
      const slot = readEvents(bytes, room);
      room -= slot.events.length;
      slots.push(slot);
    }
  }
  return slots;
}

function readEvents(bytes: Uint8Array, room: number): BufferedEvents {
  const slot: BufferedEvents = { lTime: 0n, events: [] };
  reader.beginStruct(EVENTS);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) slot.lTime = reader.uint64();
    else {
      const events: BufferedEvent[] = [];
      for (let count = limited(reader.arrayHeader(), room); count > 0; count--) events.push(readEvent(bytes));
      slot.events = events;
    }
  }
  return slot;
}

function readEvent(bytes: Uint8Array): BufferedEvent {
  const event: BufferedEvent = { name: "", payload: null };
  reader.beginStruct(EVENT);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) event.name = reader.string();
    else if (field === 1) event.payload = reader.bytes();
    else if (field === 2) event.numbered = reader.uint(0xff);
    else readId(reader, bytes, event);
  }
  return event;
}

function limited(count: number, max: number): number {
  if (count > max) throw new WireError(`${count} entries in a push/pull state`, reader.position);
  return count;
}
