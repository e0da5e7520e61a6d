/**
 * Throttles repairs, which are the extra push/pulls (state exchanges) that make up for missed gossip. A slow push/pull
 * means that this host, the peer or the network is overloaded, and more push/pulls would make things worse.
 *
 * Every outgoing push/pull marks a shared slot as busy. Only repairs wait for the slot to become free.
 *
 * - While connecting, a push/pull holds the slot only briefly, because the peer may be dead and never answer.
 * - Once connected, a push/pull holds the slot until it finishes.
 * - After a success, the slot stays busy for a cooldown. The cooldown is three times as long as the push/pull took.
 * - After a failure, there is no cooldown.
 *
 * To keep a hung peer from blocking all repairs, the total hold time is capped at half the minimum suspicion timeout.
 * The cap grows with cluster size and with the load on this process.
 */
import type { MemberlistEngine } from "../engine.ts";
import { suspicionMinMs } from "../formulas.ts";

/**
 * The target fraction of time to spend on repair push/pulls. The actual fraction can be higher when push/pulls are very
 * slow, because the cooldown is capped (see `#occupiedMsMax`).
 */
const BUSY_SHARE = 1 / 4;

/** Callbacks for reporting that a push/pull has connected or finished. */
export interface SlotUse {
  onConnected(): void;
  onEnd(isSuccess: boolean): void;
}

export class ExchangeSlot {
  readonly #engine: MemberlistEngine;
  readonly #onSlotReleased: () => void;
  /** The push/pulls in progress. The transport limits how many there can be. */
  readonly #running = new Set<{ untilMs: number }>();
  #restUntilMs = 0;

  /** @param onSlotReleased called when a push/pull finishes, so that a waiting repair can be rescheduled. */
  constructor(engine: MemberlistEngine, onSlotReleased: () => void) {
    this.#engine = engine;
    this.#onSlotReleased = onSlotReleased;
  }

  /** When the next repair can start its push/pull, in monotonic milliseconds. */
  get freeAtMs(): number {
    let atMs = this.#restUntilMs;
    for (const { untilMs } of this.#running) atMs = Math.max(atMs, untilMs);
    return atMs;
  }

  /** The longest time that one push/pull can keep the slot busy, including the cooldown. */
  get #occupiedMsMax(): number {
    const { lag, options, table } = this.#engine;
    return suspicionMinMs(options.suspicionMult, table.clusterSize, options.probeIntervalMs + lag.slackMs) /
      2;
  }

  /** Marks the slot as busy. Call this when a push/pull starts. */
  occupy(): SlotUse {
    const { clock, options } = this.#engine;
    const startMs = clock.nowMs();
    const latestMs = startMs + this.#occupiedMsMax;
    const use = { untilMs: Math.min(latestMs, startMs + options.probeTimeoutMs / 2) };
    // Exclude the time spent connecting. Connecting can be slow during a partition, but puts no load on either side.
    let connectedMs = startMs;
    this.#running.add(use);
    return {
      onConnected: () => {
        connectedMs = clock.nowMs();
        use.untilMs = latestMs;
      },
      onEnd: (isSuccess) => {
        this.#running.delete(use);
        const restUntilMs = Math.min(latestMs, connectedMs + (clock.nowMs() - connectedMs) / BUSY_SHARE);
        if (isSuccess) this.#restUntilMs = Math.max(this.#restUntilMs, restUntilMs);
        this.#onSlotReleased();
      },
    };
  }
}
