/** A rate limiter that allows short bursts. */

/** A token bucket. Each action takes tokens, and new tokens arrive at a constant rate. The bucket is full at first. */
export class TokenBucket {
  readonly #burst: number;
  readonly #perMs: number;
  #tokens: number;
  #filledMs: number;

  /**
   * @param burst the capacity in tokens, at least 1.
   * @param perSecond the number of new tokens per second, greater than 0.
   * @param nowMs the time of a monotonic clock.
   */
  constructor(burst: number, perSecond: number, nowMs: number) {
    this.#burst = burst;
    this.#perMs = perSecond / 1000;
    this.#tokens = burst;
    this.#filledMs = nowMs;
  }

  /** Whether at least one token is available. Does not take a token. */
  has(nowMs: number): boolean {
    this.#tokens = Math.min(this.#burst, this.#tokens + (nowMs - this.#filledMs) * this.#perMs);
    this.#filledMs = nowMs;
    return this.#tokens >= 1;
  }

  /** Takes `count` tokens, even if fewer are available. The next action then has to wait longer. */
  take(count: number): void {
    this.#tokens -= count;
  }
}
