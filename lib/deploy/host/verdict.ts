/**
 * Decides whether a handler should run, and whether this host's services should be published in DNS. Both decisions are
 * based on the host's record of past deployments.
 */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { LamportTime } from "../../serf/lamport/lamport_clock.ts";
import type { RetainedEntry } from "../model/entry.ts";
import { causeOf } from "../model/failure.ts";
import { isOrdered, isSameRevision, type Revision } from "../model/revision.ts";
import { catchUpWith, type RunRequest } from "../model/run_request.ts";
import { newestRevision, type Position, positionOf } from "../records/handler_cursors.ts";
import { failedRetainedRun, isOver, type NameRecord, type RecordedRun } from "../records/record.ts";

/** The pause before a failed catch-up is repeated doubles within these limits. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 300_000;

/** All that the host knows about one name at this moment. It is the input of the verdict. */
export interface DeploymentState {
  readonly record: NameRecord;
  /** The handlers for the name, whatever their tags are. */
  readonly configured: readonly EventHandler[];
  readonly value: RetainedEntry | undefined;
  /** False while the cluster may have a value that this host lacks. */
  readonly knowsValues: boolean;
  /** The revisions of the other roll-outs and catch-ups that have not ended. */
  readonly openRevisions: readonly Revision[];
  /** True if an event waits for a handler with `retained`, or is running. */
  readonly hasEvents: boolean;
  /** True if the host has ever served what the handlers with `retained` drain. */
  readonly hasServed: boolean;
  /** The first unused Lamport time. */
  readonly time: LamportTime;
  readonly wallMs: number;
}

export type Verdict =
  | { readonly action: "run" }
  /** `isOlder` is true if something newer is the reason. The user may then have expected a run. */
  | { readonly action: "skip"; readonly isOlder: boolean }
  /** Without `forMs`, until the state of the deployment changes. */
  | { readonly action: "wait"; readonly forMs?: number };

const RUN: Verdict = { action: "run" };
const WAIT: Verdict = { action: "wait" };
const NEEDLESS: Verdict = { action: "skip", isOlder: false };
const OLDER: Verdict = { action: "skip", isOlder: true };

/** Decides whether one handler runs for a request, skips it, or waits. */
export function runVerdict(
  request: RunRequest,
  handler: EventHandler,
  deployment: DeploymentState,
): Verdict {
  const { trigger, revision } = request;
  const { record, configured, knowsValues, openRevisions } = deployment;
  if (trigger === "rollout") {
    return openRevisions.some((other) => isNewer(other, revision!))
      ? OLDER
      : byOrder(request, newestRevision(record));
  }
  if (trigger === "event" && revision !== undefined && !isOrdered(revision)) return RUN;
  if (handler.retained && !knowsValues) return WAIT;
  const position = positionOf(record, handler, configured);
  if (trigger === "catch-up") return forCatchUp(request, position, deployment);
  if (revision !== undefined) return forEvent(request, handler, position, deployment);
  return handler.retained ? forEventWithoutRevision(request, position, deployment) : RUN;
}

/** Compares the run with the last revision of a handler, so that nothing runs twice, or after something newer. */
function byOrder({ revision, hasBegun }: RunRequest, last: Revision | undefined): Verdict {
  if (last === undefined || isNewer(revision!, last)) return RUN;
  if (isNewer(last, revision!)) return OLDER;
  return hasBegun ? RUN : NEEDLESS;
}

function forCatchUp(
  request: RunRequest,
  position: Position | undefined,
  deployment: DeploymentState,
): Verdict {
  const { value, openRevisions, hasEvents, wallMs } = deployment;
  if (!isSameRevision(value?.revision, request.revision)) return NEEDLESS;
  const failed = request.hasBegun ? undefined : failedAttempt(deployment);
  const ordered = byOrder({ ...request, ...failed && { hasBegun: true } }, position?.revision);
  if (ordered !== RUN) return ordered;
  if (failed !== undefined && !isRepeated(failed, deployment)) return NEEDLESS;
  if (openRevisions.length > 0 || hasEvents) return WAIT;
  if (failed === undefined) return RUN;
  const ageMs = wallMs - failed.changedAtMs;
  const forMs = pauseAfter(failed) - ageMs;
  // After a step of the clock, the age says nothing.
  return forMs > 0 && ageMs > -RETRY_MS_MIN ? { action: "wait", forMs } : RUN;
}

/** If only the checks were late, the service may still be starting, and a new run would make it begin anew. */
function pauseAfter(failed: RecordedRun): number {
  return causeOf(failed) === "checks"
    ? RETRY_MS_MAX
    : Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** failed.retries);
}

/** The last run, if it was for the retained value and has failed. */
export function failedAttempt({ record, value }: DeploymentState): RecordedRun | undefined {
  const failed = failedRetainedRun(record);
  return isSameRevision(failed?.revision, value?.revision) ? failed : undefined;
}

/**
 * True if `retries` allows a further attempt. Only catch-ups are repeated, and the event that brings a new host its
 * first value counts as one. Two kinds of runs are never repeated: one that may have restarted the host would do so in
 * a loop, and one that an operator has killed would hang again.
 */
function isRepeated(failed: RecordedRun, { hasServed, configured }: DeploymentState): boolean {
  const isCatchUp = failed.way === "catch-up" || failed.way !== "rollout" && !hasServed;
  return isCatchUp && failed.restart === undefined && causeOf(failed) !== "killed" &&
    configured.some(({ retries = 0 }) => failed.retries < retries);
}

function forEvent(
  request: RunRequest,
  { retained }: EventHandler,
  position: Position | undefined,
  { record, value, openRevisions }: DeploymentState,
): Verdict {
  const revision = request.revision!;
  const isCaughtUp = value !== undefined && isNewer(value.revision, revision) ||
    openRevisions.some((other) => isSameRevision(other, revision));
  if (retained && isCaughtUp) return NEEDLESS;
  // An event that still waited at the end of the agent must still run, even if its start was recorded. It is done only
  // after a run that has reached its own end, or after a catch-up.
  const hasRun = (run: RecordedRun) => run.way === "catch-up" || isOver(run) && causeOf(run) !== "ended";
  const isOwed = request.isRestored &&
    !record.runs.some((run) => isSameRevision(run.revision, revision) && hasRun(run));
  if (isOwed && !retained) return RUN;
  return byOrder(isOwed ? { ...request, hasBegun: true } : request, position?.revision);
}

/** Only the Lamport time can order the event of an older member, or a copy that one has passed on. */
function forEventWithoutRevision(
  request: RunRequest,
  position: Position | undefined,
  deployment: DeploymentState,
): Verdict {
  const { value, time, openRevisions } = deployment;
  // A time ahead of the cluster's clock is from before that clock was lost.
  const isLater = ({ lTime }: Position) => BigInt(lTime) > BigInt(request.lTime) && BigInt(lTime) <= time;
  if (value && isLater(value) || position && isLater(position)) return OLDER;
  if (!isCopyOf(request, value)) return RUN;
  if (openRevisions.some((other) => isSameRevision(other, value!.revision))) return NEEDLESS;
  return byOrder({ ...request, revision: value!.revision }, position?.revision);
}

/** True if an event without a revision is the one that has set the retained value. */
export function isCopyOf({ lTime, payload }: RunRequest, value: RetainedEntry | undefined): boolean {
  return value?.lTime === lTime && value.payload === payload;
}

/**
 * The cursor that a handler gets when it starts; undefined for none. An event without a revision gives it the cursor of
 * the retained value, so that no catch-up takes the host back to that value.
 */
export function cursorFor(
  { revision, lTime }: RunRequest,
  handler: EventHandler,
  { value }: DeploymentState,
): Position | undefined {
  if (revision === undefined) return handler.retained ? value : undefined;
  return isOrdered(revision) ? { revision, lTime } : undefined;
}

/**
 * Whether the services of these handlers stay out of DNS: `held` until a deployment has ended, `failing` after it has
 * failed. Only a host that has never served stays out after a failure. Otherwise a power cut could empty DNS for good.
 * @param handlers the matching ones with `retained`.
 * @param isStarting true if the services have not been in DNS since the start of the agent.
 */
export function holdOf(
  handlers: readonly EventHandler[],
  deployment: DeploymentState,
  isStarting: boolean,
): "none" | "held" | "failing" {
  const { record, value, hasServed, hasEvents, openRevisions } = deployment;
  if (value === undefined || hasServed && !isStarting) return "none";
  if (failedRetainedRun(record) !== undefined && !hasServed) return "failing";
  const isDue = failedAttempt(deployment) === undefined &&
    handlers.some((handler) => runVerdict(catchUpWith(value), handler, deployment).action !== "skip");
  return isDue || hasEvents || openRevisions.length > 0 ? "held" : "none";
}
