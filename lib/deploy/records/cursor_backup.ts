/**
 * Backs up each record's newest cursor in `SNAPSHOT.events`. The backup reaches the disk before a plain event's handler
 * starts, whereas the record is written later. It therefore shows that a run began if the agent was killed during that
 * run, or if `SNAPSHOT.deployed` was lost.
 */
import { isObject } from "../../base/go_json.ts";
import { FLAG, NUMBER, objectOf, type Of, repair, TEXT } from "../../base/schema.ts";
import type { RetainedEntry } from "../../retained/entry.ts";
import { isSameRevision, isValidRevision, REVISION } from "../../retained/revision.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { AGENT_ENDED } from "../model/failure.ts";
import { newestAmong, newestRevision } from "./handler_cursors.ts";
import { withCause } from "./migrations.ts";
import { isOver, type NameRecord, nextRun } from "./record.ts";
import type { Records } from "./records.ts";

const BACKUP = objectOf({
  name: TEXT,
  /** The newest revision for which any handler started, and the newest one that was meant for all handlers. */
  any: REVISION,
  all: REVISION,
  atMs: NUMBER,
  isRunning: FLAG,
  failure: TEXT,
}, ["all"]);
type Backup = Of<typeof BACKUP>;

/** @returns undefined if the record has no cursor. */
export function backupOf(record: NameRecord): Backup | undefined {
  const { name, runs, restored } = record;
  const any = newestRevision(record);
  const last = runs.at(-1);
  if (any === undefined) return undefined;
  const forAll = runs.filter(({ way }) => way === "rollout" || way === "event");
  const all = newestAmong([restored?.all, ...forAll.map(({ revision }) => revision)]);
  return {
    name,
    any,
    ...all && { all },
    atMs: last?.atMs ?? 0,
    isRunning: last !== undefined && !isOver(last),
    failure: last?.failure ?? "",
  };
}

/** Cancels an event's earlier backups, which would otherwise restore its deleted record. */
export function emptyBackup(name: string): Pick<Backup, "name"> {
  return { name };
}

/** Adds the runs that only the backups know to the records. Call this at every startup. */
export function restoreBackups(
  records: Records,
  saved: readonly unknown[],
  valueOf: (name: string) => RetainedEntry | undefined,
): void {
  const backups = new Map<string, Backup>();
  for (const stored of saved) {
    const backup = repair(BACKUP, stored);
    if (isObject(stored) && !("any" in stored)) backups.delete(backup.name);
    else if ([backup.any, backup.all ?? backup.any].every(isValidRevision)) backups.set(backup.name, backup);
  }
  for (const backup of backups.values()) restore(records, backup, valueOf(backup.name));
}

/** Records the run that a backup describes, if it is newer than all cursors. */
function restore(
  records: Records,
  { name, any, all, atMs, isRunning, ...backup }: Backup,
  value: RetainedEntry | undefined,
): void {
  const record = records.of(name);
  const newest = newestRevision(record);
  if (newest !== undefined && !isNewer(any, newest)) return;
  const failure = backup.failure || (isRunning ? AGENT_ENDED.text : "");
  const run = withCause({
    ...nextRun(record, atMs),
    ...isSameRevision(value?.revision, any) && { payload: value!.payload, from: value!.from },
    revision: any,
    state: failure === "" ? "ok" : "failed",
    failure,
    hasRetained: true,
  });
  records.put({ ...record, restored: { any, ...all && { all } } }, run);
}
