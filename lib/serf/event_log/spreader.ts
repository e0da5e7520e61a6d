/**
 * Decides how events travel, and sends the datagrams of the log. See protocol.md D.14.
 *
 * ```
 * cluster               usually                                   notices and fetches
 * small, all modern     one datagram to each member               if the events of one turn do not fit into a packet
 * large, all modern     gossip                                    in a burst
 * with older members    gossip                                    in a burst, beside the gossip
 * ```
 * A member that has fetched events announces them too. In a small cluster, a sender also gossips its events while a live
 * member does not answer its direct pings.
 */
import { Timer } from "../../base/timer_heap.ts";
import { transmitLimit } from "../../memberlist/formulas.ts";
import type { SerfEngine } from "../engine.ts";
import { type BatchedEvent, type Head, HEAD_BYTES, type LogMessage } from "./log_messages.ts";
import type { Peers } from "./peers.ts";
import type { SenderLog } from "./sender_log.ts";

/**
 * The minimum time between two notices about own events. Each notice causes fetches, so this time trades latency for
 * processor time. Notices about the events of others are a gossip interval apart.
 */
const OWN_GAP_MS = 30;
/** The maximum number of heads in a notice, so that it fits into a packet. */
const HEADS_MAX = 32;
/**
 * In a small cluster, a notice about events that are not from their sender goes to so many members. If it went to all, one
 * forged event would make every member send to every other.
 */
const RELAY_MEMBERS = 2;
/** While events flow, heads are compared only once in this number of probe intervals. */
const BUSY_INTERVALS = 5;
/** A datagram to all members has the heads of two recent logs. So it reveals the loss of earlier datagrams. */
export const RECENT_BYTES: number = 2 * HEAD_BYTES;

export class Spreader {
  readonly #engine: SerfEngine;
  readonly #peers: Peers;
  readonly #timer = new Timer(() => this.#sendNotice());
  /** Repeats the heads after the last datagram, because nothing else would reveal its loss soon. */
  readonly #tail = new Timer(() => this.#sendToAll({ heads: this.#headsOf(this.#own, ...this.#recent) }));
  /** The logs with news, in the order in which they will be announced. */
  #logs = new Set<SenderLog>();
  #own: SenderLog | undefined = undefined;
  /** The two logs of other members that have grown last, the newest first. */
  #recent: (SenderLog | undefined)[] = [];
  /** True if the next notice has events that this node has sent, or has fetched from their sender. */
  #isFirstHand = false;
  /** Until when this node announces the events that it gets from the sender of a log. See {@linkcode onGossiped}. */
  readonly #relayUntilMs = new WeakMap<SenderLog, number>();
  #lastMs = -Infinity;
  #comparedMs = -Infinity;

  constructor(engine: SerfEngine, peers: Peers) {
    this.#engine = engine;
    this.#peers = peers;
  }

  /** True if senders send to each member, so that nobody passes their datagrams on. */
  get isDirect(): boolean {
    const { table, memberlist, options } = this.#engine;
    return table.isAllModern && memberlist.aliveCount <= options.directMembersMax;
  }

  /** Sends events of this node to each member. They must leave {@linkcode RECENT_BYTES} of a packet free. */
  send(log: SenderLog, events: readonly BatchedEvent[]): void {
    this.#sendToAll({ events, heads: this.#headsOf(...this.#recent) });
    this.#repeatLater(log);
  }

  /** Call this method when a log has grown by a message of its sender. */
  onReceived(log: SenderLog): void {
    const mayMissMembers = !this.isDirect || this.#engine.clock.nowMs() < (this.#relayUntilMs.get(log) ?? 0);
    if (mayMissMembers) this.announce(log, "other");
    if (this.isDirect && this.#recent[0] !== log) this.#recent = [log, this.#recent[0]];
  }

  /** Call this method when an event has arrived by gossip. In a small cluster, its sender does not reach all members. */
  onGossiped(log: SenderLog): void {
    const { clock, options } = this.#engine;
    if (this.isDirect) this.#relayUntilMs.set(log, clock.nowMs() + options.memberlist.probeIntervalMs);
  }

  /** Tells others that a log has events which they may not have been sent. @param source where this node has them from. */
  announce(log: SenderLog, source: "own" | "sender" | "other"): void {
    const isOwn = source === "own";
    this.#isFirstHand ||= source !== "other";
    if (this.#logs.has(log)) return;
    if (isOwn) {
      this.#own = log;
      this.#logs = new Set([log, ...this.#logs]);
    } else this.#logs.add(log);
    this.#arm(isOwn ? OWN_GAP_MS : this.#engine.options.memberlist.gossipIntervalMs);
  }

  /** Another sender has told all members of these heads. If the head of this node is among them, that one repeats it. */
  onSpread(heads: readonly Head[]): void {
    const own = this.#own;
    if (heads.some(({ log, number }) => log === own?.id && number === own.head)) {
      this.#engine.clock.disarm(this.#tail);
    }
  }

  /**
   * While events are on their way, digests differ without a loss. The heads in the datagrams reveal nearly all losses then.
   * @returns false if a member with another digest need not be asked now.
   */
  isWorthComparing(): boolean {
    const { clock, options: { memberlist: { gossipIntervalMs, probeIntervalMs } } } = this.#engine;
    const nowMs = clock.nowMs();
    const isBusy = this.isDirect &&
      [this.#own, this.#recent[0]].some((log) => log && nowMs - log.last.atMs < gossipIntervalMs);
    if (isBusy && nowMs - this.#comparedMs < BUSY_INTERVALS * probeIntervalMs) return false;
    this.#comparedMs = nowMs;
    return true;
  }

  stop(): void {
    for (const timer of [this.#timer, this.#tail]) this.#engine.clock.disarm(timer);
  }

  #arm(gapMs: number): void {
    const { clock } = this.#engine;
    const dueMs = this.#lastMs + gapMs;
    if (this.#timer.armed && this.#timer.deadlineMs <= dueMs) return;
    clock.arm(this.#timer, Math.max(0, dueMs - clock.nowMs()));
  }

  #repeatLater(own: SenderLog | undefined): void {
    this.#own = own;
    this.#engine.clock.arm(this.#tail, this.#engine.options.memberlist.gossipIntervalMs);
  }

  #sendNotice(): void {
    const { clock, memberlist, options: { memberlist: { retransmitMult, gossipIntervalMs } } } = this.#engine;
    const logs = [...this.#logs].slice(0, HEADS_MAX);
    const { isDirect } = this;
    this.#lastMs = clock.nowMs();
    for (const log of logs) this.#logs.delete(log);
    const directLimit = this.#isFirstHand ? memberlist.aliveCount : RELAY_MEMBERS;
    const members = this.#peers.sample(
      isDirect ? directLimit : transmitLimit(retransmitMult, memberlist.aliveCount),
    );
    this.#isFirstHand = false;
    this.#peers.sendDatagram(members, { heads: this.#headsOf(...logs) });
    if (isDirect && logs.includes(this.#own!)) this.#repeatLater(this.#own);
    if (this.#logs.size > 0) this.#arm(gossipIntervalMs);
  }

  #sendToAll(fields: Partial<LogMessage>): void {
    this.#peers.sendDatagram(this.#peers.sample(this.#engine.options.directMembersMax), fields);
  }

  /** Names only events that this node has, because the receivers fetch them here. */
  #headsOf(...logs: (SenderLog | undefined)[]): Head[] {
    const nowMs = this.#engine.clock.nowMs();
    return logs.flatMap((log) =>
      log?.events.length ? { ...headOf(log, nowMs), number: log.events.at(-1)!.number } : []
    );
  }
}

export function headOf({ id, head, mergePoint, last }: SenderLog, nowMs: number, start = 0): Head {
  return { log: id, number: head, mergePoint, start, ageMs: nowMs - last.atMs, lTime: last.lTime };
}
