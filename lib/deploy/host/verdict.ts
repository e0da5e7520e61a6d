/**
 * Decides whether a handler should run, and whether this host's services should be published in DNS. Both decisions are
 * based on the host's record of past deployments.
 */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { LamportTime } from "../../serf/lamport/lamport_clock.ts";
import type { RetainedEntry } from "../../retained/entry.ts";
import { isOrdered, isSameRevision, type Revision } from "../../retained/revision.ts";
import { catchUpWith, type RunRequest } from "../model/run_request.ts";
import { newestRevision, type Position, positionOf } from "../records/handler_cursors.ts";
import {
  begunRuns,
  failedRetainedRun,
  isOver,
  type NameRecord,
  type RecordedRun,
} from "../records/record.ts";

/** Bounds of the exponential backoff for retrying a failed catch-up. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 300_000;

/** Everything that the host currently knows about one event name. The decisions in this file are based on it. */
export interface DeploymentState {
  readonly record: NameRecord;
  /** The event's handlers, regardless of their tags. */
  readonly configured: readonly EventHandler[];
  readonly value: RetainedEntry | undefined;
  /** False while the cluster may have a value that this host lacks. */
  readonly knowsValues: boolean;
  /** The revisions of other rollouts and catch-ups that are still in progress. */
  readonly openRevisions: readonly Revision[];
  /** True if a plain event with a `retained` handler is queued or running. */
  readonly hasEvents: boolean;
  /** True if a `retained` handler has outlived an earlier agent process, and is still running. */
  readonly hasSurvivor: boolean;
  /** True if the host has ever served one of the services that the `retained` handlers drain. */
  readonly hasServed: boolean;
  /** The first unused Lamport time. */
  readonly time: LamportTime;
  readonly wallMs: number;
}

export type Verdict =
  | { readonly action: "run" }
  /** `isOlder` is true if a newer deployment caused the skip. In that case, the user may have expected a run. */
  | { readonly action: "skip"; readonly isOlder: boolean }
  /** If `forMs` is omitted, wait until the deployment state changes. */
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
  if (request.isForSecrets) {
    const isLast = isSameRevision(begunRuns(record).at(-1)?.revision, revision);
    return isLast && openRevisions.length === 0 ? RUN : NEEDLESS;
  }
  if (handler.retained && !knowsValues) return WAIT;
  const position = positionOf(record, handler, configured);
  if (trigger === "catch-up") return forCatchUp(request, position, deployment);
  if (revision !== undefined) return forEvent(request, handler, position, deployment);
  return handler.retained ? forEventWithoutRevision(request, position, deployment) : RUN;
}

/** Compares the request with a handler's last revision, so that nothing runs twice or out of order. */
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
  const { value, openRevisions, hasEvents, hasSurvivor, wallMs } = deployment;
  if (!isSameRevision(value?.revision, request.revision)) return NEEDLESS;
  const failed = request.hasBegun ? undefined : failedAttempt(deployment);
  const ordered = byOrder({ ...request, ...failed && { hasBegun: true } }, position?.revision);
  if (ordered !== RUN) return ordered;
  if (failed !== undefined && !isRepeated(failed, deployment)) return NEEDLESS;
  if (openRevisions.length > 0 || hasEvents || hasSurvivor) return WAIT;
  if (failed === undefined) return RUN;
  const ageMs = wallMs - failed.changedAtMs;
  const forMs = pauseAfter(failed) - ageMs;
  // If the clock jumped backwards, the age is meaningless.
  return forMs > 0 && ageMs > -RETRY_MS_MIN ? { action: "wait", forMs } : RUN;
}

/** Uses the maximum delay if only the checks timed out: the service may still be starting, and a retry restarts it. */
function pauseAfter(failed: RecordedRun): number {
  return failed.cause === "checks"
    ? RETRY_MS_MAX
    : Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** failed.retries);
}

/** Returns the last run, if it was a failed attempt to deploy the retained value. */
export function failedAttempt({ record, value }: DeploymentState): RecordedRun | undefined {
  const failed = failedRetainedRun(record);
  return isSameRevision(failed?.revision, value?.revision) ? failed : undefined;
}

/**
 * True if `retries` allows another attempt. Only catch-ups are retried, including the event that gives a new host its
 * first value. A run that may have restarted the host is never retried, because it could cause a reboot loop. Neither
 * is a run that an operator killed, because it would hang again.
 */
function isRepeated(failed: RecordedRun, { hasServed, configured }: DeploymentState): boolean {
  const isCatchUp = failed.way === "catch-up" || failed.way !== "rollout" && !hasServed;
  return isCatchUp && failed.restart === undefined && failed.cause !== "killed" &&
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
  // An event that was still queued when the agent exited must run, even if its start was recorded. It counts as done
  // only if a run finished without being cut off by the agent's exit, or if a catch-up covered it.
  const hasRun = (run: RecordedRun) => run.way === "catch-up" || isOver(run) && run.cause !== "ended";
  const isOwed = request.isRestored &&
    !record.runs.some((run) => isSameRevision(run.revision, revision) && hasRun(run));
  if (isOwed && !retained) return RUN;
  return byOrder(isOwed ? { ...request, hasBegun: true } : request, position?.revision);
}

/** An event that was sent or relayed by a HashiCorp agent can only be ordered by its Lamport time. */
function forEventWithoutRevision(
  request: RunRequest,
  position: Position | undefined,
  deployment: DeploymentState,
): Verdict {
  const { value, time, openRevisions } = deployment;
  // A time that is ahead of the cluster's Lamport clock must date from before the clock was reset.
  const isLater = ({ lTime }: Position) => BigInt(lTime) > BigInt(request.lTime) && BigInt(lTime) <= time;
  if (value && isLater(value) || position && isLater(position)) return OLDER;
  if (!isCopyOf(request, value)) return RUN;
  if (openRevisions.some((other) => isSameRevision(other, value!.revision))) return NEEDLESS;
  return byOrder({ ...request, revision: value!.revision }, position?.revision);
}

/** True if this event, which has no revision, is the event that set the retained value. */
export function isCopyOf({ lTime, payload }: RunRequest, value: RetainedEntry | undefined): boolean {
  return value?.lTime === lTime && value.payload === payload;
}

/**
 * Returns the cursor to store when a handler starts, if any. An event without a revision uses the retained value's
 * position, so that a catch-up does not revert the host to that value.
 */
export function cursorFor(
  { revision, lTime, isForSecrets }: RunRequest,
  handler: EventHandler,
  { value }: DeploymentState,
): Position | undefined {
  if (isForSecrets) return undefined;
  if (revision === undefined) return handler.retained ? value : undefined;
  return isOrdered(revision) ? { revision, lTime } : undefined;
}

/**
 * Decides whether these handlers' services stay out of DNS. Returns `held` while a deployment is pending, and `failing`
 * if it failed. Only a host that has never served stays out after a failure. Otherwise, a power outage could leave DNS
 * permanently empty.
 * @param handlers the matching `retained` handlers.
 * @param isStarting true if the services have not been in DNS since the agent started.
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
