/**
 * Slows the protocol down while this process is short of CPU time. Overload would otherwise snowball, because late acks
 * trigger extra probes, suspicions and gossip, all of which use more CPU.
 *
 * This module detects overload early by measuring how late timers fire. The health score (awareness.ts) reacts too late
 * to prevent the extra traffic.
 *
 * Lag is defined as the second-longest recent timer delay, so a single pause is ignored. An average would underestimate
 * the lag, because most timers fire on time even on an overloaded host.
 */
import type { Clock } from "../../base/ports.ts";
import type { Timer } from "../../base/timer_heap.ts";

/** Timer delays up to this value are ignored. Even without load, Windows fires timers up to 16 ms late. */
const TOLERATED_MS = 25;
const LAG_MS_MAX = 1_000;
/**
 * The multiplier that converts the measured timer delay into extra time for timeouts. It is 4 because an indirect probe
 * takes four hops, and each hop may add the same delay.
 */
const SLACK_PER_LAG = 4;
/**
 * The estimated ratio of reply delay to timer delay on an overloaded host. A timer needs only one CPU time slice to
 * fire, but a busy peer needs several slices to reply. In a test with 100 agents on two cores, timers were less than 75
 * ms late, but acks were often a second late.
 */
const SLICES_PER_REPLY = 6;
/** The half-life of recorded timer delays. The protocol returns to full speed within 16 s after an overload ends. */
const HALF_LIFE_MS = 3_000;

export class Lag {
  readonly #clock: Clock;
  readonly #isEnabled: boolean;
  /** The two longest recent timer delays. Both decay over time, and were last updated at `#sampledMs`. */
  #longestMs = 0;
  #secondMs = 0;
  #sampledMs = -Infinity;

  /** @param isEnabled if false, the protocol never slows down. Used for comparisons with plain SWIM. */
  constructor(clock: Clock, isEnabled: boolean) {
    this.#clock = clock;
    this.#isEnabled = isEnabled;
  }

  /** The extra time to add to timer intervals while this host is overloaded. Zero on a healthy host. */
  get slackMs(): number {
    return this.#isEnabled ? SLACK_PER_LAG * Math.max(0, this.#secondMs - TOLERATED_MS) : 0;
  }

  /** The extra time to wait for replies while this host is overloaded. Zero on a healthy host. */
  get replySlackMs(): number {
    return Math.min(SLICES_PER_REPLY * this.slackMs, SLACK_PER_LAG * LAG_MS_MAX);
  }

  /** Records how late a periodic timer fired. Call this before rearming the timer. */
  onTimer({ deadlineMs }: Timer): void {
    // One pause can delay several timers. Count it only once, by skipping timers that were due before the last sample.
    if (deadlineMs <= this.#sampledMs) return;
    const nowMs = this.#clock.nowMs();
    const fading = 0.5 ** ((nowMs - this.#sampledMs) / HALF_LIFE_MS);
    const lateMs = Math.min(nowMs - deadlineMs, LAG_MS_MAX);
    this.#sampledMs = nowMs;
    this.#secondMs = Math.max(fading * this.#secondMs, Math.min(lateMs, fading * this.#longestMs));
    this.#longestMs = Math.max(fading * this.#longestMs, lateMs);
  }
}
