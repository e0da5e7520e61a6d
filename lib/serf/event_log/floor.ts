/**
 * Tracks the floor, which is this node's cutoff for old user events. The floor is normally the time when the node
 * joined, and verdict.ts skips any earlier events. An event that is too old stays too old, even if the floor changes.
 * See protocol.md D.14.
 *
 * When two clusters merge, neither side should receive the other's old events. Join times alone cannot ensure this, so
 * each cluster has a unique ID that lets members detect a merge. Members of the younger cluster then:
 * - adopt the older cluster's ID
 * - raise their floor to the time of the merge
 * - set a merge point in each log, marking the last event that the older cluster should skip
 */
import type { SerfEngine } from "../engine.ts";
import { isAfter, type LamportTime } from "../lamport/lamport_clock.ts";
import { isWrittenBy } from "./log_id.ts";
import type { LogMessage } from "./log_messages.ts";
import type { LogStore } from "./log_store.ts";
import type { SenderLog } from "./sender_log.ts";
import type { FloorState, Moment } from "./verdict.ts";

/** The maximum difference between two members' estimates of when an event was sent. */
const SLACK_MS = 60 * 60 * 1_000;
/** The time allowed for the members of two clusters to compare their logs after first contact. */
const MERGE_MS = 30_000;

/** The peer on the other side of a push/pull. */
export interface Partner {
  /** The latest Lamport time that the peer has seen. */
  readonly lTime: LamportTime;
  /**
   * The peer's cluster ID. The value is 0 if the ID is not known yet, or undefined if the peer is a standard
   * member.
   */
  readonly cluster: number | undefined;
  /** True if this node was already in the peer's member list. */
  readonly listsThisNode: boolean;
  readonly hasEvents: boolean;
  readonly join: JoinKind;
}

/**
 * The kind of join that triggered a push/pull:
 * - `skips`: a join that skips earlier events
 * - `replays`: a join with `-replay`
 * - `returns`: this node is rejoining its own cluster
 * - `none`: this node is not joining (for example, the peer initiated the push/pull)
 */
export type JoinKind = "skips" | "replays" | "returns" | "none";

export class Floor implements FloorState {
  isSet = false;
  atMs = -Infinity;
  earliestMs = -Infinity;
  lTime: LamportTime = 0n;
  earlierTime: LamportTime = 0n;
  replays = false;
  /** The cluster's ID, or 0 if unknown. IDs are based on creation time, so an older cluster has a lower ID. */
  cluster = 0;
  /** Called when the cutoff for old events changes, or when this node gets a new cluster ID. */
  onChanged: () => void = () => {};
  readonly #engine: SerfEngine;
  readonly #store: LogStore;
  #ringTime: LamportTime | undefined = undefined;
  /** The highest Lamport time of any skipped event. After a cluster merge, this can be higher than `lTime`. */
  #lastSkipped: LamportTime | undefined = undefined;
  /** The time when this node last discovered a new member. If clusters merged, they did so no later than this time. */
  #metMs = -Infinity;
  /** When this node became a member, in both monotonic and wall-clock time. Not restored after a restart. */
  #began = { atMs: -Infinity, wallMs: -Infinity };
  /** The time of the push/pull that made this node a member. */
  #joinedMs = -Infinity;

  constructor(engine: SerfEngine, store: LogStore) {
    this.#engine = engine;
    this.#store = store;
  }

  /**
   * The Lamport time cutoff for events that come from standard members or from push/pulls. Events up to this time are
   * skipped.
   *
   * Lamport times wrap around, so a permanent cutoff would eventually block new events. The cutoff is therefore cleared
   * once the buffer of recent events would reject the old events anyway.
   */
  get ringTime(): LamportTime | undefined {
    const { eventClock, options } = this.#engine;
    const time = this.#ringTime;
    if (time !== undefined && eventClock.age(time) >= options.eventBuffer) this.#ringTime = undefined;
    return this.#ringTime;
  }

  /**
   * True if this node may still need the recent events included in push/pulls. After a cluster merge or a join with
   * `-replay`, the node gets earlier events from push/pulls instead of fetching them from the logs.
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

  /** Restores the cluster ID and join time after a restart. The join time defaults to the startup time. */
  resume(cluster = 0, { atMs, earliestMs, lTime }: Moment & { earliestMs: number } = this): void {
    Object.assign(this, { isSet: true, cluster, atMs, earliestMs, lTime });
  }

  /**
   * Updates the cutoff for old events after a push/pull. The first push/pull sets the cutoff, no matter which side
   * initiated it. Later push/pulls move the cutoff only during a join without `-replay`.
   */
  onPushPull(partner: Partner): void {
    this.replays ||= partner.join === "replays";
    if (!this.isSet) this.#begin(partner);
    else if (partner.join === "skips") this.#joinAgain(partner);
  }

  /**
   * Corrects the Lamport time recorded for this node's join. That time came from the first member contacted, whose
   * clock may have been behind. For example, suppose the join was recorded at Lamport time 5. If an event sent before
   * the join has time 8, the join time becomes 8.
   *
   * The send time must come from an event that this node received. Do not compute it from a peer's summary of a log
   * (`Head.ageMs`), because after a restart that value depends on the wall clock and is unreliable.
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
    // Hosts that boot together may form a separate cluster before finding the main one. If that separate cluster has no
    // events yet, treat this node as a newcomer that is joining for the first time. A node that was already a member
    // before restarting is never a newcomer.
    const hasEvents = this.#anchored().some(({ events }) => events[0] && events[0].atMs <= merge.atMs);
    const isNewcomer = !hasEvents && this.#joinedMs > -Infinity;
    // A newcomer skips the other cluster's recent events, unless there is a standard member. Those members do
    // not report when an event was sent. Without that information, skipping old events would also drop new ones sent
    // during the few seconds that it takes to detect a merge.
    if (isNewcomer && table.isAllExtended) this.#skipRing(merge.lTime);
    this.#move(cluster, merge);
    return true;
  }

  /**
   * Advances the cutoff for old events when a log is evicted. Otherwise, this node could fetch the evicted events from
   * another member and deliver them twice.
   */
  onForgotten(last: Moment): void {
    const { clock, eventClock } = this.#engine;
    const lTime = eventClock.isUnused(last.lTime) ? this.lTime : last.lTime;
    this.#raise({ atMs: Math.min(clock.nowMs(), last.atMs + SLACK_MS), lTime });
  }

  /**
   * Generates an ID for the cluster if there is none yet. Called when this node receives a request, so that all nodes
   * that join through this node get the same ID.
   */
  found(): void {
    const { clock, random } = this.#engine;
    if (this.cluster === 0 && this.isSet) {
      this.adopt(Math.floor(Math.abs(clock.wallMs())) % 2 ** 42 * 1024 + random.below(1024) + 1);
    }
  }

  /**
   * Adopts the given cluster ID if this node has no ID yet, or if the ID belongs to an older cluster. Adopting an ID
   * does not affect which events are skipped.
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
    // When one standalone node joins another, the node that accepted the connection is the cluster's founder. The
    // founder counts as a member from the time it started.
    const isFounder = join === "none" && !listsThisNode && table.size <= 2;
    const atMs = isFounder ? this.atMs : nowMs;
    this.#began = { atMs, wallMs: clock.wallMs() - (nowMs - atMs) };
    this.#joinedMs = nowMs;
    this.replays ||= join !== "skips" && options.replayOnReturn;
    // Skip the events that the peer already has. As an exception, a cluster's founder accepts them all if the peer is
    // a standard member, because those members do not report when an event was sent.
    if (!(isFounder && cluster === undefined && hasEvents)) this.#skipRing(lTime);
    // Let other members fetch the latest events that this node sent before joining. The limit is `eventBuffer` events.
    for (const log of this.#anchored().filter(({ id }) => isWrittenBy(id, localName))) {
      raiseMergePoint(log, log.head - options.eventBuffer);
      // Stop gossiping the events up to `mergePoint`, which other members should skip. If a member accepted one of
      // these events, it would expect every later event too.
      if (log.find(log.mergePoint) !== undefined) broadcasts.clear("event");
    }
    this.isSet = true;
    this.adopt(cluster ?? 0);
    this.#raise({ atMs, lTime });
  }

  /**
   * Handles a join when this node already belongs to a cluster. If the node is rejoining that cluster, for example
   * after a partition, it must still receive the events that it missed.
   */
  #joinAgain({ lTime, cluster = 0, listsThisNode }: Partner): void {
    const { clock, options } = this.#engine;
    const nowMs = clock.nowMs();
    // Treat push/pulls that happen soon after the first one as part of the same join. A join can contact several nodes,
    // and the first node to answer may not be in the cluster yet.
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

/**
 * Raises the log's merge point so that other members skip the events up to `number`. Events that this node no longer
 * stores are skipped too.
 */
function raiseMergePoint(log: SenderLog, number: number): void {
  log.mergePoint = Math.max(log.mergePoint, number, (log.events[0]?.number ?? log.head + 1) - 1);
}

function later(a: LamportTime | undefined, b: LamportTime): LamportTime {
  return a !== undefined && isAfter(a, b) ? a : b;
}
