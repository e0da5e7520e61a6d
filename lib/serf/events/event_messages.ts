/**
 * Encodes and decodes user events: `03 {CC bool, ID? bytes, LTime u64, Name, Payload bytes|nil}`. The codec is
 * hand-written for speed, because a cluster can send thousands of events per second.
 */
import { readUint, writeUint } from "../../base/bytes.ts";
import { MsgpackReader } from "../../wire/msgpack_reader.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { StructFields } from "../../wire/struct_fields.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { SerfMessageType } from "../gossip/message_type.ts";

const reader = new MsgpackReader();

/** The largest allowed value of an event's `number` and `stamp`. */
export const NUMBER_MAX: number = 2 ** 48 - 1;

/**
 * Size of the `ID` value: a 7-byte log ID followed by a 6-byte event number. Events that allow coalescing append a
 * 6-byte timestamp. All values are unsigned and big-endian. The MessagePack key and header add another 4 bytes.
 */
const ID_BYTES = 13;
const idWithStamp = new Uint8Array(ID_BYTES + 6);
const idAlone = idWithStamp.subarray(0, ID_BYTES);

/** An event's position in its sender's log. */
export interface EventNumber {
  /** Identifies the log. Each sender has its own log, and begins a new one whenever it restarts. */
  readonly log: number;
  /** The sequence number within the log, starting at 1. */
  readonly number: number;
  /**
   * A timestamp that decides which of several events with the same name is the newest. The value is 0 if `coalesce` is
   * false.
   */
  readonly stamp: number;
}

/** The fields of an encoded user event. */
export interface UserEventMessage {
  lTime: LamportTime;
  name: string;
  /** The event's payload. null is equivalent to an empty payload. */
  payload: Uint8Array | null;
  /** True if receivers can skip this event when there is a newer one with the same name. */
  coalesce: boolean;
  /** The event's position in the sender's log. Standard members never set this field, but they forward it unchanged. */
  id?: EventNumber;
}

const USER_EVENT = new StructFields("LTime", "Name", "Payload", "CC", "ID");

export function encodeUserEvent(writer: MsgpackWriter, event: Readonly<UserEventMessage>): void {
  const { id, coalesce } = event;
  writer.byte(SerfMessageType.userEvent).mapHeader(id === undefined ? 4 : 5).string("CC").bool(coalesce);
  if (id !== undefined) writeId(writer, id, coalesce);
  writer.string("LTime").uint64(event.lTime).string("Name").string(event.name);
  writer.string("Payload").bytes(event.payload);
}

/** @throws {WireError} when the message is malformed. */
export function decodeUserEvent(bytes: Uint8Array, start: number, end: number): UserEventMessage {
  const event: UserEventMessage = { lTime: 0n, name: "", payload: null, coalesce: false };
  reader.reset(bytes, start, end).beginStruct(USER_EVENT);
  for (let field = reader.nextField(); field >= 0; field = reader.nextField()) {
    if (field === 0) event.lTime = reader.uint64();
    else if (field === 1) event.name = reader.string();
    else if (field === 2) event.payload = reader.bytes();
    else if (field === 3) event.coalesce = reader.bool();
    else readId(reader, bytes, event);
  }
  return event;
}

/** Writes the `ID` field, including its key. */
export function writeId(writer: MsgpackWriter, id: EventNumber, hasStamp: boolean): void {
  writeUint(idWithStamp, 0, 7, id.log);
  writeUint(idWithStamp, 7, 6, id.number);
  writeUint(idWithStamp, ID_BYTES, 6, id.stamp);
  writer.string("ID").bytes(hasStamp ? idWithStamp : idAlone);
}

/** Reads the `ID` value from `input` into `event`. Ignores values in an unrecognized format, as standard members do. */
export function readId(
  reader: MsgpackReader,
  input: Uint8Array,
  event: { id?: EventNumber | undefined },
): void {
  const start = reader.position;
  reader.skip();
  const length = reader.position - start - 1;
  if (length < ID_BYTES || input[start] !== 0xa0 + length) return;
  const log = readUint(input, start + 1, 7);
  const number = readUint(input, start + 8, 6);
  const stamp = length >= idWithStamp.length ? readUint(input, start + 1 + ID_BYTES, 6) : 0;
  if (Number.isSafeInteger(log) && number > 0) event.id = { log, number, stamp };
}
