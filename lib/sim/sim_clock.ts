/** The simulator's virtual clock, which jumps straight from one timer deadline to the next. */
import { assert } from "../base/assert.ts";
import type { Clock } from "../base/ports.ts";
import { ArmingOrder, type Timer, TimerHeap } from "../base/timer_heap.ts";

/** The date and time at the start of a simulation: 2026-01-01T00:00:00Z. */
export const SIM_EPOCH_MS = 1_767_225_600_000;

/**
 * The clock of a simulation. Time stands still until one of the `run` methods is called. It then jumps from deadline to
 * deadline and fires the timers in the order of their deadlines. Timers with equal deadlines fire in the order in which
 * they were armed.
 */
export class SimClock implements Clock {
  // Contains the earliest timer of each process, and the timers of the simulation itself.
  readonly #heap: TimerHeap;
  // Holds one timer per datagram in flight. Keeping these in a separate heap is faster than using one large heap.
  readonly #flights: TimerHeap;
  #nowMs = 0;
  #steps = 0;

  constructor() {
    const order = new ArmingOrder();
    this.#heap = new TimerHeap(order);
    this.#flights = new TimerHeap(order);
  }

  nowMs(): number {
    return this.#nowMs;
  }

  wallMs(): number {
    return SIM_EPOCH_MS + this.#nowMs;
  }

  /** Starts `timer`. @throws {AssertionError} for a negative delay or NaN. */
  arm(timer: Timer, delayMs: number): void {
    assert(delayMs >= 0, "a delay is not negative");
    this.#heap.set(timer, this.#nowMs + delayMs);
  }

  disarm(timer: Timer): void {
    this.#heap.delete(timer);
  }

  /** Makes `timer` fire at a point in virtual time. If that point has passed, the timer fires as soon as possible. */
  armAt(timer: Timer, deadlineMs: number): void {
    this.#heap.set(timer, Math.max(deadlineMs, this.#nowMs));
  }

  /** Starts the timer that delivers a datagram at `arrivalMs`. Never pass this timer to {@linkcode disarm}. */
  armFlightAt(timer: Timer, arrivalMs: number): void {
    this.#flights.set(timer, Math.max(arrivalMs, this.#nowMs));
  }

  /** Number of timers that have fired since the start. */
  get steps(): number {
    return this.#steps;
  }

  get armedCount(): number {
    return this.#heap.size + this.#flights.size;
  }

  /** Jumps to the earliest deadline and fires one timer. @returns false when no timer is armed. */
  step(): boolean {
    return this.#stepUntil(Infinity);
  }

  /** Fires all timers with a deadline of at most `untilMs`, and then sets the virtual time to `untilMs`. */
  run(untilMs: number): void {
    while (this.#stepUntil(untilMs)) { /* #stepUntil() fires the timers */ }
    if (untilMs > this.#nowMs) this.#nowMs = untilMs;
  }

  /** Advances virtual time by `durationMs`, firing all timers that come due. */
  runFor(durationMs: number): void {
    this.run(this.#nowMs + durationMs);
  }

  /**
   * Advances virtual time by up to `limitMs`, stopping early once `predicate` returns true.
   *
   * @param checkEveryMs interval between two calls of `predicate`. With 0, `predicate` is called after every timer,
   *   so the clock stops at the exact moment.
   * @returns true if `predicate` returned true.
   */
  runUntil(predicate: () => boolean, limitMs: number, checkEveryMs = 0): boolean {
    const endMs = this.#nowMs + limitMs;
    if (predicate()) return true;
    if (checkEveryMs > 0) return this.#runUntilCoarsely(predicate, endMs, checkEveryMs);
    while (this.#stepUntil(endMs)) {
      if (predicate()) return true;
    }
    this.#nowMs = Math.max(this.#nowMs, endMs);
    return predicate();
  }

  #runUntilCoarsely(predicate: () => boolean, endMs: number, checkEveryMs: number): boolean {
    while (this.#nowMs < endMs) {
      this.run(Math.min(endMs, this.#nowMs + checkEveryMs));
      if (predicate()) return true;
    }
    return false;
  }

  #stepUntil(limitMs: number): boolean {
    const timer = this.#earlierHeap().popDue(limitMs);
    if (timer === undefined) return false;
    if (timer.deadlineMs > this.#nowMs) this.#nowMs = timer.deadlineMs;
    this.#steps++;
    timer.onTimer();
    return true;
  }

  #earlierHeap(): TimerHeap {
    const earliestMs = this.#heap.earliestMs;
    const arrivalMs = this.#flights.earliestMs;
    if (arrivalMs !== earliestMs) return arrivalMs < earliestMs ? this.#flights : this.#heap;
    if (arrivalMs === Infinity) return this.#heap;
    return this.#flights.peek()!.sequence < this.#heap.peek()!.sequence ? this.#flights : this.#heap;
  }
}
