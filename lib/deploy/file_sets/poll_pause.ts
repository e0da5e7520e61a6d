/**
 * Decides how often a rollout polls hosts for their download progress. Frequent polling is expensive, because each poll
 * opens a new connection.
 */

/** The minimum delay is a tenth of the time since the last progress, clamped to this range. */
const SHORT_MS_MIN = 20;
const SHORT_MS_MAX = 250;
/** The progress that users see is no older than this. */
const LONG_MS_MAX = 1_000;

/** Polls more often as the transfer nears completion, so that the rollout can continue promptly. */
export class PollPause {
  #share = 0;
  #changedAtMs = 0;

  /**
   * @param elapsedMs the time since the transfer started.
   * @param share how much of the set the slowest host has, from 0 to 1. At 0, the remaining time cannot be estimated.
   */
  nextMs(elapsedMs: number, share: number): number {
    if (share !== this.#share) this.#changedAtMs = elapsedMs;
    this.#share = share;
    const shortMs = Math.min(SHORT_MS_MAX, Math.max(SHORT_MS_MIN, (elapsedMs - this.#changedAtMs) / 10));
    const remainingMs = share > 0 ? elapsedMs * (1 - share) / share : 0;
    // Transfers speed up, especially early on, so wait at most half the elapsed or estimated remaining time.
    return Math.max(shortMs, Math.min(LONG_MS_MAX, elapsedMs / 2, remainingMs / 2));
  }
}
