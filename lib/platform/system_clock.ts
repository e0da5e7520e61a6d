/**
 * Implements the real clock and its timers. All timers share a single runtime timeout, which is set for the earliest
 * deadline.
 */
import type { Clock } from "../base/ports.ts";
import { type Timer, TimerHeap } from "../base/timer_heap.ts";
import { type Alarm, microtaskAlarm, timeoutAlarm } from "./alarms.ts";
import type { FaultHook } from "./faults.ts";

/** The longest delay that an alarm accepts. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

/**
 * How long before the earliest timer's deadline the pending alarm may fire. Within this tolerance, changing the timers
 * does not reset the alarm, which saves CPU time.
 */
const WAKE_TOLERANCE_MS = 10;

/** How late a timer must be to count as a stall, meaning that the process was paused or got no CPU time. */
const STALL_MS_MIN = 500;

/**
 * Once timer callbacks have run for this long, the next timers wait for a 1 ms alarm, even if they are already due.
 * During back-to-back zero-delay alarms, Deno 2.9 polls its sockets only once every 61 event loop iterations, so work
 * done in 4 ms slices would delay acks by a quarter of a second.
 */
const BUSY_MS_MIN = 1;

/** After a pause of this length, more work is unlikely to follow in the same turn of the event loop. */
const QUIET_MS = 5;

/**
 * The real clock, with `performance.now` and one alarm at a time, the *wake-up*.
 *
 * The wake-up comes when the earliest timer is due, or up to {@linkcode WAKE_TOLERANCE_MS} earlier. It fires all timers
 * that are due, in the order of their deadlines. Then the next wake-up is set. If a callback throws, the error is
 * reported and the other timers still fire.
 *
 * A timer without delay fires at the end of the current turn of the event loop, and does not change the wake-up. This
 * saves 5 % of the CPU time of an agent that receives 20 events per second. For an exception, see
 * {@linkcode BUSY_MS_MIN}, and for another, {@linkcode SystemClock.closesBatchesEarly}.
 */
export class SystemClock implements Clock {
  readonly #heap = new TimerHeap();
  readonly #faults: FaultHook;
  readonly #alarm: Alarm;
  readonly #onWake = () => {
    this.#wakeAtMs = Infinity;
    this.#fireDue();
  };
  readonly #onLoopTurnEnd = () => {
    this.#cancelLoopTurnEnd = undefined;
    this.#fireDue();
  };
  #cancelWake: (() => void) | undefined = undefined;
  /** Cancels the alarm that fires the timers without delay. */
  #cancelLoopTurnEnd: (() => void) | undefined = undefined;
  /** The time of the next wake-up; Infinity when no wake-up is set. */
  #wakeAtMs = Infinity;
  #firing = false;
  /** When timers without delay were last due. */
  #turnEndMs = -Infinity;
  /**
   * If true, a `batch` timer that is armed after a pause fires in a microtask, which saves a turn of the event loop. This
   * suits only a process that is driven by its sockets: a loop that awaits such timers would never let them be read.
   */
  closesBatchesEarly = false;
  /**
   * Called when the earliest timer is late by {@linkcode STALL_MS_MIN} or more, before the late timers fire.
   * `stalledMs` is the delay of the earliest timer.
   */
  onStall: ((stalledMs: number) => void) | undefined = undefined;

  constructor(faults: FaultHook, alarm: Alarm = timeoutAlarm) {
    this.#faults = faults;
    this.#alarm = alarm;
  }

  nowMs(): number {
    return performance.now();
  }

  wallMs(): number {
    return Date.now();
  }

  cpuMs(): number {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  }

  arm(timer: Timer, delayMs: number): void {
    this.#heap.set(timer, performance.now() + delayMs);
    this.#moveWake();
  }

  disarm(timer: Timer): void {
    if (!timer.armed) return;
    this.#heap.delete(timer);
    this.#moveWake();
  }

  #moveWake(delayMsMin = 0): void {
    if (this.#firing) return;
    const top = this.#heap.peek();
    if (top === undefined) return this.#clearWakes();
    const gain = top.deadlineMs - this.#wakeAtMs;
    if (gain >= 0 && gain <= WAKE_TOLERANCE_MS) return;
    // An alarm takes whole milliseconds. Round up, so that it does not end before the timer is due.
    const nowMs = performance.now();
    const delayMs = Math.max(delayMsMin, Math.ceil(top.deadlineMs - nowMs));
    if (delayMs === 0) {
      const isEarly = this.closesBatchesEarly && top.purpose === "batch" &&
        nowMs - this.#turnEndMs >= QUIET_MS;
      this.#cancelLoopTurnEnd ??= (isEarly ? microtaskAlarm : this.#alarm)(this.#onLoopTurnEnd, 0);
      this.#turnEndMs = nowMs;
      return;
    }
    this.#cancelWake?.();
    this.#wakeAtMs = top.deadlineMs;
    this.#cancelWake = this.#alarm(this.#onWake, Math.min(TIMEOUT_MS_MAX, delayMs));
  }

  #clearWakes(): void {
    this.#cancelWake?.();
    this.#wakeAtMs = Infinity;
    this.#cancelLoopTurnEnd?.();
    this.#cancelLoopTurnEnd = undefined;
  }

  #fireDue(): void {
    // Read the time only once, so that a timer that rearms itself with zero delay does not fire again in this loop.
    const nowMs = performance.now();
    const lateMs = nowMs - (this.#heap.peek()?.deadlineMs ?? nowMs);
    this.#firing = true;
    if (lateMs >= STALL_MS_MIN) this.onStall?.(lateMs);
    for (let timer = this.#heap.popDue(nowMs); timer !== undefined; timer = this.#heap.popDue(nowMs)) {
      try {
        timer.onTimer();
      } catch (error) {
        this.#faults.report(error);
      }
    }
    this.#firing = false;
    this.#moveWake(performance.now() - nowMs >= BUSY_MS_MIN ? 1 : 0);
  }
}
