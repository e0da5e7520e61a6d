/**
 * Provides the time window for coalescing events. Events are buffered while the window is open, and delivered when it
 * closes. See protocol.md D.13.
 */
import { assert } from "../../base/assert.ts";
import type { Clock } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";

export interface CoalesceOptions {
  /** Maximum time to buffer events, measured from the first event. @default {3000} */
  readonly coalescePeriodMs: number;
  /** Buffered events are delivered once no new event has arrived for this long. @default {1000} */
  readonly quiescentPeriodMs: number;
}

export const COALESCE_DEFAULTS: CoalesceOptions = Object.freeze({
  coalescePeriodMs: 3_000,
  quiescentPeriodMs: 1_000,
});

/**
 * Decides when to deliver buffered events:
 * ```
 * closed --onEvent--> open --(quiet for quiescentPeriodMs, or open for coalescePeriodMs)--> flush, closed
 * ```
 */
export class Coalescer {
  readonly #clock: Clock;
  readonly #options: CoalesceOptions;
  readonly #timer: Timer;
  #openedMs = 0;

  /** @param flush called when the window closes. It must deliver the buffered events and clear the buffer. */
  constructor(clock: Clock, options: CoalesceOptions, flush: () => void) {
    assert(
      options.coalescePeriodMs >= options.quiescentPeriodMs,
      "coalescePeriodMs must be at least quiescentPeriodMs",
    );
    this.#clock = clock;
    this.#options = options;
    this.#timer = new Timer(flush);
  }

  /** Opens or extends the window. Call this for each buffered event. */
  onEvent(): void {
    const nowMs = this.#clock.nowMs();
    if (!this.#timer.armed) this.#openedMs = nowMs;
    const leftMs = this.#openedMs + this.#options.coalescePeriodMs - nowMs;
    this.#clock.arm(this.#timer, Math.max(0, Math.min(leftMs, this.#options.quiescentPeriodMs)));
  }

  /** Closes the window immediately and delivers its events. */
  deliverNow(): void {
    if (!this.#timer.armed) return;
    this.#clock.disarm(this.#timer);
    this.#timer.onTimer();
  }
}
