/**
 * Decides how often a rollout polls hosts for their download progress. Frequent polling is expensive, because each poll
 * opens a new connection.
 */

/** The short pause is a tenth of the time without progress, within these limits. */
const SHORT_MS_MIN = 20;
const SHORT_MS_MAX = 250;
/** The progress that users see is no older than this. */
const LONG_MS_MAX = 1_000;

/** The pause is long while the end is far, and short near it, so that the roll-out goes on without delay. */
export class PollPause {
  #share = 0;
  #changedAtMs = 0;

  /**
   * @param elapsedMs the time since the transfer has begun.
   * @param share how much of the set the slowest host has, from 0 to 1. At 0, nothing tells when the end comes.
   */
  nextMs(elapsedMs: number, share: number): number {
    if (share !== this.#share) this.#changedAtMs = elapsedMs;
    this.#share = share;
    const shortMs = Math.min(SHORT_MS_MAX, Math.max(SHORT_MS_MIN, (elapsedMs - this.#changedAtMs) / 10));
    const remainingMs = share > 0 ? elapsedMs * (1 - share) / share : 0;
    // A transfer gains speed, most of all at its start. So the pause is only half of either time.
    return Math.max(shortMs, Math.min(LONG_MS_MAX, elapsedMs / 2, remainingMs / 2));
  }
}
