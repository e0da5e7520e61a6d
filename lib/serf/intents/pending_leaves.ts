/**
 * Gives a failed member time to refute a leave message, since the member may in fact be running. Just after a partition
 * heals, a node still lists the other side as failed, and may hear about an old leave before it hears about the rejoin.
 */
import type { StatusReason } from "../../base/status_reason.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import { applyNews } from "../members/transitions.ts";

/** Time allowed for a refutation, in probe intervals. An isolated node pings one failed member per interval. */
const REFUTE_INTERVALS = 3;

export class PendingLeaves {
  readonly #engine: SerfEngine;
  /** Keyed by member name, so its size is bounded by the number of members known during the refutation period. */
  readonly #timers = new Map<string, Timer>();

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  add(name: string, reason: StatusReason): void {
    const { clock, options, table } = this.#engine;
    if (this.#timers.has(name)) return;
    const timer = new Timer(() => {
      this.#timers.delete(name);
      const member = table.get(name);
      if (member?.lastIntent === "leave") applyNews(this.#engine, member, "leaveStands", reason);
    });
    this.#timers.set(name, timer);
    clock.arm(timer, REFUTE_INTERVALS * options.memberlist.probeIntervalMs);
  }

  stop(): void {
    for (const timer of this.#timers.values()) this.#engine.clock.disarm(timer);
  }
}
