/** Tells other members the newest numbers of logs, if gossip does not carry the events themselves. They then fetch them. */
import { Timer } from "../../base/timer_heap.ts";
import { transmitLimit } from "../../memberlist/formulas.ts";
import type { SerfEngine } from "../engine.ts";
import type { Head } from "./log_messages.ts";
import type { Peers } from "./peers.ts";
import type { SenderLog } from "./sender_log.ts";

/**
 * The minimum time between two notices about own events. Each notice causes fetches, so this time trades latency for
 * processor time. Notices about the events of others are a gossip interval apart.
 */
const OWN_GAP_MS = 30;
/** The maximum number of heads in a notice, so that it fits into a packet. */
const HEADS_MAX = 32;

export class Announcer {
  readonly #engine: SerfEngine;
  readonly #peers: Peers;
  readonly #timer = new Timer(() => this.#send());
  /** The logs with news, in the order in which they will be announced. */
  #logs = new Set<SenderLog>();
  #lastMs = -Infinity;

  constructor(engine: SerfEngine, peers: Peers) {
    this.#engine = engine;
    this.#peers = peers;
  }

  announce(log: SenderLog, isOwn: boolean): void {
    if (this.#logs.has(log)) return;
    if (isOwn) this.#logs = new Set([log, ...this.#logs]);
    else this.#logs.add(log);
    this.#arm(isOwn ? OWN_GAP_MS : this.#engine.options.memberlist.gossipIntervalMs);
  }

  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  #arm(gapMs: number): void {
    const { clock } = this.#engine;
    const dueMs = this.#lastMs + gapMs;
    if (this.#timer.armed && this.#timer.deadlineMs <= dueMs) return;
    clock.arm(this.#timer, Math.max(0, dueMs - clock.nowMs()));
  }

  #send(): void {
    const { clock, memberlist, options: { memberlist: { retransmitMult, gossipIntervalMs } } } = this.#engine;
    const nowMs = this.#lastMs = clock.nowMs();
    const heads: Head[] = [];
    for (const log of this.#logs) {
      if (heads.length === HEADS_MAX) break;
      this.#logs.delete(log);
      const last = log.events.at(-1);
      if (last !== undefined) heads.push({ ...headOf(log, nowMs), number: last.number });
    }
    for (const member of this.#peers.sample(transmitLimit(retransmitMult, memberlist.aliveCount))) {
      this.#peers.sendDatagram(member, { heads });
    }
    if (this.#logs.size > 0) this.#arm(gossipIntervalMs);
  }
}

export function headOf({ id, head, mark, last }: SenderLog, nowMs: number, start = 0): Head {
  return { log: id, number: head, mark, start, ageMs: nowMs - last.atMs, lTime: last.lTime };
}
