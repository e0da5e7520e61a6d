/**
 * Throttles requests for long lists, such as a report on all members. The lists are built one at a time, with pauses in
 * between, so that a flood of requests cannot starve gossip.
 */
import { PacedWork } from "../base/paced_work.ts";
import type { Clock } from "../base/ports.ts";

/** The minimum pause between two lists. */
const PAUSE_MS_MIN = 5;
/** The pause after a list, as a multiple of the time it took to build. */
const PAUSE_FACTOR = 4;
/**
 * The maximum number of waiting callers. It is higher than the maximum number of HTTP and RPC clients together, because
 * clients that have disconnected also count.
 */
const WAITING_MAX = 2048;

export class ListPacer {
  readonly #work: PacedWork;

  constructor(clock: Pick<Clock, "nowMs" | "arm">) {
    const pauseMs = (workedMs: number) => Math.max(PAUSE_MS_MIN, PAUSE_FACTOR * workedMs);
    this.#work = new PacedWork(clock, pauseMs, WAITING_MAX);
  }

  /**
   * Waits until the lists of earlier callers are complete, and then calls `create`.
   * @returns the result of `create`. Rejects if too many other callers wait.
   */
  run<T>(create: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      const refuse = () => reject(new Error("The agent has too many requests. Try again later."));
      this.#work.run(() => resolve(Promise.try(create)), refuse);
    });
  }
}
