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

/** Lag up to this value is ignored. Even without load, Windows fires timers up to 16 ms late. */
const TOLERATED_MS = 25;
const LAG_MS_MAX = 1_000;
/** An indirect probe involves four process wake-ups, and each may be delayed by as much as the local lag. */
const SLACK_PER_LAG = 4;
/**
 * A timer is delayed by one scheduler time slice, but a backlogged peer needs several slices to reply. With 100 agents
 * on two cores, acks were often a second late even though the prober's own lag was below 75 ms.
 */
const SLICES_PER_REPLY = 6;
/** Recorded delays decay with this half-life, so the protocol is back to full speed within 16 s after an overload. */
const HALF_LIFE_MS = 3_000;

export class Lag {
  readonly #clock: Clock;
  readonly #isEnabled: boolean;
  /** The two longest delays, with decay applied up to the latest sample. */
  #longestMs = 0;
  #secondMs = 0;
  #sampledMs = -Infinity;

  /** @param isEnabled false keeps the protocol at full speed, for comparisons with plain SWIM. */
  constructor(clock: Clock, isEnabled: boolean) {
    this.#clock = clock;
    this.#isEnabled = isEnabled;
  }

  /** The time to add to this member's own intervals. 0 on a healthy host. */
  get slackMs(): number {
    return this.#isEnabled ? SLACK_PER_LAG * Math.max(0, this.#secondMs - TOLERATED_MS) : 0;
  }

  /** How much longer to wait for a reply or a refutation. 0 on a healthy host. */
  get replySlackMs(): number {
    return Math.min(SLICES_PER_REPLY * this.slackMs, SLACK_PER_LAG * LAG_MS_MAX);
  }

  /** Call this when a periodic timer fires, before it is armed again. */
  onTimer({ deadlineMs }: Timer): void {
    // This timer was already overdue at the previous sample, so its delay has been counted.
    if (deadlineMs <= this.#sampledMs) return;
    const nowMs = this.#clock.nowMs();
    const fading = 0.5 ** ((nowMs - this.#sampledMs) / HALF_LIFE_MS);
    const lateMs = Math.min(nowMs - deadlineMs, LAG_MS_MAX);
    this.#sampledMs = nowMs;
    this.#secondMs = Math.max(fading * this.#secondMs, Math.min(lateMs, fading * this.#longestMs));
    this.#longestMs = Math.max(fading * this.#longestMs, lateMs);
  }
}
