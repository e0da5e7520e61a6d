/** Converts monotonic timestamps to wall-clock time. */
import type { Clock } from "./ports.ts";

/**
 * Converts a time of the monotonic clock to milliseconds since the Unix epoch. Store the monotonic time of an event,
 * and call this function only when the time is read. With a stored date, the age of the event would be wrong after a
 * jump of the wall clock.
 */
export function wallMsAt(clock: Pick<Clock, "nowMs" | "wallMs">, monotonicMs: number): number {
  return Math.round(clock.wallMs() - clock.nowMs() + monotonicMs);
}
