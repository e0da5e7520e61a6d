/**
 * Throttles a task so that it runs for only a given fraction (`share`) of the time.
 *
 * For example, a share of 0.1 allows 10 ms of work every 100 ms. In general, the task may do `t` ms of work every
 * `t / share` ms. To allow short bursts, it may do an extra `burstMs` of work before it has to wait.
 *
 * Time spent suspended or waiting for a CPU does not count as work.
 */
import type { Clock } from "./ports.ts";

/** What is needed to measure work. */
export type WorkClock = Pick<Clock, "nowMs" | "cpuMs">;

/** Windows counts CPU time in steps of 15.6 ms, so shorter work can seem to take none. */
const CPU_STEP_MS = 16;

export class TimeShare {
  readonly #clock: WorkClock;
  readonly #share: number;
  readonly #unpaidMsMax: number;
  /** When the work done so far will be paid off. New work may start up to `#unpaidMsMax` ms before this time. */
  #paidAtMs = -Infinity;

  /**
   * @param share the maximum part of the time that work can take, between 0 and 1.
   * @param burstMs the time that work can take without a pause. The last piece of work can exceed this time.
   */
  constructor(clock: WorkClock, share: number, burstMs: number) {
    this.#clock = clock;
    this.#share = share;
    this.#unpaidMsMax = burstMs / share;
  }

  /** Milliseconds until new work can start; 0 if it can start now. */
  get waitMs(): number {
    return Math.max(0, this.#paidAtMs - this.#clock.nowMs() - this.#unpaidMsMax);
  }

  /**
   * Calls `work` and counts its duration, even if `work` throws.
   * @param work receives a function that returns the milliseconds spent so far.
   */
  spend<T>(work: (elapsedMs: () => number) => T): T {
    const beganMs = this.#clock.nowMs();
    const beganCpuMs = this.#clock.cpuMs?.();
    const elapsedMs = () => this.#withoutStalls(this.#clock.nowMs() - beganMs, beganCpuMs);
    try {
      return work(elapsedMs);
    } finally {
      this.#paidAtMs = Math.max(this.#paidAtMs, beganMs) + elapsedMs() / this.#share;
    }
  }

  /** The CPU time includes that of other threads, so it is only an upper bound. */
  #withoutStalls(passedMs: number, beganCpuMs: number | undefined): number {
    if (beganCpuMs === undefined || passedMs <= CPU_STEP_MS) return passedMs;
    return Math.min(passedMs, this.#clock.cpuMs!() - beganCpuMs + CPU_STEP_MS);
  }
}
