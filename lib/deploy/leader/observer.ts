/**
 * Keeps two totals for a host during a rollout: the time that its health checks were known to be passing (`seenMs`),
 * and the rest of the time spent watching it (`hiddenMs`).
 */
import type { Clock } from "../../base/ports.ts";
import type { Observation } from "../fleet/evidence.ts";

/** A longer gap between two samples means that the leader was paused or waiting, and did not observe the host. */
const GAP_MS = 1_000;

export class Observer implements Observation {
  seenMs = 0;
  hiddenMs = 0;
  readonly #clock: Clock;
  #last: { readonly atMs: number; readonly isWell: boolean; readonly subject: unknown } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Adds the time since the last sample to one of the totals.
   * @param subject identifies what is being observed. If it changes, earlier samples no longer apply, and `seenMs` is
   *   reset.
   * @returns true if the host is healthy now, but the time since the last sample does not count as seen.
   */
  sample(isWell: boolean, subject: unknown): boolean {
    const atMs = this.#clock.nowMs();
    const last = this.#last ?? { atMs, isWell: false, subject };
    const isSeen = isWell && last.isWell && subject === last.subject && atMs - last.atMs < GAP_MS;
    this.#last = { atMs, isWell, subject };
    if (isSeen) this.seenMs += atMs - last.atMs;
    else this.hiddenMs += atMs - last.atMs;
    if (subject !== last.subject) this.seenMs = 0;
    return isWell && !isSeen;
  }
}
