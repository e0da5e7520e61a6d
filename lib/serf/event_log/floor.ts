/**
 * Tracks the floor, which is this node's cutoff for old user events. The floor is normally the time when the node
 * joined, and verdict.ts skips events sent before it. Changing the floor never makes an old event deliverable. See
 * protocol.md D.14.
 *
 * When two clusters merge, the join time is not enough to stop each side from receiving the other's old events. Each
 * cluster therefore has a unique number, which lets members detect a merge. Members of the younger cluster then:
 * - adopt the older cluster's number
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
  /**
   * The number that identifies the cluster, or 0 if unknown. The number is based on the creation time, so older
   * clusters have smaller numbers.
   */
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
  /** When this node became a member, in both monotonic and wall-clock time. Not restored after a restart. */
  #began = { atMs: -Infinity, wallMs: -Infinity };
  /** The time of the push/pull that made this node a member. */
  #joinedMs = -Infinity;

  constructor(engine: SerfEngine, store: LogStore) {
    this.#engine = engine;
    this.#store = store;
  }

  /**
   * The Lamport time cutoff for events that come from older agents or from push/pulls. Events up to this time are
   * skipped.
   *
   * The cutoff is cleared once those events are too old for the ring buffer to accept. A permanent cutoff would
   * eventually block new events, because Lamport times wrap around.
   */
  get ringTime(): LamportTime | undefined {
    const { eventClock, options } = this.#engine;
    const time = this.#ringTime;
    if (time !== undefined && eventClock.age(time) >= options.eventBuffer) this.#ringTime = undefined;
    return this.#ringTime;
  }

  /**
   * True if this node may still need recent events from push/pulls. This happens after a cluster merge or a join with
   * `-replay`. In both cases, earlier events come from other members' ring buffers instead of from the logs.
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
   * Updates the cutoff for old events after a push/pull. The first push/pull sets the cutoff, no matter which side
   * connected. Later push/pulls move the cutoff only during a join without `-replay`.
   */
  onPushPull(partner: Partner): void {
    this.replays ||= partner.join === "replays";
    if (!this.isSet) this.#begin(partner);
    else if (partner.join === "skips") this.#joinAgain(partner);
  }

  /**
   * Uses an event to correct the Lamport time at which this node joined. The original value came from the first member
   * contacted, whose clock may have been behind. If an event sent before the join has a higher Lamport time, that time
   * is used instead.
   *
   * Do not call this with a `Head`. After a restart, a head's age depends on the wall clock and is unreliable.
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
    // Hosts that boot together may form a separate cluster before finding the main one. If no events have been sent
    // yet, treat the merge as this node's first join. A restarted node that resumed its membership never counts as a
    // newcomer, even if it formed a new cluster after an outage.
    const hasEvents = this.#anchored().some(({ events }) => events[0] && events[0].atMs <= merge.atMs);
    const isNewcomer = !hasEvents && this.#joinedMs > -Infinity;
    // A newcomer normally skips the other cluster's recent events. This is unsafe with older agents, which do not
    // report when an event was sent. Detecting a merge can take several seconds, and events sent during that delay
    // would be lost.
    if (isNewcomer && table.isAllModern) this.#skipRing(merge.lTime);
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
   * Assigns the cluster its identifying number, if it has none yet. The member that receives a request picks the
   * number. That way, all nodes that join through the same member get the same number.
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
    // When one standalone node joins another, the node that accepted the connection is the cluster's founder. The
    // founder counts as a member from the time it started.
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
      // Stop gossiping the events up to `mergePoint`, which other members should skip. If a member accepted one of
      // these events, it would expect every later event too.
      if (log.find(log.mergePoint) !== undefined) broadcasts.clear("event");
    }
    this.isSet = true;
    this.adopt(cluster ?? 0);
    this.#raise({ atMs, lTime });
  }

  /**
   * Handles a join when this node is already a member. Rejoining the same cluster (after a partition, for example) must
   * not cause missed events to be skipped.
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
