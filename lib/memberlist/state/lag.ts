/**
 * Slows the protocol down while this process is short of CPU time. Otherwise, overload feeds itself: late acks cause
 * indirect probes and suspicions, those cause gossip and refutations, and all of that needs more CPU time. The health
 * score (awareness.ts) rises only after this has begun, so the lag measures the cause: how late timers fire.
 *
 * The lag is the second longest recent delay. The longest would let a single pause slow everything down. An average
 * would be too low, because even on an overloaded host, most timers fire on time.
 */
import type { Clock } from "../../base/ports.ts";
import type { Timer } from "../../base/timer_heap.ts";

/** Up to this lag, the protocol runs at full speed. Windows alone fires timers up to 16 ms late. */
const TOLERATED_MS = 25;
const LAG_MS_MAX = 1_000;
/** An indirect probe needs four wake-ups of processes, which can all be as late as this one. */
const SLACK_PER_LAG = 4;
/**
 * A timer waits for one time slice of the scheduler, but a peer with a backlog needs several before it answers. Among 100
 * agents on two cores, acks were often a second late while the prober's own lag was below 75 ms.
 */
const SLICES_PER_REPLY = 6;
/** A delay counts half as much after this time. So full speed returns at most 16 s after an overload. */
const HALF_LIFE_MS = 3_000;

export class Lag {
  readonly #clock: Clock;
  readonly #isEnabled: boolean;
  /** The two longest delays, as they counted at the time of the latest sample. */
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
