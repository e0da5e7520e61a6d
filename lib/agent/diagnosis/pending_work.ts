/**
 * Tracks tests that other agents requested and that are still running. Reports include this information, so the
 * requesting agent knows whether to wait for more results.
 */
import type { Clock } from "../../base/ports.ts";

/**
 * Unfinished work is forgotten after this long, because no diagnosis waits any longer. An agent answers at most ten
 * requests per second, so the expiry also keeps the list short.
 */
const MEMORY_MS = 10_000;

export class PendingWork {
  readonly #clock: Clock;
  /** Unfinished work, oldest first. Timestamps use the monotonic clock. */
  #entries: { readonly beganMs: number }[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The age of the oldest unfinished work, in milliseconds; undefined if there is none. */
  get oldestMs(): number | undefined {
    const [oldest] = this.#recent();
    return oldest && Math.ceil(this.#clock.nowMs() - oldest.beganMs);
  }

  add(work: readonly (Promise<unknown> | undefined)[]): void {
    const entry = { beganMs: this.#clock.nowMs() };
    this.#entries = [...this.#recent(), entry];
    void Promise.allSettled(work).then(() => this.#entries = this.#entries.filter((each) => each !== entry));
  }

  #recent(): { readonly beganMs: number }[] {
    return this.#entries.filter(({ beganMs }) => this.#clock.nowMs() - beganMs <= MEMORY_MS);
  }
}
