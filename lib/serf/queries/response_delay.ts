/**
 * Staggers query responses. A query reaches all members within milliseconds. If a thousand members responded
 * simultaneously, the sender would drop most of the responses, because its socket buffer holds only about 250 small
 * datagrams.
 */
import type { Clock, Random } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";

/** Responses are not delayed in clusters up to this size, because all responses and acks fit in the socket buffer. */
const FEW_MEMBERS = 64;
/**
 * How much the maximum response delay grows per cluster member, in milliseconds. The querying node needs this time to
 * read each member's ack and response. A slow agent takes 0.1 ms to read one packet.
 */
const MS_PER_MEMBER = 0.25;
/** Maximum delay, as a fraction of the query's timeout. */
const TIMEOUT_RATIO_MAX = 1 / 4;
/** Maximum number of delayed queries. When the limit is reached, all of them are answered immediately. */
const WAITING_MAX = 256;

/**
 * Adds a random delay before a query is acknowledged and handled. The delay applies only to clusters of more than 64
 * members, and grows with the cluster size.
 *
 * All waiting queries share one timer and are released together. This lets handlers receive the queries in Lamport time
 * order.
 */
export class ResponseDelay {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #memberCount: () => number;
  readonly #timer = new Timer(() => this.#respondAll());
  /** One callback per delayed query. At most WAITING_MAX entries. */
  #waiting: (() => void)[] = [];

  constructor(clock: Clock, random: Random, memberCount: () => number) {
    this.#clock = clock;
    this.#random = random;
    this.#memberCount = memberCount;
  }

  /**
   * Calls `respond` after a random delay of at most 0.25 ms per member. In a small cluster, the call is synchronous.
   * @param timeoutMs the query timeout. The delay is capped at a quarter of this value.
   */
  schedule(timeoutMs: number, respond: () => void): void {
    const members = this.#memberCount();
    if (members <= FEW_MEMBERS) return respond();
    this.#waiting.push(respond);
    if (this.#waiting.length >= WAITING_MAX) return this.#respondAll();
    const windowMs = Math.min(members * MS_PER_MEMBER, Math.max(0, timeoutMs) * TIMEOUT_RATIO_MAX);
    if (!this.#timer.armed) this.#clock.arm(this.#timer, this.#random.uniform() * windowMs);
    else if (this.#timer.deadlineMs > this.#clock.nowMs() + windowMs) this.#clock.arm(this.#timer, windowMs);
  }

  /** Discards the delayed responses without sending them. */
  stop(): void {
    this.#clock.disarm(this.#timer);
    this.#waiting = [];
  }

  #respondAll(): void {
    this.#clock.disarm(this.#timer);
    const responses = this.#waiting;
    this.#waiting = [];
    for (const respond of responses) respond();
  }
}
