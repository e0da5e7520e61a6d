/**
 * Slows the protocol down while this process is short of CPU time. Overload would otherwise snowball: late acks trigger
 * indirect probes and suspicions, which trigger gossip and refutations, all of which use more CPU. The health score
 * (awareness.ts) reacts only once that has started, so this module measures the cause directly: how late timers fire.
 *
 * The lag is the second-longest recent timer delay. Using the longest would let a single pause slow everything down. An
 * average would be too low, because most timers fire on time even on an overloaded host.
 */
import type { Clock } from "../../base/ports.ts";
import type { Timer } from "../../base/timer_heap.ts";

/** Timer delays up to this value are ignored. Even without load, Windows fires timers up to 16 ms late. */
const TOLERATED_MS = 25;
const LAG_MS_MAX = 1_000;
/**
 * Timeouts are extended by this multiple of the measured timer delay. An indirect probe takes four hops, and the
 * receiving process at each hop may be running as late as this one.
 */
const SLACK_PER_LAG = 4;
/**
 * On an overloaded host, replies are delayed about this many times longer than timers. A timer waits for one CPU time
 * slice, whereas a busy peer needs several to reply. With 100 agents on two cores, acks were often a second late while
 * timers were less than 75 ms late.
 */
const SLICES_PER_REPLY = 6;
/** Recorded delays decay with this half-life, so the protocol is back to full speed within 16 s after an overload. */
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

  /** How much to lengthen this member's timer intervals because of overload. Zero on a healthy host. */
  get slackMs(): number {
    return this.#isEnabled ? SLACK_PER_LAG * Math.max(0, this.#secondMs - TOLERATED_MS) : 0;
  }

  /** How much longer to wait for other members to respond because of overload. Zero on a healthy host. */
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
