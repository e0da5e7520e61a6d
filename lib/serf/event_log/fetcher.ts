/** Fetches missing user events over TCP. Also compares logs with other members to find out which events are missing. */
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

/**
 * The minimum interval between fetches. This is also how long to wait before fetching a missing event, since the event
 * may still arrive by gossip.
 */
const GAP_MS = 20;
/** The maximum backoff between fetch attempts, in probe intervals. */
const PAUSE_INTERVALS_MAX = 8;
/**
 * How long fetches can keep coming back empty before this node assumes that no member has the missing events. The
 * events are reported as missed well before this timeout.
 */
const IN_VAIN_MS = 20_000;
/**
 * The maximum number of fetches in flight. A request to an unreachable member counts toward this limit until the TCP
 * connection times out.
 */
const RUNNING_MAX = 16;
/** The size at which a reply counts as full, meaning that the member probably has more events to send. */
const FULL_BYTES = 32 * 1024;

interface Parts {
  readonly store: LogStore;
  readonly floor: Floor;
  readonly peers: Peers;
}

export interface FetchListener {
  /**
   * @param tookMs the round-trip time. Infinity means that the reply was slow, so the event ages are unreliable.
   * @returns true if the reply contained new events, or if the fetch must be repeated.
   */
  onFetchReply(reply: LogMessage, tookMs: number): boolean;
}

/**
 * Fetches missing events. A single request covers all logs.
 *
 * The fetcher prefers a member that is known to have the events. Failing that, it alternates between asking the
 * original sender and asking the next member in the list. Slow members are skipped, and retries back off while no
 * events arrive.
 */
export class Fetcher {
  /**
   * The log of events sent by this node. When comparing logs, this node includes its latest event number so that the
   * other member can catch up too.
   */
  ownLog: SenderLog | undefined = undefined;
  readonly #engine: SerfEngine;
  readonly #parts: Parts;
  readonly #listener: FetchListener;
  readonly #timer = new Timer(() => this.#fetch());
  /** The names of the members that this node is currently fetching from. At most RUNNING_MAX entries. */
  readonly #running = new Set<string>();
  /** The member that the latest fetch was sent to. Cleared when that fetch finishes. */
  #awaited: string | undefined = undefined;
  /** If set, the next fetch compares this node's logs with the named member's. */
  #differing: string | undefined = undefined;
  #lastMs = -Infinity;
  /** When the backoff was last reset, either by a fetch that made progress or by {@linkcode hurry}. */
  #newsMs = -Infinity;
  #attempts = 0;

  constructor(engine: SerfEngine, parts: Parts, listener: FetchListener) {
    this.#engine = engine;
    this.#parts = parts;
    this.#listener = listener;
  }

  /** True if fetches have returned nothing for a long time, and no member has rejoined in the meantime. */
  get isInVain(): boolean {
    return this.#engine.clock.nowMs() - this.#newsMs >= IN_VAIN_MS;
  }

  /** Schedules a fetch soon. @param isAnnounced true if a member is known to have the missing events. */
  hurry(isAnnounced: boolean): void {
    const nowMs = this.#engine.clock.nowMs();
    this.#newsMs = nowMs;
    if (this.#awaited !== undefined) this.#armAt(this.#lastMs + this.#patienceMs);
    else this.#armAt((isAnnounced ? this.#lastMs : nowMs) + GAP_MS);
  }

  /** Schedules a request to compare logs with the named member. */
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

  /**
   * A safety margin for network delay. Each fetch request says how long ago this node joined. The margin is added to
   * that value to cover the time that the request spends in transit.
   */
  get #marginMs(): number {
    return this.#engine.options.memberlist.probeIntervalMs;
  }

  get #pauseMs(): number {
    const { clock, options } = this.#engine;
    const pauseMsMax = PAUSE_INTERVALS_MAX * options.memberlist.probeIntervalMs;
    return Math.max(GAP_MS, Math.min(pauseMsMax, (clock.nowMs() - this.#newsMs) / 2));
  }

  /** Sets the timer for `dueMs`, unless it is already due to fire sooner. */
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
        this.#listener.onFetchReply(reply, tookMs <= this.#marginMs ? tookMs : Infinity);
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
    // Move the log to the end of the set, so that logs are served round-robin.
    lacking.delete(log);
    lacking.add(log);
    const source = this.#idle(log.source);
    // Clear this member as the preferred source. If the member replies with new events, the preference is restored.
    for (const other of lacking) if (other.source === source?.name) other.source = undefined;
    if (source !== undefined) return source;
    const attempt = this.#attempts++;
    const { all } = this.#engine.table;
    const name = attempt % 2 === 1 ? peers.senderOf(log) : all[(attempt / 2) % all.length]!.name;
    return this.#idle(name) ??
      peers.sample(1, (other) => other.isExtended && !this.#running.has(other.name))[0];
  }

  /**
   * Lists the ranges of missing events to request. Logs in which a missing event is holding up delivery come first.
   * Apart from that, the logs most recently picked by `#choose` take priority.
   */
  #wants(): Want[] {
    const logs = [...this.#parts.store.lacking].reverse();
    const isUrgent = (log: SenderLog) => !log.gaps.at(-1)!.isReported;
    const wants: Want[] = [];
    for (const { id, gaps, head } of [...logs.filter(isUrgent), ...logs.filter((log) => !isUrgent(log))]) {
      if (wants.length + gaps.length > WANTS_MAX) break;
      // If the gap is at the end of the log, request all later events too, because the member may have more by now.
      for (const { from, to } of gaps) wants.push({ log: id, from, to: to === head ? NUMBER_MAX : to });
    }
    return wants;
  }
}
