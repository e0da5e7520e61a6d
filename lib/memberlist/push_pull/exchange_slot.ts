/**
 * Paces repairs by how long push/pulls really take. A slow push/pull means that this host, its partner or the network is
 * overloaded, and more push/pulls would make that worse.
 *
 * Every push/pull that this member starts occupies the slot, but only repairs wait for it:
 *
 * ```
 * the push/pull           occupies the slot
 * is still connecting     briefly, because a dead host never answers
 * is connected            until it ends
 * has succeeded           for three more times its duration
 * has failed              no longer
 * ```
 * A partner that hangs must not block all repairs. So no push/pull occupies the slot for more than half the minimum
 * suspicion timeout, which grows with the cluster and with the lag of this process.
 */
import type { MemberlistEngine } from "../engine.ts";
import { suspicionMinMs } from "../formulas.ts";

/** Repairs keep this member in a push/pull for at most this share of the time, unless the limit above applies. */
const BUSY_SHARE = 1 / 4;

/** The slot's view of one push/pull. */
export interface SlotUse {
  onConnected(): void;
  onEnd(isSuccess: boolean): void;
}

export class ExchangeSlot {
  /** Called after a push/pull has ended, because {@linkcode freeAtMs} can be earlier then. */
  onRelease: () => void = () => {};
  readonly #engine: MemberlistEngine;
  /** The running push/pulls. The transport limits their number. */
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

  /** The longest time for which one push/pull occupies the slot. */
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
    // Retransmitted connection requests, such as those during a partition, cost nobody any work. They do not count.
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
