/**
 * Keeps two totals for a host during a rollout: the time that its health checks were known to be passing (`seenMs`),
 * and the rest of the time spent watching it (`hiddenMs`).
 */
import type { Clock } from "../../base/ports.ts";
import type { Observation } from "./evidence.ts";

/** After a longer gap between two samples, the leader has paused or waited, and has seen nothing. */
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
   * Adds the time since the last sample.
   * @param subject what is observed. If it changes, the earlier time says nothing about it, and the count begins anew.
   * @returns true if the host is well now, but the time since the last sample does not count as seen.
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
