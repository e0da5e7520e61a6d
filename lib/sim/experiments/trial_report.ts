/** Defines the results of a simulation. The same scenario always produces the same results. */
import { reachedMs } from "./arrivals.ts";
import type { FalsePositives } from "./false_positives.ts";
import type { QueueDepth, QueueName, Traffic } from "./load.ts";
import type { Scenario } from "./scenario.ts";

/**
 * The milliseconds an event took to reach 50 %, 99 %, 99.99 % and all of the members. Null if it never reached that
 * many.
 */
export interface Spread {
  readonly p50: number | null;
  readonly p99: number | null;
  readonly p9999: number | null;
  readonly all: number | null;
}

/** How an event spread to the members. */
export interface Reach extends Spread {
  /** When the event happened, in milliseconds since the start of the measurement. */
  readonly atMs: number;
  /** Number of members that were observed. The event reached `reached` of them. */
  readonly members: number;
  readonly reached: number;
  /**
   * Pairs of `[milliseconds since the event, number of members reached]`, ascending; at most {@linkcode CURVE_POINTS}
   * pairs.
   */
  readonly curve: readonly (readonly [number, number])[];
}

/** How a user event spread from the member `origin`. */
export interface EventReach extends Reach {
  readonly origin: string;
}

/** How many members detected that `member` was killed, and how long this took. */
export interface DeathReach extends Reach {
  readonly member: string;
  /** Time until the first member detected the death; null if no member detected it. */
  readonly first: number | null;
}

/** How long members took to join the cluster. */
export interface JoinReport {
  /**
   * Whose joins were timed. "all": all members of a small cluster. "one": one new member of a large cluster that
   * already existed.
   */
  readonly who: "all" | "one";
  /** Time until all members had all others in their lists. Null if the join was not complete in time. */
  readonly ms: number | null;
  /**
   * Time until the joining member had all others in its list. Null if `who` is "all", or if the join was not complete
   * in time.
   */
  readonly learntMs: number | null;
}

export interface TrialReport {
  readonly scenario: Scenario;
  readonly join: JoinReport;
  readonly events: readonly EventReach[];
  readonly deaths: readonly DeathReach[];
  readonly falsePositives: FalsePositives;
  /**
   * When members were wrongly declared failed, in milliseconds since the start of the measurement. The list has only
   * the first 1000 times.
   */
  readonly falsePositivesMs: readonly number[];
  readonly restarts: number;
  readonly traffic: Traffic;
  readonly queues: Readonly<Record<QueueName, QueueDepth>>;
  /**
   * The member lists at the end of the simulation. `members` is the number of running members that are not slow.
   * `agree` is the number of these members that list the correct number of alive members.
   */
  readonly agreement: { readonly members: number; readonly agree: number };
}

/** Maximum number of points of a curve. More would not make the line smoother. */
const CURVE_POINTS = 200;

/**
 * Summarizes how an event spread.
 * @param members number of members that the event could reach.
 * @param timesMs the time at which the event reached each member, ascending.
 */
export function describeReach(atMs: number, members: number, timesMs: readonly number[]): Reach {
  const after = (ratio: number) => members === 0 ? null : round(reachedMs(timesMs, members, ratio));
  return {
    atMs: round(atMs)!,
    members,
    reached: timesMs.length,
    p50: after(0.5),
    p99: after(0.99),
    p9999: after(0.9999),
    all: after(1),
    curve: curveOf(timesMs),
  };
}

/** Rounds to microseconds. Returns null for undefined. */
export function round(ms: number | undefined): number | null {
  return ms === undefined ? null : Math.round(ms * 1_000) / 1_000;
}

function curveOf(timesMs: readonly number[]): (readonly [number, number])[] {
  const step = Math.max(1, timesMs.length / CURVE_POINTS);
  const points: (readonly [number, number])[] = [];
  for (let rank = step; rank < timesMs.length + step / 2; rank += step) {
    const index = Math.min(timesMs.length, Math.round(rank));
    points.push([round(timesMs[index - 1]!)!, index]);
  }
  return points;
}
