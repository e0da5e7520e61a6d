/**
 * Converts deployment records to and from older formats, so that the agent can be upgraded or downgraded.
 *
 * - Serf 1.3.0 stores its deployment records, called _notes_, in the `<snapshot path>.events` file.
 * - Serf 1.2.0 only stores the last delivered event for each event name.
 */
import { isObject } from "../../base/go_json.ts";
import { FLAG, NUMBER, objectOf, type Of, repair, TEXT } from "../../base/schema.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { RetainedEntry } from "../model/entry.ts";
import { AGENT_ENDED } from "../model/failure.ts";
import { isSameRevision, isValidRevision, REVISION, type Revision } from "../model/revision.ts";
import { newestOf, newestRevision, withCursors } from "./handler_cursors.ts";
import { isOver, type NameRecord, nextRun } from "./record.ts";
import type { Records } from "./records.ts";

const NOTE = objectOf({
  name: TEXT,
  any: REVISION,
  all: REVISION,
  atMs: NUMBER,
  isRunning: FLAG,
  failure: TEXT,
}, [
  "all",
]);
type Note = Of<typeof NOTE>;

export interface OlderState {
  readonly notes: readonly unknown[];
  /** The newest coalescing event of each name that the agent has delivered, with or without a handler. */
  readonly delivered: ReadonlyMap<string, Revision>;
  readonly wallMs: number;
  valueOf(name: string): RetainedEntry | undefined;
  handlersOf(name: string): readonly EventHandler[];
}

/** Converts a record to the 1.3.0 format. Returns undefined if the record has no cursor. */
export function noteOf(record: NameRecord): Note | undefined {
  const { name, runs, older } = record;
  const any = newestRevision(record);
  const last = runs.at(-1);
  if (any === undefined) return undefined;
  const forAll = runs.filter(({ way }) => way === "rollout" || way === "event").map(({ revision }) =>
    revision
  );
  const all = newestOf([older?.all, ...forAll].flatMap((revision) => revision ? [{ revision }] : []))
    ?.revision;
  return {
    name,
    any,
    ...all && { all },
    atMs: last?.atMs ?? 0,
    isRunning: last !== undefined && !isOver(last),
    failure: last?.failure ?? "",
  };
}

/** Returns a note that cancels an event's earlier notes, which would otherwise restore its deleted record. */
export function emptyNote(name: string): Pick<Note, "name"> {
  return { name };
}

/** Adds the runs performed by older agents to the records. Call this at every startup. */
export function mergeOlderState(records: Records, older: OlderState): void {
  const notes = new Map<string, Note>();
  for (const stored of older.notes) {
    const note = repair(NOTE, stored);
    if (isObject(stored) && !("any" in stored)) notes.delete(note.name);
    else if (isValidRevision(note.any) && isValidRevision(note.all ?? note.any)) notes.set(note.name, note);
  }
  for (const note of notes.values()) mergeNote(records, note, older.valueOf(note.name));
  for (const [name, revision] of older.delivered) {
    // Version 1.2.0 drops the notes.
    const hasLostNote = noteOf(records.of(name)) !== undefined;
    if (!notes.has(name) && (records.isFirstStart || hasLostNote)) {
      mergeDelivery(records, name, revision, older);
    }
  }
}

/** Records the run described by a 1.3.0 note, if it is newer than all cursors. */
function mergeNote(
  records: Records,
  { name, any, all, atMs, isRunning, ...note }: Note,
  value: RetainedEntry | undefined,
): void {
  const record = records.of(name);
  if (!isNewerThanRecord(record, any)) return;
  const failure = note.failure || (isRunning ? AGENT_ENDED.text : "");
  records.put({ ...record, older: { any, ...all && { all } } }, {
    ...nextRun(record, atMs),
    ...isSameRevision(value?.revision, any) && { payload: value!.payload, from: value!.from },
    revision: any,
    state: failure === "" ? "ok" : "failed",
    failure,
    hasRetained: true,
  });
}

/**
 * Sets the cursors for an event that version 1.2.0 delivered. The handler may have been added after the delivery, so
 * the cursors are placed just before the event, and only older events count as done.
 */
function mergeDelivery(records: Records, name: string, revision: Revision, older: OlderState): void {
  const record = records.of(name);
  const handlers = older.handlersOf(name);
  const before = { stamp: revision.stamp, log: revision.log, number: Math.max(0, revision.number - 1) };
  if (handlers.length === 0 || !isNewerThanRecord(record, revision)) return;
  // The last recorded run no longer reflects what is installed, so add a run with an unknown version.
  const run = record.runs.length === 0
    ? undefined
    : { ...nextRun(record, older.wallMs), state: "ok" as const };
  records.put(withCursors(record, handlers, { revision: before, lTime: "0" }), run);
}

function isNewerThanRecord(record: NameRecord, revision: Revision): boolean {
  const newest = newestRevision(record);
  return newest === undefined || isNewer(revision, newest);
}
