/**
 * Tracks unfinished tests that this agent is running for other agents. This information goes into reports, so the
 * requester knows whether to wait for more results.
 */
import type { Clock } from "../../base/ports.ts";

/**
 * How long to track unfinished work. No diagnosis takes longer than this. The agent accepts at most ten requests per
 * second, so this time limit also keeps `#entries` small.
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
