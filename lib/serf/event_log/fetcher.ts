/** Fetches missing events from other members over TCP, and compares heads with members whose digest differs. */
import { Timer } from "../../base/timer_heap.ts";
import type { SerfEngine } from "../engine.ts";
import { NUMBER_MAX } from "../events/event_messages.ts";
import type { MemberRecord } from "../members/member_table.ts";
import { headOf } from "./spreader.ts";
import { type LogMessage, type Want, WANTS_MAX } from "./log_messages.ts";
import type { LogStore } from "./log_store.ts";
import type { Peers } from "./peers.ts";
import type { SenderLog } from "./sender_log.ts";
import type { Floor } from "./floor.ts";

/** The minimum time between two fetches, and the time for which a gap waits for gossip that is still on its way. */
const GAP_MS = 20;
/** The maximum time between two attempts to get missing events, in probe intervals. */
const PAUSE_INTERVALS_MAX = 8;
/** After this time without news, nobody seems to have the missing events. Their gaps are reported by then. */
const IN_VAIN_MS = 20_000;
/** The maximum number of fetches that wait for a reply. A member that cannot be reached takes the TCP timeout. */
const RUNNING_MAX = 16;
/** After a reply with this number of bytes of events, the member probably has more. */
const FULL_BYTES = 32 * 1024;

interface Parts {
  readonly store: LogStore;
  readonly floor: Floor;
  readonly peers: Peers;
}

/**
 * One fetch asks for the gaps of all logs. It goes to the member that has announced the events, or else alternately to
 * the next member of the list and to the sender. The longer nothing arrives, the longer the pauses are. If a member does
 * not answer at once, the next fetch does not wait for it.
 */
export class Fetcher {
  /**
   * Handles a reply.
   * @param tookMs the duration of the fetch; Infinity if it was too long to date events by.
   * @returns true if it had news, or if it must be repeated.
   */
  onReply: (reply: LogMessage, tookMs: number) => boolean = () => false;
  /** The log of this node. A comparison tells its head, because the other member may be the one that is behind. */
  ownLog: SenderLog | undefined = undefined;
  readonly #engine: SerfEngine;
  readonly #parts: Parts;
  readonly #timer = new Timer(() => this.#fetch());
  /** The names of the members whose replies are outstanding. At most RUNNING_MAX. */
  readonly #running = new Set<string>();
  /** The member of the latest fetch, until it has answered. */
  #awaited: string | undefined = undefined;
  /** The member with which the next fetch compares heads. */
  #differing: string | undefined = undefined;
  #lastMs = -Infinity;
  /** When there was last a reason to hope that a fetch brings events. */
  #newsMs = -Infinity;
  #attempts = 0;

  constructor(engine: SerfEngine, parts: Parts) {
    this.#engine = engine;
    this.#parts = parts;
  }

  /** True if the fetches have brought nothing for a long time, and no member has returned. */
  get isInVain(): boolean {
    return this.#engine.clock.nowMs() - this.#newsMs >= IN_VAIN_MS;
  }

  /** Fetches soon. @param isAnnounced true if a member is known to have the missing events. */
  hurry(isAnnounced: boolean): void {
    const nowMs = this.#engine.clock.nowMs();
    this.#newsMs = nowMs;
    if (this.#awaited !== undefined) this.#armAt(this.#lastMs + this.#patienceMs);
    else this.#armAt((isAnnounced ? this.#lastMs : nowMs) + GAP_MS);
  }

  /** Compares heads with a member. */
  compare(name: string): void {
    this.#differing = name;
    this.#armAt(this.#lastMs + (this.#awaited === undefined ? GAP_MS : this.#patienceMs));
  }

  stop(): void {
    this.#engine.clock.disarm(this.#timer);
  }

  get #patienceMs(): number {
    return this.#engine.options.memberlist.probeTimeoutMs / 2;
  }

  /** A request dates the floor earlier by this time, because the request itself takes time to arrive. */
  get #marginMs(): number {
    return this.#engine.options.memberlist.probeIntervalMs;
  }

  get #pauseMs(): number {
    const { clock, options } = this.#engine;
    const pauseMsMax = PAUSE_INTERVALS_MAX * options.memberlist.probeIntervalMs;
    return Math.max(GAP_MS, Math.min(pauseMsMax, (clock.nowMs() - this.#newsMs) / 2));
  }

  /** Arms the timer, unless it fires earlier. */
  #armAt(dueMs: number): void {
    const { clock } = this.#engine;
    if (this.#timer.armed && this.#timer.deadlineMs <= dueMs) return;
    clock.arm(this.#timer, Math.max(0, dueMs - clock.nowMs()));
  }

  #fetch(): void {
    const { store, floor } = this.#parts;
    const nowMs = this.#engine.clock.nowMs();
    const differing = this.#idle(this.#differing);
    this.#differing = undefined;
    if (differing === undefined && store.lacking.size === 0) return;
    this.#armAt(nowMs + Math.max(this.#patienceMs, this.#pauseMs));
    if (!floor.isSet || this.#running.size === RUNNING_MAX) return;
    const member = differing ?? this.#choose();
    if (member === undefined) return;
    const { earliestMs, lTime } = floor;
    const request: Partial<LogMessage> = {
      wants: this.#wants(),
      joinedAgeMs: nowMs - earliestMs + this.#marginMs,
      joinedTime: lTime,
    };
    if (differing !== undefined) request.buckets = store.buckets();
    if (differing !== undefined && this.ownLog !== undefined && this.ownLog.isActive) {
      request.heads = [headOf(this.ownLog, nowMs)];
    }
    this.#send(member, request);
  }

  #send(member: MemberRecord, request: Partial<LogMessage>): void {
    const { clock, metrics } = this.#engine;
    const { name } = member;
    this.#awaited = name;
    this.#running.add(name);
    const sentMs = clock.nowMs();
    this.#lastMs = sentMs;
    metrics.counter("serf.user_events.fetches", 1);
    this.#parts.peers.request(member, request, (reply) => {
      this.#running.delete(name);
      if (this.#awaited === name) this.#awaited = undefined;
      const tookMs = clock.nowMs() - sentMs;
      const hasNews = reply !== undefined &&
        this.onReply(reply, tookMs <= this.#marginMs ? tookMs : Infinity);
      if (hasNews) this.#newsMs = clock.nowMs();
      const isFull = hasNews &&
        reply.events.reduce((sum, { message }) => sum + message.length, 0) >= FULL_BYTES;
      if (this.#awaited !== undefined) return;
      this.#armAt(isFull ? 0 : this.#lastMs + (this.#differing === undefined ? this.#pauseMs : GAP_MS));
    });
  }

  #idle(name: string | undefined): MemberRecord | undefined {
    return name === undefined || this.#running.has(name) ? undefined : this.#parts.peers.get(name);
  }

  #choose(): MemberRecord | undefined {
    const { store: { lacking }, peers } = this.#parts;
    const logs = [...lacking];
    const log = logs.find(({ source }) => this.#idle(source) !== undefined) ?? logs[0]!;
    // The logs take turns.
    lacking.delete(log);
    lacking.add(log);
    const source = this.#idle(log.source);
    // A reply with news names its member as the source again.
    for (const other of lacking) if (other.source === source?.name) other.source = undefined;
    if (source !== undefined) return source;
    const attempt = this.#attempts++;
    const { all } = this.#engine.table;
    const name = attempt % 2 === 1 ? peers.senderOf(log) : all[(attempt / 2) % all.length]!.name;
    return this.#idle(name) ??
      peers.sample(1, (other) => other.isModern && !this.#running.has(other.name))[0];
  }

  /** The gaps of the logs whose turn it was last. Logs that hold events back come before the others. */
  #wants(): Want[] {
    const logs = [...this.#parts.store.lacking].reverse();
    const isUrgent = (log: SenderLog) => !log.gaps.at(-1)!.isReported;
    const wants: Want[] = [];
    for (const { id, gaps, head } of [...logs.filter(isUrgent), ...logs.filter((log) => !isUrgent(log))]) {
      if (wants.length + gaps.length > WANTS_MAX) break;
      // At the end of a log, the member may have newer events than it has announced.
      for (const { from, to } of gaps) wants.push({ log: id, from, to: to === head ? NUMBER_MAX : to });
    }
    return wants;
  }
}
