/**
 * The code in this folder preserves a host's deployment history across restarts. Each event name has one record, which
 * lists the recent deployments. The record also holds a _cursor_ for each handler. A cursor points to the newest
 * deployment that the handler has started.
 *
 * This file defines the record schema. records.ts stores the records, and handler_cursors.ts manages the cursors.
 */
import { FLAG, listOf, NUMBER, objectOf, type Of, oneOf, storedAs, TEXT } from "../../base/schema.ts";
import { FILE_SET } from "../../transfer/file_set.ts";
import { versionIn } from "../model/entry.ts";
import { CAUSE } from "../model/failure.ts";
import { type RunSummary, TRIGGER } from "../model/inventory.ts";
import { RESULT } from "../model/phases.ts";
import { INTENT } from "../model/release.ts";
import { REVISION, REVISION_FIELD } from "../model/revision.ts";
import { LIMIT_FIELDS } from "../peers/calls.ts";

/** The newest deployment for which one handler has started. See handler_cursors.ts. */
const HANDLER_CURSOR = objectOf({
  script: TEXT,
  tags: TEXT,
  isRetained: FLAG,
  revision: REVISION_FIELD,
  lTime: TEXT,
});
export type HandlerCursor = Of<typeof HANDLER_CURSOR>;

/** Tells one boot of a host from another. `id` is "" where the system has none. */
const BOOT = objectOf({ id: TEXT, uptimeMs: NUMBER, atMs: NUMBER });
export type Boot = Of<typeof BOOT>;

/** All that the next process needs to finish a run. */
const RESTART = objectOf({
  of: oneOf("agent", "host"),
  boot: BOOT,
  drains: listOf(TEXT),
  checks: listOf(TEXT),
  ...LIMIT_FIELDS,
});
export type Restart = Of<typeof RESTART>;

/**
 * A run in `SNAPSHOT.deployed`. Version 1.4.0 must still read that file, so new fields belong in {@linkcode
 * RUN_EXTRAS}.
 */
const RUN = objectOf({
  /** Counts the runs of the name. */
  id: NUMBER,
  /** Missing for an event outside the order. */
  revision: REVISION_FIELD,
  /** In base64. Missing if an older agent has run it. */
  payload: TEXT,
  by: TEXT,
  from: TEXT,
  /** The trigger, under the name that clients know. */
  way: TRIGGER,
  /** The start and the last change, by the wall clock. */
  atMs: NUMBER,
  changedAtMs: NUMBER,
  state: RESULT,
  failure: TEXT,
  output: TEXT,
  /** True if a handler with `retained` takes part. */
  hasRetained: FLAG,
  /** How often it was repeated. */
  retries: NUMBER,
  /** Missing unless a restart may follow or has followed. */
  restart: RESTART,
}, ["revision", "payload", "restart"]);

/** The fields of a run in `SNAPSHOT.extra`. All are optional. */
export const RUN_EXTRAS = objectOf({
  cause: CAUSE,
  files: FILE_SET,
  /** Missing if an agent or a leader before version 1.6.0 has started the run. See older_runs.ts. */
  intent: INTENT,
  /** For an event without a revision: where it stands among the releases. */
  eventRevision: storedAs("eventPlace", REVISION),
  /** True if the run has failed before a handler started. It says nothing about the version of the host. */
  hasNotBegun: FLAG,
  /** True if a command `prepare` has failed. */
  isRefused: FLAG,
  /** The services that a failed run had to prove, and has left without a check. */
  lostServices: listOf(TEXT),
  /** The revision at which its version was last retained without a new run. The cursors have advanced to it. */
  currentAt: REVISION,
}, ["cause", "files", "intent", "eventRevision", "hasNotBegun", "isRefused", "lostServices", "currentAt"]);
export type RecordedRun = Of<typeof RUN> & Of<typeof RUN_EXTRAS>;

export const NAME_RECORD = objectOf({
  name: TEXT,
  cursors: storedAs("marks", listOf(HANDLER_CURSOR)),
  /** The cursors of version 1.3.0: `any` stands for the handlers with `retained`, and `all` for the others. */
  older: objectOf({ any: REVISION, all: REVISION }, ["all"]),
  /** The oldest first. */
  runs: listOf(RUN),
}, ["older"]);
export type NameRecord = Omit<Of<typeof NAME_RECORD>, "runs"> & { readonly runs: readonly RecordedRun[] };

export function isOver({ state }: Pick<RecordedRun, "state">): boolean {
  return state === "ok" || state === "failed";
}

/** The runs that tell which version the host has, the oldest first. */
export function begunRuns({ runs }: Pick<NameRecord, "runs">): RecordedRun[] {
  return runs.filter(({ hasNotBegun }) => !hasNotBegun);
}

/** True if both runs have the same payload and the same files. */
export function isSameVersion(a: RecordedRun, b: RecordedRun): boolean {
  return a.payload === b.payload && a.files?.digest === b.files?.digest;
}

/** A new run for this record, with only its id and its start filled in. */
export function nextRun({ runs }: NameRecord, wallMs: number): RecordedRun {
  return {
    id: (runs.at(-1)?.id ?? 0) + 1,
    by: "",
    from: "",
    way: "unknown",
    atMs: Math.round(wallMs),
    changedAtMs: Math.round(wallMs),
    state: "running",
    failure: "",
    output: "",
    hasRetained: false,
    retries: 0,
  };
}

/** The last run of the handlers with `retained`, if it has failed. */
export function failedRetainedRun({ runs }: NameRecord): RecordedRun | undefined {
  const last = runs.findLast((run) => run.hasRetained && (isOver(run) || run.way === "catch-up"));
  return last?.state === "failed" ? last : undefined;
}

export function summaryOf(
  { payload, state, failure, way, by, from, atMs, changedAtMs, files, hasNotBegun }: RecordedRun,
  wallMs: number,
): RunSummary {
  const version = payload === undefined ? {} : versionIn({ payload });
  const ageOf = (ms: number) => Math.max(0, Math.round(wallMs - ms));
  const failed = state === "failed" ? { failedAgeMs: ageOf(changedAtMs) } : {};
  return {
    ...version,
    ...files && { files: files.id },
    state,
    failure,
    way,
    by,
    from,
    ageMs: ageOf(atMs),
    ...failed,
    ...hasNotBegun && { hasNotBegun },
  };
}

/**
 * Call it at the start of the agent.
 * @returns a function that tells for how long the last run of a name has waited for this restart; 0 if it has not.
 */
export function awayTimes(records: readonly NameRecord[], wallMs: number): (name: string) => number {
  const waiting = records.filter(({ runs }) => runs.at(-1)?.state === "restarting");
  return (name) =>
    wallMs - (waiting.find((record) => record.name === name)?.runs.at(-1)?.changedAtMs ?? wallMs);
}
