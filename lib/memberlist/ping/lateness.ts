/** Detects process pauses by checking whether a timer fired late. */
import type { Clock } from "../../base/ports.ts";
import type { Timer } from "../../base/timer_heap.ts";

/**
 * True if `timer` is firing more than `toleranceMs` late, which means that this process was paused or overloaded. Acks
 * may still be waiting in the socket buffer, so a missing ack does not prove that the peer failed.
 */
export function isLate(clock: Clock, timer: Timer, toleranceMs: number): boolean {
  return clock.nowMs() - timer.deadlineMs > toleranceMs;
}
