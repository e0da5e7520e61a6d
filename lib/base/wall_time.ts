/** Converts monotonic timestamps to wall-clock time, and wall-clock times to ages. */
import type { Clock } from "./ports.ts";

/**
 * Converts a time of the monotonic clock to milliseconds since the Unix epoch. Store the monotonic time of an event,
 * and call this function only when the time is read. With a stored date, the age of the event would be wrong after a
 * jump of the wall clock.
 */
export function wallMsAt(clock: Pick<Clock, "nowMs" | "wallMs">, monotonicMs: number): number {
  return Math.round(clock.wallMs() - clock.nowMs() + monotonicMs);
}

/** The whole milliseconds since a wall-clock time. 0 if the clock has jumped backwards. */
export function ageAt(wallMs: number, sinceWallMs: number): number {
  return Math.max(0, Math.round(wallMs - sinceWallMs));
}
