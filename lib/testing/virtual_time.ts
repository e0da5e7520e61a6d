/** Advances virtual time while letting a test's asynchronous code run. */
import * as timers from "node:timers";
import type { SimClock } from "../sim/sim_clock.ts";

/** The real `setImmediate`, captured before a test can replace it with a fake. */
const { setImmediate } = timers;

/** Maximum number of characters to show when an error message quotes a condition function's source code. */
const CONDITION_CHARS_MAX = 100;

/**
 * Advances virtual time one step at a time, for example by delivering one packet. All pending promise callbacks run
 * between steps. This lets async code keep up with the simulation, and makes the execution order deterministic for a
 * given seed.
 */
export class VirtualTime {
  readonly #clock: SimClock;

  constructor(clock: SimClock) {
    this.#clock = clock;
  }

  /** Advances time by `durationMs` milliseconds. */
  async run(durationMs: number): Promise<void> {
    const endMs = this.#after(durationMs);
    await promisesRun();
    while (await this.#step(endMs)) { /* #step() does the work */ }
  }

  /**
   * Advances time until a promise settles or a function (which may be async) returns a truthy value.
   * @param failure the message for the timeout error. By default, it quotes the function's source code.
   * @returns the result of the promise or function.
   * @throws {Error} if this takes more than `limitMs` milliseconds.
   */
  async until<T>(
    goal: PromiseLike<T> | (() => T | PromiseLike<T>),
    limitMs: number,
    failure = failureOf(goal),
  ): Promise<T> {
    const endMs = this.#after(limitMs);
    const late = () => new Error(`${failure} after ${limitMs} ms of virtual time`);
    if (typeof goal !== "function") return await this.#settled(goal, endMs, late);
    for (let isOver = false;; isOver = !await this.#step(endMs)) {
      const result = await this.#settled(goal(), endMs, late);
      if (result) return result;
      if (isOver) throw late();
    }
  }

  async #settled<T>(value: T | PromiseLike<T>, endMs: number, late: () => Error): Promise<T> {
    let isPending = true;
    const end = () => {
      isPending = false;
    };
    const promise = Promise.resolve(value);
    promise.then(end, end);
    await promisesRun();
    for (let isOver = false; isPending; isOver = !await this.#step(endMs)) {
      if (isOver) throw late();
    }
    return await promise;
  }

  /**
   * Fires the next timer.
   * @returns false if no timer is due by `endMs`, in which case the clock advances to `endMs`.
   */
  async #step(endMs: number): Promise<boolean> {
    const clock = this.#clock;
    const { steps } = clock;
    const hasFired = clock.runUntil(() => clock.steps > steps, endMs - clock.nowMs());
    await promisesRun();
    return hasFired;
  }

  #after(durationMs: number): number {
    if (durationMs >= 0 && durationMs < Infinity) return this.#clock.nowMs() + durationMs;
    throw new RangeError(`A time must be a number of milliseconds, not ${durationMs}`);
  }
}

function failureOf(goal: unknown): string {
  if (typeof goal !== "function") return "The promise is not settled";
  const text = goal.toString().replace(/\s+/g, " ");
  const isLong = text.length > CONDITION_CHARS_MAX;
  return `The condition ${isLong ? `${text.slice(0, CONDITION_CHARS_MAX)}...` : text} is not true`;
}

/** Resolves once all pending promise callbacks have run. */
function promisesRun(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
