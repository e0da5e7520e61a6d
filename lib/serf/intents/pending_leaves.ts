/**
 * Waits before applying a leave message to a failed member. If the member is actually running, the delay gives it time
 * to refute the message.
 *
 * For example, suppose that a member leaves and rejoins during a partition. When the partition heals, this node may
 * hear about the leave before it hears about the rejoin.
 */
import type { StatusReason } from "../../base/status_reason.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import { applyNews } from "../members/transitions.ts";

/**
 * How long a member has to refute a leave message, in probe intervals. Reconnecting after a partition can take several
 * intervals, because a node pings only one failed member per interval.
 */
const REFUTE_INTERVALS = 3;

export class PendingLeaves {
  readonly #engine: SerfEngine;
  /** One timer for each member that still has time to refute a leave message, keyed by member name. */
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
