/** Waits, with a timeout, until a broadcast has reached its transmit limit. */
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";

export class BroadcastWaits {
  readonly #clock: Clock;
  /** One timer for each call of a leave or an update that waits. */
  readonly #timers = new Set<Timer>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * @param done called once, with the error that ended the wait, or with `timeoutText` after the timeout. It is called from
   *   a timer, because it may send a message, and a broadcast can finish while a packet is being filled.
   * @returns the function that ends the wait.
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

  /** Ends all waits. Their callbacks are not called. */
  stop(): void {
    for (const timer of this.#timers) this.#clock.disarm(timer);
    this.#timers.clear();
  }
}
