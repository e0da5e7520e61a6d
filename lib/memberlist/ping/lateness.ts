/** Detects that this process was paused: after a pause, its timers fire late. */
import type { Clock } from "../../base/ports.ts";
import type { Timer } from "../../base/timer_heap.ts";

/**
 * True if `timer`, which fires now, is more than `toleranceMs` late. Then this process was paused or overloaded, and
 * acks can still be unread in the socket. So a missing ack does not prove a failure.
 */
export function isLate(clock: Clock, timer: Timer, toleranceMs: number): boolean {
  return clock.nowMs() - timer.deadlineMs > toleranceMs;
}
