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
 * The step that a host reports to its leader. `unknown` means that the host has no such run. Add phases instead of
 * steps, because a leader treats an unrecognized step as the end of the run.
 */
export const REPORTED_STEP = oneOf("draining", "running", "checking", "ok", "failed", "unknown");
export type ReportedStep = Of<typeof REPORTED_STEP>;

/** A run's state, as stored in its record and shown by `serf deployed`. */
export const RESULT = oneOf("running", "restarting", "checking", "ok", "failed");
export type Result = Of<typeof RESULT>;

interface PhaseRules {
  readonly next: readonly RunPhase[];
  readonly step: ReportedStep;
  /** Written to the run's record when the phase begins. The record itself is created when a handler starts. */
  readonly result?: Result;
}

export const PHASES: Readonly<Record<RunPhase, PhaseRules>> = {
  /** The host is deciding whether to accept the run. */
  starting: {
    step: "draining",
    next: ["fetching", "preparing", "draining", "running", "ok", "skipped", "failed"],
  },
  /** The host waits for any missing files, and verifies a copy for each handler. */
  fetching: { step: "draining", next: ["preparing", "draining", "failed"] },
  /** The `prepare` commands run while the host is still serving. */
  preparing: { step: "running", next: ["draining", "failed"] },
  /** The services are out of DNS, and in-flight requests are finishing. */
  draining: { step: "draining", next: ["waiting", "rechecking"] },
  /** A handler is waiting for its earlier runs to finish. */
  waiting: { step: "running", next: ["running", "rechecking"] },
  running: { step: "running", next: ["restarting", "checking", "rechecking", "ok", "failed"] },
  /** The handlers succeeded and requested a restart. After the restart, the agent resumes in this phase. */
  restarting: { step: "checking", result: "restarting", next: ["checking", "rechecking"] },
  checking: { step: "checking", result: "checking", next: ["ok", "failed"] },
  /** The run has failed. The checks run once before the drain ends, because the service may be down now. */
  rechecking: { step: "checking", next: ["failed"] },
  ok: { step: "ok", result: "ok", next: ["failed"] },
  /** `only_if` skipped every handler. */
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

/** True if the leader has started deploying to the host, but has no result yet. */
export function isOpen(phase: TargetPhase): boolean {
  return isAtWork(phase) || phase === "observing";
}
