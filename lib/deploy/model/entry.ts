/** A retained value, or the memory of its deletion. It has the same form in memory, on the wire and on the disk. */
import { Buffer } from "node:buffer";
import { isTextWithin } from "../../base/byte_text.ts";
import { FLAG, NUMBER, objectOf, type Of, TEXT } from "../../base/schema.ts";
import { hashText } from "../../base/seeded_random.ts";
import type { UserEvent } from "../../serf/events.ts";
import { type EventNumber, NUMBER_MAX } from "../../serf/events/event_messages.ts";
import { USER_EVENT_BYTES_LIMIT } from "../../serf/options.ts";
import { versionOf } from "./labels.ts";
import type { Version } from "./progress.ts";

/** The maximum length of the name of a retained event or a roll-out. */
export const NAME_BYTES_MAX = 256;
export const SENDER_LENGTH_MAX = 256;
/** Lists have a payload of up to 768 bytes, which is this length in base64. */
const LISTED_LENGTH_MAX = 1_024;

/** A place in the order of the coalescing events with one name. A roll-out has the number 0. */
export type Revision = EventNumber;
export const REVISION = objectOf({ stamp: NUMBER, log: NUMBER, number: NUMBER });

/** `payload` is in base64, and `lTime` is decimal. */
export const EVENT_FIELDS = { name: TEXT, payload: TEXT, lTime: TEXT, place: REVISION };
export const ENTRY = objectOf({ ...EVENT_FIELDS, from: TEXT, atMs: NUMBER, isDeleted: FLAG });

export type Entry = Of<typeof ENTRY>;
export type OrderedEvent = Pick<Entry, keyof typeof EVENT_FIELDS>;

export function isValidRevision({ stamp, log, number }: Revision): boolean {
  return [stamp, log, number].every((each) => Number.isSafeInteger(each) && each >= 0) && stamp <= NUMBER_MAX;
}

export function revisionOf({ stamp, log, number }: EventNumber): Revision {
  return { stamp, log, number };
}

/** False if one is undefined. */
export function isSameRevision(a: Revision | undefined, b: Revision | undefined): boolean {
  return a !== undefined && a.stamp === b?.stamp && a.log === b.log && a.number === b.number;
}

export function isLamportTime(text: string): boolean {
  return /^\d{1,20}$/.test(text);
}

export function isValidEvent({ name, payload, lTime, place }: OrderedEvent): boolean {
  return isValidRevision(place) && isTextWithin(name, NAME_BYTES_MAX) && isLamportTime(lTime) &&
    payload.length <= USER_EVENT_BYTES_LIMIT / 3 * 4 && encodePayload(payloadOf({ payload })) === payload;
}

export function isValidEntry(entry: Entry): boolean {
  return isValidEvent(entry) && entry.from.length <= SENDER_LENGTH_MAX;
}

export function createEntry(
  { name, payload, lTime, place }: OrderedEvent,
  from: string,
  wallMs: number,
): Entry {
  return {
    name,
    payload,
    lTime,
    place,
    from: from.slice(0, SENDER_LENGTH_MAX),
    atMs: Math.round(wallMs),
    isDeleted: false,
  };
}

/** Identifies a place with 52 bits. */
export function keyOf({ stamp, log, number }: Revision): number {
  return hashText(`${stamp} ${log} ${number}`) % 2 ** 20 * 2 ** 32 + hashText(`${number} ${log} ${stamp}`);
}

export function encodePayload(payload: Uint8Array | null): string {
  return Buffer.from(payload ?? []).toString("base64");
}

export function payloadOf({ payload }: Pick<Entry, "payload">): Uint8Array {
  return new Uint8Array(Buffer.from(payload, "base64"));
}

export function versionIn({ payload }: Pick<Entry, "payload">): Version {
  return {
    version: versionOf(payloadOf({ payload })),
    ...payload.length <= LISTED_LENGTH_MAX && { payload },
  };
}

/** The event that handlers get. */
export function eventOf(event: OrderedEvent): UserEvent {
  const { name, lTime, place } = event;
  return { type: "user", name, payload: payloadOf(event), lTime: BigInt(lTime), coalesce: true, id: place };
}
