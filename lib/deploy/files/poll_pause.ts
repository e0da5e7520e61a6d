/** Decides when the leader asks the targets of a transfer again. Each poll costs both sides a connection. */

const PAUSE_MS_MIN = 20;
/** The limit as long as nothing tells when the end comes. */
const BLIND_MS_MAX = 250;
/** The progress that users see is no older than this. */
const PAUSE_MS_MAX = 1_000;

/**
 * The pause is long while the end is far, and short near it, so that the roll-out goes on without delay.
 * @param share how much of the set the slowest host has, from 0 to 0.99.
 */
export function pollPauseMs(elapsedMs: number, share: number): number {
  // A transfer gains speed, most of all at its start. So the pause is only half of the time so far, or of the rest.
  const pauseMs = share > 0
    ? Math.min(PAUSE_MS_MAX, elapsedMs / 2, elapsedMs * (1 - share) / share / 2)
    : Math.min(BLIND_MS_MAX, elapsedMs / 10);
  return Math.max(PAUSE_MS_MIN, pauseMs);
}
