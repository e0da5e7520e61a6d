/** Decides from the record whether a handler runs, and whether a host is in DNS. architecture.md has the rules as a table. */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { LamportTime } from "../../serf/lamport/lamport_clock.ts";
import { causeOf } from "../model/failure.ts";
import { type Entry, isSameRevision, type Revision } from "../model/entry.ts";
import { newestRevision, type Position, positionOf } from "../records/handler_cursors.ts";
import { failedRetainedRun, isOver, type NameRecord, type RecordedRun } from "../records/record.ts";

/** The pause before a failed catch-up is repeated doubles within these limits. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 300_000;

/** A request to run the handlers of a name. */
export interface RunRequest {
  readonly trigger: "rollout" | "catch-up" | "event";
  readonly name: string;
  /** In base64. */
  readonly payload: string;
  readonly lTime: string;
  /** Undefined for the event of an older member. The stamp is 0 for an event that does not coalesce. */
  readonly place: Revision | undefined;
  readonly by: string;
  readonly from: string;
  /** The id of the set of files that a leader has named. */
  readonly files?: string;
  /** True for an event that waited for its handler when the agent stopped. */
  readonly isRestored?: boolean;
  /** True if another handler has started for it. */
  readonly hasBegun?: boolean;
}

/** All that the host knows about the name. */
export interface DeploymentState {
  readonly record: NameRecord;
  /** The handlers for the name, whatever their tags are. */
  readonly configured: readonly EventHandler[];
  readonly value: Entry | undefined;
  /** False while the cluster may have a value that this host lacks. */
  readonly knowsValues: boolean;
  /** The places of the other roll-outs and catch-ups that have not ended. */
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
  /** `isOlder` if the user may have expected a run. */
  | { readonly action: "skip"; readonly isOlder: boolean }
  /** Without `forMs`, until the situation changes. */
  | { readonly action: "wait"; readonly forMs?: number };

const RUN: Verdict = { action: "run" };
const WAIT: Verdict = { action: "wait" };
const NEEDLESS: Verdict = { action: "skip", isOlder: false };
const OLDER: Verdict = { action: "skip", isOlder: true };

/** Decides whether one handler runs for an occasion, skips it, or waits. */
export function runVerdict(
  runRequest: RunRequest,
  handler: EventHandler,
  deployment: DeploymentState,
): Verdict {
  const { trigger: way, place } = runRequest;
  const { record, configured, knowsValues, openRevisions: underWay } = deployment;
  if (way === "rollout") {
    return underWay.some((other) => isNewer(other, place!))
      ? OLDER
      : byOrder(runRequest, newestRevision(record));
  }
  if (way === "event" && place?.stamp === 0) return RUN;
  if (handler.retained && !knowsValues) return WAIT;
  const position = positionOf(record, handler, configured);
  if (way === "catch-up") return forCatchUp(runRequest, position, deployment);
  if (place !== undefined) return forEvent(runRequest, handler, position, deployment);
  return handler.retained ? forUnplacedEvent(runRequest, position, deployment) : RUN;
}

/** Compares the run with the last place of a handler, so that nothing runs twice, or after something newer. */
function byOrder({ place, hasBegun }: RunRequest, last: Revision | undefined): Verdict {
  if (last === undefined || isNewer(place!, last)) return RUN;
  if (isNewer(last, place!)) return OLDER;
  return hasBegun ? RUN : NEEDLESS;
}

function forCatchUp(
  runRequest: RunRequest,
  position: Position | undefined,
  deployment: DeploymentState,
): Verdict {
  const { value, openRevisions: underWay, hasEvents, wallMs } = deployment;
  if (!isSameRevision(value?.place, runRequest.place)) return NEEDLESS;
  const failed = runRequest.hasBegun ? undefined : failedAttempt(deployment);
  const ordered = byOrder({ ...runRequest, ...failed && { hasBegun: true } }, position?.place);
  if (ordered !== RUN) return ordered;
  if (failed !== undefined && !isRepeated(failed, deployment)) return NEEDLESS;
  if (underWay.length > 0 || hasEvents) return WAIT;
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
  return isSameRevision(failed?.place, value?.place) ? failed : undefined;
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
  runRequest: RunRequest,
  { retained }: EventHandler,
  position: Position | undefined,
  { record, value, openRevisions: underWay }: DeploymentState,
): Verdict {
  const place = runRequest.place!;
  const isCaughtUp = value !== undefined && isNewer(value.place, place) ||
    underWay.some((other) => isSameRevision(other, place));
  if (retained && isCaughtUp) return NEEDLESS;
  // An event that still waited at the end of the agent is owed, even if its start was recorded. Only a run that has
  // reached its own end, or a catch-up, has settled it.
  const hasRun = (run: RecordedRun) => run.way === "catch-up" || isOver(run) && causeOf(run) !== "ended";
  const isOwed = runRequest.isRestored &&
    !record.runs.some((run) => isSameRevision(run.place, place) && hasRun(run));
  if (isOwed && !retained) return RUN;
  return byOrder(isOwed ? { ...runRequest, hasBegun: true } : runRequest, position?.place);
}

/** Only the Lamport time can order the event of an older member, or a copy that one has passed on. */
function forUnplacedEvent(
  runRequest: RunRequest,
  position: Position | undefined,
  deployment: DeploymentState,
): Verdict {
  const { value, time, openRevisions: underWay } = deployment;
  // A time ahead of the cluster's clock is from before that clock was lost.
  const isLater = ({ lTime }: Position) => BigInt(lTime) > BigInt(runRequest.lTime) && BigInt(lTime) <= time;
  if (value && isLater(value) || position && isLater(position)) return OLDER;
  if (!isCopyOf(runRequest, value)) return RUN;
  if (underWay.some((other) => isSameRevision(other, value!.place))) return NEEDLESS;
  return byOrder({ ...runRequest, place: value!.place }, position?.place);
}

/** True if an event without a place is the one that has set the retained value. */
export function isCopyOf({ lTime, payload }: RunRequest, value: Entry | undefined): boolean {
  return value?.lTime === lTime && value.payload === payload;
}

/**
 * The mark that a handler gets when it starts; undefined for none. An event without a place gives it the mark of the
 * retained value, so that no catch-up takes the host back to that value.
 */
export function cursorFor(
  { place, lTime }: RunRequest,
  handler: EventHandler,
  { value }: DeploymentState,
): Position | undefined {
  if (place === undefined) return handler.retained ? value : undefined;
  return place.stamp === 0 ? undefined : { place, lTime };
}

export function catchUpWith({ name, payload, lTime, place, from }: Entry): RunRequest {
  return { trigger: "catch-up", name, payload, lTime, place, by: "", from };
}

/**
 * Whether the services of these handlers stay out of DNS: `held` until a deployment has ended, `failing` after it has failed.
 * Only a host that has never served stays out after a failure. Otherwise a power cut could empty DNS for good.
 * @param handlers the matching ones with `retained`.
 * @param isStarting true if the services have not been in DNS since the start of the agent.
 */
export function holdOf(
  handlers: readonly EventHandler[],
  deployment: DeploymentState,
  isStarting: boolean,
): "none" | "held" | "failing" {
  const { record, value, hasServed, hasEvents, openRevisions: underWay } = deployment;
  if (value === undefined || hasServed && !isStarting) return "none";
  if (failedRetainedRun(record) !== undefined && !hasServed) return "failing";
  const isDue = failedAttempt(deployment) === undefined &&
    handlers.some((handler) => runVerdict(catchUpWith(value), handler, deployment).action !== "skip");
  return isDue || hasEvents || underWay.length > 0 ? "held" : "none";
}
