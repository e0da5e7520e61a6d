/**
 * Throttles repairs, which are the extra push/pulls (state exchanges) that make up for missed gossip. A slow push/pull
 * means that this host, the peer or the network is overloaded, and more push/pulls would make things worse.
 *
 * Every outgoing push/pull occupies a shared slot, but only repairs wait for the slot to become free:
 *
 * ```
 * the push/pull           occupies the slot
 * is still connecting     briefly, because a dead host never answers
 * is connected            until it ends
 * has succeeded           for a cooldown of three times its duration
 * has failed              not at all
 * ```
 * To keep a hung peer from blocking all repairs, a push/pull never holds the slot for more than half the minimum
 * suspicion timeout. That timeout grows with cluster size and with the load on this process.
 */
import type { MemberlistEngine } from "../engine.ts";
import { suspicionMinMs } from "../formulas.ts";

/**
 * The fraction of time that may be spent on push/pulls for repairs. Very slow push/pulls can exceed it, because the
 * cooldown after each one is capped (see `#occupiedMsMax`).
 */
const BUSY_SHARE = 1 / 4;

/** Callbacks that a push/pull calls when it connects and when it finishes. */
export interface SlotUse {
  onConnected(): void;
  onEnd(isSuccess: boolean): void;
}

export class ExchangeSlot {
  /** Called when a push/pull finishes, because the next one may now be able to start sooner. */
  onRelease: () => void = () => {};
  readonly #engine: MemberlistEngine;
  /** The push/pulls in progress. The transport limits how many there can be. */
  readonly #running = new Set<{ untilMs: number }>();
  #restUntilMs = 0;

  constructor(engine: MemberlistEngine) {
    this.#engine = engine;
  }

  /** When the next repair can start its push/pull, in monotonic milliseconds. */
  get freeAtMs(): number {
    let atMs = this.#restUntilMs;
    for (const { untilMs } of this.#running) atMs = Math.max(atMs, untilMs);
    return atMs;
  }

  /** The maximum time for which one push/pull may delay the next. */
  get #occupiedMsMax(): number {
    const { lag, options, table } = this.#engine;
    return suspicionMinMs(options.suspicionMult, table.clusterSize, options.probeIntervalMs + lag.slackMs) /
      2;
  }

  /** Call this when a push/pull starts. */
  occupy(): SlotUse {
    const { clock, options } = this.#engine;
    const startMs = clock.nowMs();
    const latestMs = startMs + this.#occupiedMsMax;
    const use = { untilMs: Math.min(latestMs, startMs + options.probeTimeoutMs / 2) };
    // Don't count time spent connecting: retrying a handshake, as during a partition, puts no load on either side.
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
        this.onRelease();
      },
    };
  }
}
