/** Detects process pauses by checking whether a timer fired late. */
import type { Clock } from "../../base/ports.ts";
import type { Timer } from "../../base/timer_heap.ts";

/**
 * True if `timer` fired more than `toleranceMs` late, which means that this process was paused or overloaded. In that
 * case, don't treat a ping timeout as a failure: the ack may be waiting unread in the socket buffer.
 */
export function isLate(clock: Clock, timer: Timer, toleranceMs: number): boolean {
  return clock.nowMs() - timer.deadlineMs > toleranceMs;
}
