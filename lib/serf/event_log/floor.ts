/**
 * Tracks this node's floor: the point in time from which it should receive user events. This is normally the time when
 * it joined. verdict.ts checks events against the floor. Changing the floor never makes an old event deliverable. See
 * protocol.md D.14.
 *
 * When two clusters merge, the members on both sides joined long ago, so they would receive each other's old events. To
 * detect a merge, each cluster has an identifying number. Members of the younger cluster adopt the older cluster's
 * number and raise their floor to the time of the merge. They also set a merge point in each log: the last event that
 * the other side should skip.
 */
import type { SerfEngine } from "../engine.ts";
import { isAfter, type LamportTime } from "../lamport/lamport_clock.ts";
import { isWrittenBy } from "./log_id.ts";
import type { LogMessage } from "./log_messages.ts";
import type { LogStore } from "./log_store.ts";
import type { SenderLog } from "./sender_log.ts";
import type { FloorState, Moment } from "./verdict.ts";

/** An upper bound on how much two members can disagree about when an event was sent. */
const SLACK_MS = 60 * 60 * 1_000;
/** The time allowed for the members of two clusters to compare their logs after first contact. */
const MERGE_MS = 30_000;

/** The other side of a push/pull. */
export interface Partner {
  /** The latest Lamport time that the partner has seen. */
  readonly lTime: LamportTime;
  /** The number that identifies the partner's cluster. It is 0 if not known yet, and undefined for older agents. */
  readonly cluster: number | undefined;
  /** True if this node was already in the partner's member list. */
  readonly listsThisNode: boolean;
  readonly hasEvents: boolean;
  readonly join: JoinKind;
}

/**
 * The kind of join that triggered a push/pull:
 * - `skips`: a join that skips earlier events
 * - `replays`: a join with `-replay`
 * - `returns`: this node is rejoining its own cluster
 * - `none`: not a join by this node, for example because the other node connected
 */
export type JoinKind = "skips" | "replays" | "returns" | "none";

export class Floor implements FloorState {
  isSet = false;
  atMs = -Infinity;
  earliestMs = -Infinity;
  lTime: LamportTime = 0n;
  earlierTime: LamportTime = 0n;
  replays = false;
  /** Identifies the cluster, or is 0 if unknown. It is derived from the creation time, so smaller means older. */
  cluster = 0;
  /** Called after the floor (the cutoff for old events) or the cluster number changes. */
  onChanged: () => void = () => {};
  readonly #engine: SerfEngine;
  readonly #store: LogStore;
  #ringTime: LamportTime | undefined = undefined;
  /** The highest Lamport time of any skipped event. After a cluster merge, this can be higher than `lTime`. */
  #lastSkipped: LamportTime | undefined = undefined;
  /** When this node last discovered a new member. Used as the latest possible time of a cluster merge. */
  #metMs = -Infinity;
  /** When this node's membership began, on both clocks. Not set if it began before the last restart. */
  #began = { atMs: -Infinity, wallMs: -Infinity };
  /** The time of the push/pull that made this node a member. */
  #joinedMs = -Infinity;

  constructor(engine: SerfEngine, store: LogStore) {
    this.#engine = engine;
    this.#store = store;
  }

  /**
   * Events from older agents or push/pulls are skipped up to this Lamport time. Lamport times wrap around, so a
   * permanent cutoff would eventually block new events. It is therefore cleared once the ring buffer would reject such
   * old events anyway.
   */
  get ringTime(): LamportTime | undefined {
    const { eventClock, options } = this.#engine;
    const time = this.#ringTime;
    if (time !== undefined && eventClock.age(time) >= options.eventBuffer) this.#ringTime = undefined;
    return this.#ringTime;
  }

  /**
   * True while this node may need push/pulls to supply recent events. After `-replay` or a cluster merge, it does not
   * fetch earlier events from the logs, but should still receive those that remain in other members' ring buffers.
   */
  get takesCopies(): boolean {
    const { eventClock, options } = this.#engine;
    const { ringTime } = this;
    const lTime = later(this.#lastSkipped, this.lTime);
    const isInRing = eventClock.isUnused(lTime) || eventClock.age(lTime) < options.eventBuffer;
    return !this.isSet || isInRing && (ringTime === undefined || isAfter(lTime, ringTime));
  }

  /** True if this node discovered a new member so recently that a cluster merge may still be in progress. */
  get mayBeMerging(): boolean {
    return this.#engine.clock.nowMs() - this.#metMs < MERGE_MS;
  }

  /** Events up to this Lamport time may have been skipped. */
  get skippedTime(): LamportTime {
    return later(this.ringTime, this.lTime);
  }

  /**
   * Sets the initial cutoff for old events at startup.
   * @param earlierTime the highest Lamport time that this node saved to disk.
   */
  start(earlierTime: LamportTime): void {
    this.#engine.eventClock.witness(earlierTime);
    this.earliestMs = this.#engine.clock.nowMs();
    this.atMs = this.earliestMs;
    this.lTime = earlierTime;
    this.#ringTime = earlierTime;
    this.earlierTime = earlierTime;
  }

  /** Resumes the membership from before a restart. If no join time was saved, the startup time is used. */
  resume(cluster = 0, { atMs, earliestMs, lTime }: Moment & { earliestMs: number } = this): void {
    Object.assign(this, { isSet: true, cluster, atMs, earliestMs, lTime });
  }

  /**
   * The first push/pull makes this node a member, whichever side initiated it. After that, only a join without
   * `-replay` can move the cutoff for old events.
   */
  onPushPull(partner: Partner): void {
    this.replays ||= partner.join === "replays";
    if (!this.isSet) this.#begin(partner);
    else if (partner.join === "skips") this.#joinAgain(partner);
  }

  /**
   * Corrects the Lamport time recorded for this node's join. That time came from the first member contacted, which may
   * have been behind. If an event from before the join has a higher Lamport time, the higher time is used instead.
   *
   * Pass only actual events. The age in a `Head` is unreliable, because it depends on the wall clock after a restart.
   */
  onDated({ atMs, lTime }: Moment): void {
    const { clock, eventClock } = this.#engine;
    const began = this.#began;
    if (atMs >= began.atMs || !isAfter(lTime, this.lTime)) return;
    // The monotonic clock stops while the machine is suspended, so check the wall clock too.
    const isOld = clock.nowMs() - atMs > clock.wallMs() - began.wallMs;
    if (!isOld || !eventClock.witness(lTime)) return;
    this.#skipRing(lTime);
    this.#raise({ atMs, lTime });
  }

  /** Records that a log's events were skipped up to the given moment. */
  onSkipped({ lTime }: Moment): void {
    this.#lastSkipped = later(this.#lastSkipped, lTime);
  }

  /** Records that this node discovered a new member. */
  onNewMember(): void {
    this.#metMs = this.#engine.clock.nowMs();
  }

  /**
   * Detects a cluster merge. If the message comes from an older cluster, this node becomes part of that cluster.
   * @returns true if this node switched clusters.
   */
  onMessage({ from, cluster, members, time }: LogMessage): boolean {
    const { table, eventClock } = this.#engine;
    if (!this.isYoungerThan(cluster)) {
      this.adopt(cluster);
      return false;
    }
    // This node may hear about a merge before it hears about the other cluster's members.
    if (members > table.size || table.get(from) === undefined) this.onNewMember();
    const merge = { atMs: this.#metMs, lTime: eventClock.witness(time) ? time : this.lTime };
    // Hosts that boot together may form their own cluster before they find the main one. If they have no events yet,
    // treat this merge as their first join. This never applies to a member that resumed after a restart, even if it
    // formed a new cluster after an outage.
    const hasEvents = this.#anchored().some(({ events }) => events[0] && events[0].atMs <= merge.atMs);
    const isNewcomer = !hasEvents && this.#joinedMs > -Infinity;
    // A newcomer skips the other cluster's recent events, unless older agents are present. Their events carry no age,
    // and a merge may be noticed several seconds late, so events sent after the merge would be skipped too.
    if (isNewcomer && table.isAllModern) this.#skipRing(merge.lTime);
    this.#move(cluster, merge);
    return true;
  }

  /**
   * Called when a log is evicted. Other members may still offer its events, so move the cutoff for old events past them
   * to avoid delivering them twice.
   */
  onForgotten(last: Moment): void {
    const { clock, eventClock } = this.#engine;
    const lTime = eventClock.isUnused(last.lTime) ? this.lTime : last.lTime;
    this.#raise({ atMs: Math.min(clock.nowMs(), last.atMs + SLACK_MS), lTime });
  }

  /**
   * Chooses a number to identify the cluster, if it has none yet. The receiver of a request makes the choice, so that
   * all nodes that join through it get the same number.
   */
  found(): void {
    const { clock, random } = this.#engine;
    if (this.cluster === 0 && this.isSet) {
      this.adopt(Math.floor(Math.abs(clock.wallMs())) % 2 ** 42 * 1024 + random.below(1024) + 1);
    }
  }

  /**
   * Adopts the given cluster number if it belongs to an older cluster, or if this node has none yet. This does not
   * affect which events are skipped.
   */
  adopt(cluster: number): void {
    const isFirst = this.cluster === 0 && cluster !== 0 && this.isSet;
    if (!isFirst && !this.isYoungerThan(cluster)) return;
    this.cluster = cluster;
    this.onChanged();
  }

  isYoungerThan(cluster: number): boolean {
    return cluster !== 0 && cluster < this.cluster;
  }

  #begin({ lTime, cluster, listsThisNode, hasEvents, join }: Partner): void {
    const { broadcasts, clock, localName, options, table } = this.#engine;
    const nowMs = clock.nowMs();
    // If both nodes were alone and the other one connected, this node founded the cluster. A founder's membership dates
    // from its startup.
    const isFounder = join === "none" && !listsThisNode && table.size <= 2;
    const atMs = isFounder ? this.atMs : nowMs;
    this.#began = { atMs, wallMs: clock.wallMs() - (nowMs - atMs) };
    this.#joinedMs = nowMs;
    this.replays ||= join !== "skips" && options.replayOnReturn;
    // Skip the partner's existing events, unless this node is the founder and the partner is an older agent. Older
    // agents do not say when their events were sent, so the founder accepts them all.
    if (!(isFounder && cluster === undefined && hasEvents)) this.#skipRing(lTime);
    // Share the latest events that this node sent while it was alone, up to the capacity of the ring buffer.
    for (const log of this.#anchored().filter(({ id }) => isWrittenBy(id, localName))) {
      raiseMergePoint(log, log.head - options.eventBuffer);
      // Other members should skip the events up to `mergePoint`, so stop gossiping them. A member that accepted one
      // would expect all later events too.
      if (log.find(log.mergePoint) !== undefined) broadcasts.clear("event");
    }
    this.isSet = true;
    this.adopt(cluster ?? 0);
    this.#raise({ atMs, lTime });
  }

  /**
   * Handles a join when this node is already a member. If it is rejoining the same cluster, for example after a
   * partition, it must still receive the events it missed.
   */
  #joinAgain({ lTime, cluster = 0, listsThisNode }: Partner): void {
    const { clock, options } = this.#engine;
    const nowMs = clock.nowMs();
    // A join can contact several nodes, and the first to answer may not be in the cluster yet. A push/pull that follows
    // soon afterwards therefore counts as part of the first join.
    const isFirstJoin = nowMs - this.#joinedMs < options.memberlist.tcpTimeoutMs;
    const isOwn = cluster !== 0 && cluster === this.cluster;
    if (isOwn && !isFirstJoin || lTime === 0n) return;
    this.#ringTime = later(this.ringTime, lTime);
    const isForeign = !isOwn && cluster !== 0 && (isFirstJoin || this.cluster !== 0 && !listsThisNode);
    if (isForeign) this.#move(cluster, { atMs: nowMs, lTime });
    else this.onChanged();
  }

  /**
   * Moves this node into another cluster. That cluster's members will fetch only the recent events in this node's ring
   * buffer, and skip anything older.
   */
  #move(cluster: number, moment: Moment): void {
    const logs = this.#anchored();
    const top = logs.reduce((top, { last }) => later(top, last.lTime), 0n);
    const beforeRing = { atMs: Infinity, lTime: top - BigInt(this.#engine.options.eventBuffer) };
    for (const log of logs) raiseMergePoint(log, log.lastBefore(beforeRing));
    this.adopt(cluster);
    this.#raise(moment);
  }

  #anchored(): SenderLog[] {
    return [...this.#store.all()].filter(({ isAnchored }) => isAnchored);
  }

  #skipRing(lTime: LamportTime): void {
    if (!this.replays) this.#ringTime = later(this.ringTime, lTime);
  }

  #raise({ atMs, lTime }: Moment): void {
    this.atMs = Math.max(this.atMs, atMs);
    this.earliestMs = Math.max(this.earliestMs, atMs);
    this.lTime = later(this.lTime, lTime);
    this.onChanged();
  }
}

/** Marks the events up to `number` for other members to skip, along with any that this node no longer stores. */
function raiseMergePoint(log: SenderLog, number: number): void {
  log.mergePoint = Math.max(log.mergePoint, number, (log.events[0]?.number ?? log.head + 1) - 1);
}

function later(a: LamportTime | undefined, b: LamportTime): LamportTime {
  return a !== undefined && isAfter(a, b) ? a : b;
}
