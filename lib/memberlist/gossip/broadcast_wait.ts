/** Lets a caller wait, with a timeout, until a broadcast has been gossiped the required number of times. */
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";

export class BroadcastWaits {
  readonly #clock: Clock;
  /** One timer for each broadcast that a caller is waiting on. */
  readonly #timers = new Set<Timer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** True while any caller is waiting. */
  get isActive(): boolean {
    return this.#timers.size > 0;
  }

  /**
   * Starts waiting for a broadcast to finish.
   * @param timeoutText the error message to use if the wait times out.
   * @param done called once, with an error if the wait failed. The call is deferred so that `done` can safely send
   *   messages. A synchronous call could happen in the middle of building another packet.
   * @returns a function that ends the wait.
   */
  begin(timeoutMs: number, timeoutText: string, done: (error?: Error) => void): (error?: Error) => void {
    let result: Error | undefined = new Error(timeoutText);
    const timer: Timer = new Timer(() => {
      this.#timers.delete(timer);
      done(result);
    });
    this.#timers.add(timer);
    this.#clock.arm(timer, timeoutMs);
    return (error) => {
      if (!timer.armed) return;
      result = error;
      this.#clock.arm(timer, 0);
    };
  }

  /** Cancels all pending waits without calling their callbacks. */
  stop(): void {
    for (const timer of this.#timers) this.#clock.disarm(timer);
    this.#timers.clear();
  }
}
