/**
 * Gives a failed member time to refute a leave message. The member may be running: just after a partition, a node still
 * lists the other side as failed, and can hear an old leave before the return that followed it.
 */
import type { StatusReason } from "../../base/status_reason.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import { applyNews } from "../members/transitions.ts";

/** The time for a refutation, in probe intervals. A node that was cut off pings a failed member once in each. */
const REFUTE_INTERVALS = 3;

export class PendingLeaves {
  readonly #engine: SerfEngine;
  /** By the name of a member. So there are at most as many as members have been listed in that time. */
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
