/**
 * Encodes and decodes the records that let the agent resume after a restart. The records are stored in the
 * `<snapshot path>.events` file. They hold the user events that are queued for handlers, and track which events were
 * already received. See interfaces.md 5.
 */
import { createHash } from "node:crypto";
import { attempt } from "../base/attempt.ts";
import { decodeBase64, encodeBase64 } from "../base/base64.ts";
import { listOf, readStored } from "../base/schema.ts";
import type { UserEvent } from "../serf/events.ts";
import { decodeText, encodeText } from "../wire/text.ts";
import { setNewest } from "../base/newest_entries.ts";
import { HANDLER_OUTLINE, type HandlerOutline } from "./edited_handlers.ts";

/** The script that an event is queued for. Its arguments are not saved, because they may contain secrets. */
export interface SavedScript {
  /** See {@linkcode hashScript}. */
  readonly hash: string;
  /** The name of the script without arguments. */
  readonly command: string;
}

export interface SavedEvent {
  /** Unique in the file, and higher for later events. */
  readonly key: number;
  readonly event: UserEvent;
  /** Empty if it is unknown. */
  readonly sender: string;
  readonly script: SavedScript;
  /** True while the event is waiting to be coalesced. `script` is then the first script with a matching filter. */
  readonly isBuffered: boolean;
}

/** Recent hashes are cached, because every saved event needs its script's hash. */
const HASHES_MAX = 256;
const hashes = new Map<string, string>();

export function hashScript(script: string): string {
  const hash = hashes.get(script) ?? createHash("sha256").update(script).digest("hex").slice(0, 32);
  setNewest(hashes, script, hash, HASHES_MAX);
  return hash;
}

/** Encodes the record for a queued event. */
export function encodeWaiting({ key, event, sender, script, isBuffered }: SavedEvent): unknown {
  const { lTime, name, payload, coalesce, id } = event;
  return {
    key,
    script: [script.hash, script.command],
    isHeld: isBuffered,
    sender,
    id: id && [id.log, id.number, id.stamp],
    lTime: `${lTime}`,
    // Use base64, because JSON escaping can take six bytes per character.
    name: encodeBase64(encodeText(name)),
    payload: payload && encodeBase64(payload),
    coalesce,
  };
}

/** Encodes the record that marks an event as no longer queued. */
export function encodeDone({ key }: SavedEvent): unknown {
  return { done: key };
}

/** A run whose start was recorded, but whose script is not known to have begun. */
export interface StartingRun {
  readonly command: string;
  readonly sender: string;
}

/** Like {@linkcode encodeDone}, but the run counts as starting until another record with its key follows. */
export function encodeStarting({ key, script, sender }: SavedEvent): unknown {
  return { done: key, starting: [script.command, sender] };
}

/** Returns the runs that were starting when the file ended. */
export function decodeStarting(records: readonly unknown[]): StartingRun[] {
  const runs = new Map<unknown, StartingRun>();
  for (const { key, done = key, starting } of records.map(Object)) {
    if (isList(starting, 2, isText)) runs.set(done, { command: starting[0]!, sender: starting[1]! });
    else runs.delete(done);
  }
  return [...runs.values()];
}

/** Encodes the handlers that the queued events are meant for. The last such record counts. */
export function encodeOutlines(handlers: readonly HandlerOutline[]): unknown {
  return { done: 0, handlers };
}

export function decodeOutlines(records: readonly unknown[]): readonly HandlerOutline[] {
  return readStored(
    listOf(HANDLER_OUTLINE),
    records.map(Object).findLast(({ handlers }) => handlers)?.handlers,
  ) ?? [];
}

/** Encodes runs that this member took on for handlers with `once`. See once_runs.ts. */
export function encodeTaken(keys: readonly string[]): unknown {
  return { done: 0, taken: keys };
}

export function decodeTaken(records: readonly unknown[]): string[] {
  return records.map(Object).flatMap(({ taken = [] }) => taken).filter(isText);
}

/** Encodes a record that is not tied to an event. It uses key 0, which no event has. */
export function encodeBackup(backup: unknown): unknown {
  return { done: 0, note: backup };
}

export function decodeBackups(records: readonly unknown[]): unknown[] {
  return records.flatMap((record) => Object(record).note ?? []);
}

/** Replays the records. Returns the events that are still queued, oldest first, and the number of malformed records. */
export function decodeRecords(records: readonly unknown[]): { waiting: SavedEvent[]; malformed: number } {
  const waiting = new Map<number, SavedEvent>();
  let malformed = 0;
  for (const record of records) {
    const fields: Record<string, unknown> = Object(record);
    const saved = decodeWaiting(fields);
    if (saved !== undefined) waiting.set(saved.key, saved);
    else if (isCount(fields["done"])) waiting.delete(fields["done"]);
    else malformed++;
  }
  return { waiting: [...waiting.values()].sort((a, b) => a.key - b.key), malformed };
}

function decodeWaiting(fields: Record<string, unknown>): SavedEvent | undefined {
  const { key, script, isHeld: isBuffered, sender, id, lTime, name, payload, coalesce } = fields;
  const isValid = isCount(key) && isText(sender) && isText(lTime) && /^\d{1,20}$/.test(lTime) &&
    isText(name) && (payload === null || isText(payload)) && typeof coalesce === "boolean" &&
    isList(script, 2, isText) && typeof isBuffered === "boolean" &&
    (id === undefined || isList(id, 3, isCount));
  if (!isValid) return undefined;
  const nameBytes = attempt(() => decodeBase64(name));
  const payloadBytes = payload === null ? null : attempt(() => decodeBase64(payload));
  if (nameBytes === undefined || payloadBytes === undefined) return undefined;
  const event: UserEvent = {
    type: "user",
    lTime: BigInt(lTime),
    name: decodeText(nameBytes, 0, nameBytes.length),
    payload: payloadBytes,
    coalesce,
    ...(id && { id: { log: id[0]!, number: id[1]!, stamp: id[2]! } }),
  };
  return { key, event, sender, script: { hash: script[0]!, command: script[1]! }, isBuffered };
}

function isText(value: unknown): value is string {
  return typeof value === "string";
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

function isList<T>(value: unknown, length: number, isItem: (item: unknown) => item is T): value is T[] {
  return Array.isArray(value) && value.length === length && value.every(isItem);
}
