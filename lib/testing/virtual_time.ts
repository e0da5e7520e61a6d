/** Lets virtual time pass, and the asynchronous code of a test with it. */
import * as timers from "node:timers";
import type { SimClock } from "../sim/sim_clock.ts";

/** The function of the runtime. A test can replace the one in the module by a fake. */
const { setImmediate } = timers;

/** The maximum length of a condition in an error. */
const CONDITION_CHARS_MAX = 100;

/**
 * Runs a simulation and asynchronous code in turn. After each timer of the simulation, which can deliver one packet,
 * the runtime runs all code that waits for a promise. So this code reacts at the same virtual time as in a process of
 * its own, and its order depends only on the seed.
 */
export class VirtualTime {
  readonly #clock: SimClock;

  constructor(clock: SimClock) {
    this.#clock = clock;
  }

  /** Lets `durationMs` milliseconds pass. */
  async run(durationMs: number): Promise<void> {
    const endMs = this.#after(durationMs);
    await promisesRun();
    while (await this.#step(endMs)) { /* #step() does the work */ }
  }

  /**
   * Lets time pass until a promise is settled, or until a function returns something true, itself or by a promise.
   * @param failure what was not reached, for the error. @default {the text of the function}
   * @returns the result of the promise or of the function.
   * @throws {Error} when `limitMs` milliseconds have passed.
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

  /** Fires the next timer. @returns false if there is none until `endMs`. The time is then `endMs`. */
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

/** Resolves when no code can go on without a further event. */
function promisesRun(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
