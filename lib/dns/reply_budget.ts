/**
 * Rate-limits DNS replies to prevent amplification attacks. In such an attack, small UDP queries with a spoofed source
 * address make the server flood a victim with large replies.
 *
 * Only the amplification counts toward the limit. For example, a 200-byte reply to a 50-byte query costs 150 bytes.
 */
import { slotOf } from "../base/bytes.ts";
import type { Clock } from "../base/ports.ts";
import { TokenBucket } from "../base/token_bucket.ts";

/** Enough for 400 answers a second with ten addresses each. The burst size is one second's worth. */
const HOST_BYTES_PER_SECOND = 64_000;
/** For all hosts together, because a victim can have many addresses. */
const ALL_BYTES_PER_SECOND = 1_000_000;
/** The number of budgets for hosts, a power of two. Hosts with the same hash share one. */
const HOST_SLOTS = 1_024;

export class ReplyBudget {
  readonly #clock: Clock;
  readonly #all: TokenBucket;
  readonly #hosts = new Array<TokenBucket | undefined>(HOST_SLOTS);

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#all = new TokenBucket(ALL_BYTES_PER_SECOND, ALL_BYTES_PER_SECOND, clock.nowMs());
  }

  /** True if the next reply to `ip` may be longer than its query. */
  has(ip: Uint8Array): boolean {
    const host = this.#of(ip);
    const nowMs = this.#clock.nowMs();
    return host.has(nowMs) && this.#all.has(nowMs);
  }

  /** @param extraBytes how much longer the reply was than its query. A shorter reply earns no credit. */
  take(ip: Uint8Array, extraBytes: number): void {
    if (extraBytes <= 0) return;
    this.#of(ip).take(extraBytes);
    this.#all.take(extraBytes);
  }

  #of(ip: Uint8Array): TokenBucket {
    const rate = HOST_BYTES_PER_SECOND;
    const slot = slotOf(ip, 0, HOST_SLOTS);
    this.#hosts[slot] ??= new TokenBucket(rate, rate, this.#clock.nowMs());
    return this.#hosts[slot];
  }
}
