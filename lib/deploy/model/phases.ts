/**
 * Defines the phases of a _run_ (a deployment on one host). Also defines how each phase is represented on the wire
 * and on disk.
 *
 * ```text
 * starting --> fetching --> draining --> waiting --> running --> restarting --> checking --> ok
 *    |                         |            |           |             |            |         |
 *    |                         +------------+-----------+-------------+            |         | a check fails later
 *    v                                           v                                 v         |
 * skipped                                    rechecking ----------------------> failed <-----+
 * ```
 *
 * In `rechecking`, the run has already failed, and the health checks run once to see whether the services still work.
 *
 * The diagram is simplified. The `PHASES` table also covers these cases:
 * - A run without files skips `fetching`. A run fails in `fetching` if its files are unavailable.
 * - If a handler has a `prepare` command, a `preparing` phase comes before `draining`. This phase can also fail.
 * - Most runs need no restart, and skip `restarting`.
 * - A run triggered directly by `serf event`, without a rollout, skips `draining` and `checking`.
 * - A run that the host refuses goes directly from `starting` to `failed`.
 *
 * The agent that coordinates a rollout tracks four more phases for each host:
 * - `pending`: before the run starts.
 * - `returning`: the host reported `ok`, but the agent has not yet seen its services come back.
 * - `observing`: the services are back, and must stay healthy for the `-observe` period.
 * - `unknown`: the host never reported a result.
 */
import { type Of, oneOf } from "../../base/schema.ts";

export type RunPhase =
  | "starting"
  | "fetching"
  | "preparing"
  | "draining"
  | "waiting"
  | "running"
  | "restarting"
  | "checking"
  | "rechecking"
  | "ok"
  | "skipped"
  | "failed";
export type TargetPhase = RunPhase | "pending" | "returning" | "observing" | "unknown";

/**
 * What a host tells its leader. No step may be added, because version 1.3.0 takes one that it does not know for the end
 * of the run. `unknown`: the host has no such run.
 */
export const REPORTED_STEP = oneOf("draining", "running", "checking", "ok", "failed", "unknown");
export type ReportedStep = Of<typeof REPORTED_STEP>;

/** What a record, and so `serf deployed`, says of a run. */
export const RESULT = oneOf("running", "restarting", "checking", "ok", "failed");
export type Result = Of<typeof RESULT>;

interface PhaseRules {
  readonly next: readonly RunPhase[];
  readonly step: ReportedStep;
  /** Written into the record when the phase begins. The record itself begins when a handler starts. */
  readonly result?: Result;
}

export const PHASES: Readonly<Record<RunPhase, PhaseRules>> = {
  /** The host decides whether it takes the run. */
  starting: {
    step: "draining",
    next: ["fetching", "preparing", "draining", "running", "ok", "skipped", "failed"],
  },
  /** It waits for the rest of its files, and verifies a copy for each handler. */
  fetching: { step: "draining", next: ["preparing", "draining", "failed"] },
  /** The commands `prepare` run, while the services still serve. */
  preparing: { step: "running", next: ["draining", "failed"] },
  /** Its services are out of DNS, and their last requests end. */
  draining: { step: "draining", next: ["waiting", "rechecking"] },
  /** A handler waits for its earlier runs. */
  waiting: { step: "running", next: ["running", "rechecking"] },
  running: { step: "running", next: ["restarting", "checking", "rechecking", "ok", "failed"] },
  /** The handlers have succeeded, and have asked for a restart. The next process continues here. */
  restarting: { step: "checking", result: "restarting", next: ["checking", "rechecking"] },
  checking: { step: "checking", result: "checking", next: ["ok", "failed"] },
  /** The run has failed. The checks run once before the drain ends, because the service may be down now. */
  rechecking: { step: "checking", next: ["failed"] },
  ok: { step: "ok", result: "ok", next: ["failed"] },
  /** `only_if` has said that no handler needs to run. */
  skipped: { step: "ok", next: [] },
  failed: { step: "failed", result: "failed", next: [] },
};

const AT_WORK: ReadonlySet<string> = new Set<TargetPhase>([
  "starting",
  "fetching",
  "preparing",
  "draining",
  "waiting",
  "running",
  "restarting",
  "checking",
  "rechecking",
  "returning",
]);

/** True from the start of a run until the leader sees the host's services again. */
export function isAtWork(phase: string): phase is TargetPhase {
  return AT_WORK.has(phase);
}

/** True if the leader has started the host, and has no result yet. */
export function isOpen(phase: TargetPhase): boolean {
  return isAtWork(phase) || phase === "observing";
}
