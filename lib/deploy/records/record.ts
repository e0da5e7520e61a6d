/**
 * The code in this folder preserves a host's deployment history across restarts. Each event name has one record, which
 * lists the recent deployments. The record also holds a _cursor_ for each handler. A cursor points to the newest
 * deployment that the handler has started.
 *
 * This file defines the record schema. records.ts stores the records, and handler_cursors.ts manages the cursors.
 */
import { FLAG, listOf, NUMBER, objectOf, type Of, oneOf, storedAs, TEXT } from "../../base/schema.ts";
import { ageAt } from "../../base/wall_time.ts";
import { versionIn } from "../../retained/entry.ts";
import { CAUSE } from "../model/failure.ts";
import { type RunSummary, TRIGGER } from "../model/inventory.ts";
import { SECRET_USE } from "../model/sends.ts";
import { SENT_SET } from "../model/origins.ts";
import { RESULT } from "../model/phases.ts";
import { INTENT } from "../model/release.ts";
import { REVISION, REVISION_FIELD } from "../../retained/revision.ts";
import { versionText } from "../model/run_text.ts";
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

/** Identifies one boot of a host. `id` is "" if the system has no boot ID. */
const BOOT = objectOf({ id: TEXT, uptimeMs: NUMBER, atMs: NUMBER });
export type Boot = Of<typeof BOOT>;

/** The state needed to finish a run after a restart. */
const RESTART = objectOf({
  of: oneOf("agent", "host"),
  boot: BOOT,
  drains: listOf(TEXT),
  checks: listOf(TEXT),
  ...LIMIT_FIELDS,
});
export type Restart = Of<typeof RESTART>;

/** A run as stored in `SNAPSHOT.deployed`. The fields in {@linkcode RUN_EXTRAS} are stored in another file. */
const RUN = objectOf({
  /** A sequence number, counted separately for each event name. */
  id: NUMBER,
  /** Missing for an event that is not part of the deployment sequence. */
  revision: REVISION_FIELD,
  /** Base64-encoded. Missing if the run was restored from a cursor backup. */
  payload: TEXT,
  by: TEXT,
  from: TEXT,
  /** The trigger. Clients know this field as `way`. */
  way: TRIGGER,
  /** The wall-clock times of the run's start and its last change. */
  atMs: NUMBER,
  changedAtMs: NUMBER,
  state: RESULT,
  failure: TEXT,
  output: TEXT,
  /** True if a handler with `retained` takes part. */
  hasRetained: FLAG,
  /** The number of retries so far. */
  retries: NUMBER,
  /** Present only if a restart is expected or has happened. */
  restart: RESTART,
}, ["revision", "payload", "restart"]);

/** The fields of a run in `SNAPSHOT.extra`. All are optional. */
const EXTRA_FIELDS = {
  cause: CAUSE,
  files: SENT_SET,
  /** Has an entry for each name that was a secret at the time. A secret inside `files` was not used. */
  secrets: listOf(SECRET_USE),
  /** Missing in old records. See inferred_intents.ts. */
  intent: INTENT,
  /** Orders an event that has no revision relative to the releases. */
  eventRevision: storedAs("eventPlace", REVISION),
  /** True if the run failed before any handler started. Such a run says nothing about the host's version. */
  hasNotBegun: FLAG,
  /** True if a `prepare` command failed, the signature was not verified, or the host refused the files. */
  isRefused: FLAG,
  /** The services that had to be healthy after this run, but had no health check when it failed. */
  lostServices: listOf(TEXT),
  /** The health checks that still had time to pass when the wait for them was cut short, which failed the run. */
  awaited: objectOf({ checks: listOf(TEXT), observeMs: NUMBER }),
  /** The revision at which this version was last retained without a new run. The cursors have advanced to it. */
  currentAt: REVISION,
  /**
   * The failure of a handler without `retained`, and the version that it was running. A catch-up leaves such handlers
   * out, so it inherits this field. See {@linkcode withStandingFailure}.
   */
  otherFailure: objectOf({ text: TEXT, version: TEXT }),
  /** The health checks that have not passed since this run succeeded, because it did not wait for a drained service. */
  unverified: objectOf({ checks: listOf(TEXT), targets: listOf(TEXT), ...LIMIT_FIELDS }),
};
export const EXTRA_KEYS = Object.keys(EXTRA_FIELDS) as (keyof typeof EXTRA_FIELDS)[];
export const RUN_EXTRAS = objectOf(EXTRA_FIELDS, EXTRA_KEYS);
export type RecordedRun = Of<typeof RUN> & Of<typeof RUN_EXTRAS>;

export type RecordedFiles = Pick<RecordedRun, "files" | "secrets">;

export const NAME_RECORD = objectOf({
  name: TEXT,
  cursors: storedAs("marks", listOf(HANDLER_CURSOR)),
  /** The cursors from cursor_backup.ts. `any` applies to `retained` handlers, and `all` to the other handlers. */
  restored: storedAs("older", objectOf({ any: REVISION, all: REVISION }, ["all"])),
  /** Oldest first. */
  runs: listOf(RUN),
}, ["restored"]);
export type NameRecord = Omit<Of<typeof NAME_RECORD>, "runs"> & { readonly runs: readonly RecordedRun[] };

export function isOver({ state }: Pick<RecordedRun, "state">): boolean {
  return state === "ok" || state === "failed";
}

/** The runs whose handlers started, oldest first. Only these runs determine the host's version. */
export function begunRuns({ runs }: Pick<NameRecord, "runs">): RecordedRun[] {
  return runs.filter(({ hasNotBegun }) => !hasNotBegun);
}

/**
 * Returns a successful catch-up as failed while the failure of a handler that it left out stands. That is so until the
 * next run and, if the handler failed with the same version, for good. The record itself keeps the success, because
 * repeating the catch-up would not help.
 * @param runs all of the record's runs.
 */
export function withStandingFailure(run: RecordedRun, runs: readonly RecordedRun[]): RecordedRun {
  const { state, otherFailure, payload = "" } = run;
  if (state !== "ok" || otherFailure === undefined) return run;
  const isSame = versionIn({ payload }).version === otherFailure.version;
  if (!isSame && runs.some(({ id, hasNotBegun }) => id > run.id && !hasNotBegun)) return run;
  const which = isSame ? "" : ` with ${versionText(otherFailure)}`;
  return {
    ...run,
    state: "failed",
    failure: `a handler without 'retained' failed${which}: ${otherFailure.text}`,
  };
}

/** True if both runs have the same payload and the same files. */
export function isSameVersion(a: RecordedRun, b: RecordedRun): boolean {
  return a.payload === b.payload && a.files?.digest === b.files?.digest;
}

/** Creates the record's next run, with only its ID and start time filled in. */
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

/** Returns the last run of the `retained` handlers, if it failed. */
export function failedRetainedRun({ runs }: NameRecord): RecordedRun | undefined {
  const last = runs.findLast((run) => run.hasRetained && (isOver(run) || run.way === "catch-up"));
  return last?.state === "failed" ? last : undefined;
}

export function summaryOf(
  { payload, state, failure, way, by, from, atMs, changedAtMs, files, hasNotBegun }: RecordedRun,
  wallMs: number,
): RunSummary {
  const version = payload === undefined ? {} : versionIn({ payload });
  const failed = state === "failed" ? { failedAgeMs: ageAt(wallMs, changedAtMs) } : {};
  return {
    ...version,
    ...files && { files: files.id },
    state,
    failure,
    way,
    by,
    from,
    ageMs: ageAt(wallMs, atMs),
    ...failed,
    ...hasNotBegun && { hasNotBegun },
  };
}

/**
 * Call this at agent startup.
 * @returns a function that gives how long an event's last run waited for this restart, or 0 if it was not waiting.
 */
export function awayTimes(records: readonly NameRecord[], wallMs: number): (name: string) => number {
  const waiting = records.filter(({ runs }) => runs.at(-1)?.state === "restarting");
  return (name) =>
    wallMs - (waiting.find((record) => record.name === name)?.runs.at(-1)?.changedAtMs ?? wallMs);
}
