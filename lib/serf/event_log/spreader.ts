/**
 * Sends the datagrams of the direct route, and announces events. See routes.ts and protocol.md D.14.
 *
 * An announcement ("notice") tells members to fetch events. Members announce their own events during a burst, and the
 * events that they had to fetch or could not gossip.
 */
import { Timer } from "../../base/timer_heap.ts";
import { transmitLimit } from "../../memberlist/formulas.ts";
import type { SerfEngine } from "../engine.ts";
import { type BatchedEvent, type Head, HEAD_BYTES, type LogMessage } from "./log_messages.ts";
import type { Peers } from "./peers.ts";
import type { Routes } from "./routes.ts";
import type { SenderLog } from "./sender_log.ts";

/**
 * The minimum interval between announcements of this node's own events. A shorter interval lowers latency but costs
 * more CPU time. For other members' events, the gossip interval is used instead.
 */
const OWN_GAP_MS = 30;
/** The maximum number of logs per announcement. This limit ensures that an announcement fits in one packet. */
const HEADS_MAX = 32;
/**
 * In a small cluster, the number of members to notify when this node passes an event on. If each member notified all
 * the others, a single forged event could trigger a message between every pair of members.
 */
const PASS_ON_MEMBERS = 2;
/** The minimum time between log comparisons while events are being sent, in probe intervals. */
const BUSY_INTERVALS = 5;
/**
 * Space reserved in each datagram for the latest event numbers of two other senders. Receivers use these numbers to
 * detect that they missed a datagram.
 */
export const RECENT_BYTES: number = 2 * HEAD_BYTES;

export class Spreader {
  readonly #engine: SerfEngine;
  readonly #peers: Peers;
  readonly #routes: Routes;
  readonly #timer = new Timer(() => this.#sendNotice());
  /**
   * Sends all members a reminder of the latest event numbers after this node stops sending events. Members normally
   * notice a lost datagram when the next one arrives. If the last datagram was lost, the reminder reveals the loss.
   */
  readonly #tail = new Timer(() => this.#sendToAll({ heads: this.#headsOf(this.#own, ...this.#recent) }));
  /** Logs with new events, in the order they will be announced. */
  #logs = new Set<SenderLog>();
  #own: SenderLog | undefined = undefined;
  /** The logs of the last two members that sent events to this node, most recent first. */
  #recent: (SenderLog | undefined)[] = [];
  /** True if the next announcement includes an event that originated here or came straight from its sender. */
  #isFirstHand = false;
  /**
   * When to stop announcing each log's events. This node does so temporarily if their sender cannot reach every
   * member. See {@linkcode onGossiped}.
   */
  readonly #announceUntilMs = new WeakMap<SenderLog, number>();
  #lastMs = -Infinity;
  #comparedMs = -Infinity;

  constructor(engine: SerfEngine, peers: Peers, routes: Routes) {
    this.#engine = engine;
    this.#peers = peers;
    this.#routes = routes;
  }

  /** Sends this node's events to every member. They must fit in a packet with {@linkcode RECENT_BYTES} to spare. */
  send(log: SenderLog, events: readonly BatchedEvent[]): void {
    this.#sendToAll({ events, heads: this.#headsOf(...this.#recent) });
    this.#repeatLater(log);
  }

  /** Call this when new events arrive directly from a log's sender. */
  onReceived(log: SenderLog): void {
    const mayMissMembers = !this.#routes.isDirect ||
      this.#engine.clock.nowMs() < (this.#announceUntilMs.get(log) ?? 0);
    if (mayMissMembers) this.announce(log, "other");
    if (this.#routes.isDirect && this.#recent[0] !== log) this.#recent = [log, this.#recent[0]];
  }

  /**
   * Call this when an event arrives by gossip. In a small cluster, a sender only gossips if it cannot reach every
   * member directly, so this node helps to spread that sender's events for a while.
   */
  onGossiped(log: SenderLog): void {
    const { clock, options } = this.#engine;
    if (this.#routes.isDirect) {
      this.#announceUntilMs.set(log, clock.nowMs() + options.memberlist.probeIntervalMs);
    }
  }

  /**
   * Schedules a datagram that tells other members about events they may not have received.
   * @param source where this node got the events.
   */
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

  /**
   * Cancels the pending reminder (`#tail`) if another member has already announced this node's latest event to
   * everyone.
   * @param heads the event numbers that the other member broadcast.
   */
  onSpread(heads: readonly Head[]): void {
    const own = this.#own;
    if (heads.some(({ log, number }) => log === own?.id && number === own.head)) {
      this.#engine.clock.disarm(this.#tail);
    }
  }

  /**
   * Decides whether to compare event logs with a peer whose digest differs from this node's digest.
   *
   * While events are in flight, digests can differ even though nothing was lost, so comparisons are rate-limited. The
   * limit is safe because the event numbers in datagrams already reveal nearly all losses.
   */
  isWorthComparing(): boolean {
    const { clock, options: { memberlist: { gossipIntervalMs, probeIntervalMs } } } = this.#engine;
    const nowMs = clock.nowMs();
    const isBusy = this.#routes.isDirect &&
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
    const { isDirect } = this.#routes;
    this.#lastMs = clock.nowMs();
    for (const log of logs) this.#logs.delete(log);
    const directLimit = this.#isFirstHand ? memberlist.aliveCount : PASS_ON_MEMBERS;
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

  /**
   * Builds the announcement entry for each log. Only stored events are announced, because receivers will try to fetch
   * the events from this node.
   */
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
