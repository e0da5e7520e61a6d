/**
 * Defines an entry in the table of retained values. A retained value is an event payload that is kept for hosts that
 * missed the event. Deleted values are represented by tombstone entries. Entries have the same format in memory, on the
 * wire and on disk.
 */
import { attempt } from "../base/attempt.ts";
import { decodeBase64, encodeBase64 } from "../base/base64.ts";
import { isTextWithin } from "../base/byte_text.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { FLAG, NUMBER, objectOf, type Of, TEXT } from "../base/schema.ts";
import type { UserEvent } from "../serf/events.ts";
import { USER_EVENT_BYTES_LIMIT } from "../serf/options.ts";
import { versionOf } from "./payload_version.ts";
import { isValidRevision, REVISION_FIELD } from "./revision.ts";

/** The maximum name length for a retained event or a rollout. */
export const NAME_BYTES_MAX = 256;
export const SENDER_LENGTH_MAX = 256;
/** Run lists include payloads of up to 768 bytes. This is that limit in base64 characters. */
const LISTED_LENGTH_MAX = 1_024;

/** `payload` is in base64, and `lTime` is decimal. */
export const EVENT_FIELDS = { name: TEXT, payload: TEXT, lTime: TEXT, revision: REVISION_FIELD };
export const ENTRY = objectOf({ ...EVENT_FIELDS, from: TEXT, atMs: NUMBER, isDeleted: FLAG });

export type RetainedEntry = Of<typeof ENTRY>;
/** A name and a payload with their revision. */
export type OrderedEvent = Pick<RetainedEntry, keyof typeof EVENT_FIELDS>;

export function isLamportTime(text: string): boolean {
  return /^\d{1,20}$/.test(text);
}

export function isValidName(name: string): boolean {
  return isTextWithin(name, NAME_BYTES_MAX);
}

export function isValidEvent({ name, payload, lTime, revision }: OrderedEvent): boolean {
  return isValidRevision(revision) && isTextWithin(name, NAME_BYTES_MAX) && isLamportTime(lTime) &&
    payload.length <= USER_EVENT_BYTES_LIMIT / 3 * 4 && encodePayload(payloadOf({ payload })) === payload;
}

export function isValidEntry(entry: RetainedEntry): boolean {
  return isValidEvent(entry) && entry.from.length <= SENDER_LENGTH_MAX;
}

export function createEntry(
  { name, payload, lTime, revision }: OrderedEvent,
  from: string,
  wallMs: number,
): RetainedEntry {
  return {
    name,
    payload,
    lTime,
    revision,
    from: from.slice(0, SENDER_LENGTH_MAX),
    atMs: Math.round(wallMs),
    isDeleted: false,
  };
}

export function encodePayload(payload: Uint8Array | null): string {
  return encodeBase64(payload ?? NO_BYTES);
}

/** The result is empty if another member sent something other than Base64. {@linkcode isValidEvent} rejects that. */
export function payloadOf({ payload }: Pick<RetainedEntry, "payload">): Uint8Array {
  return attempt(() => decodeBase64(payload)) ?? new Uint8Array();
}

export function versionIn(
  { payload }: Pick<RetainedEntry, "payload">,
): { readonly version: string; readonly payload?: string } {
  return {
    version: versionOf(payloadOf({ payload })),
    ...payload.length <= LISTED_LENGTH_MAX && { payload },
  };
}

/** Builds the user event that is passed to handlers. */
export function eventOf(event: OrderedEvent): UserEvent {
  const { name, lTime, revision } = event;
  return {
    type: "user",
    name,
    payload: payloadOf(event),
    lTime: BigInt(lTime),
    coalesce: true,
    id: revision,
  };
}
