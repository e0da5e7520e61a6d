/**
 * Tracks this node's floor: the point in time from which it should receive user events. verdict.ts checks events
 * against the floor. Changing the floor never makes an old event deliverable. See protocol.md D.14.
 *
 * Join times are not enough when two clusters merge, because the members on both sides joined long ago. Each cluster
 * therefore has a number. Members of the younger cluster adopt the older cluster's number and raise their floor to the
 * time of the merge. They also set a merge point in each log, which tells the other side what to skip.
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
  /** The partner's cluster number: 0 if it does not know the number yet, or undefined if it is an older agent. */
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
  /** The cluster number, or 0 if unknown. It is based on the wall-clock creation time, so smaller means older. */
  cluster = 0;
  /** Called after the floor or the cluster number changes. */
  onChanged: () => void = () => {};
  readonly #engine: SerfEngine;
  readonly #store: LogStore;
  #ringTime: LamportTime | undefined = undefined;
  /** The highest Lamport time skipped in any log. After a cluster merge, this can be above the floor. */
  #lastSkipped: LamportTime | undefined = undefined;
  /** When this node last discovered a new member. Any cluster merge happened no later than this. */
  #metMs = -Infinity;
  /** The initial floor, if this node became a member during the current run. */
  #began = { atMs: -Infinity, wallMs: -Infinity };
  /** The time of the push/pull that made this node a member. */
  #joinedMs = -Infinity;

  constructor(engine: SerfEngine, store: LogStore) {
    this.#engine = engine;
    this.#store = store;
  }

  /**
   * The floor for unnumbered events. It is cleared once the ring buffer would reject such old events anyway, because
   * Lamport times wrap around and can be reused.
   */
  get ringTime(): LamportTime | undefined {
    const { eventClock, options } = this.#engine;
    const time = this.#ringTime;
    if (time !== undefined && eventClock.age(time) >= options.eventBuffer) this.#ringTime = undefined;
    return this.#ringTime;
  }

  /**
   * True while other members' ring buffers may hold events that this node skipped in the logs but should still receive
   * as copies.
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

  /** Initializes the floor at startup. @param earlierTime the highest Lamport time that this node saved to disk. */
  start(earlierTime: LamportTime): void {
    this.#engine.eventClock.witness(earlierTime);
    this.earliestMs = this.#engine.clock.nowMs();
    this.atMs = this.earliestMs;
    this.lTime = earlierTime;
    this.#ringTime = earlierTime;
    this.earlierTime = earlierTime;
  }

  /** Resumes an earlier membership. If there is no position file, the floor defaults to the startup time. */
  resume(cluster = 0, { atMs, earliestMs, lTime }: Moment & { earliestMs: number } = this): void {
    Object.assign(this, { isSet: true, cluster, atMs, earliestMs, lTime });
  }

  /**
   * The first push/pull makes this node a member, whichever side initiated it. A later push/pull affects the floor only
   * if it is part of a join without `-replay`.
   */
  onPushPull(partner: Partner): void {
    this.replays ||= partner.join === "replays";
    if (!this.isSet) this.#begin(partner);
    else if (partner.join === "skips") this.#joinAgain(partner);
  }

  /**
   * Raises the floor to an event's Lamport time if the event predates this node's join. This is needed because the
   * first push/pull partner may have been behind. Log heads are not used for this, since their ages depend on a wall
   * clock after a restart.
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

  /** @returns true if the sender's cluster is older, in which case this node has now switched to it. */
  onMessage({ from, cluster, members, time }: LogMessage): boolean {
    const { table, eventClock } = this.#engine;
    if (!this.isYoungerThan(cluster)) {
      this.adopt(cluster);
      return false;
    }
    // This node may hear about a merge before it hears about the other cluster's members.
    if (members > table.size || table.get(from) === undefined) this.onNewMember();
    const merge = { atMs: this.#metMs, lTime: eventClock.witness(time) ? time : this.lTime };
    // Hosts that boot together may find each other before they find the main cluster. Treat them as newcomers if they
    // have no events yet. A restarted member is never a newcomer, even if it formed a new cluster after an outage.
    const hasEvents = this.#anchored().some(({ events }) => events[0] && events[0].atMs <= merge.atMs);
    const isNewcomer = !hasEvents && this.#joinedMs > -Infinity;
    // A merge may be noticed several seconds late. Events from older agents carry no age, so skipping the ring buffer
    // in a mixed cluster would also drop events sent since the merge.
    if (isNewcomer && table.isAllModern) this.#skipRing(merge.lTime);
    this.#move(cluster, merge);
    return true;
  }

  /** Raises the floor past the last event of an evicted log, because other members may still offer its events. */
  onForgotten(last: Moment): void {
    const { clock, eventClock } = this.#engine;
    const lTime = eventClock.isUnused(last.lTime) ? this.lTime : last.lTime;
    this.#raise({ atMs: Math.min(clock.nowMs(), last.atMs + SLACK_MS), lTime });
  }

  /**
   * Chooses a cluster number if there is none yet. Only the node that receives a request does this, so that all the
   * nodes joining it get the same number.
   */
  found(): void {
    const { clock, random } = this.#engine;
    if (this.cluster === 0 && this.isSet) {
      this.adopt(Math.floor(Math.abs(clock.wallMs())) % 2 ** 42 * 1024 + random.below(1024) + 1);
    }
  }

  /** Adopts a cluster number if it is older, or if this node has none yet. The floor does not change. */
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
    // If a lone node joins this one, this node is the founder and counts as a member since startup.
    const isFounder = join === "none" && !listsThisNode && table.size <= 2;
    const atMs = isFounder ? this.atMs : nowMs;
    this.#began = { atMs, wallMs: clock.wallMs() - (nowMs - atMs) };
    this.#joinedMs = nowMs;
    this.replays ||= join !== "skips" && options.replayOnReturn;
    // An older agent does not report event ages, so the founder accepts all of its events.
    if (!(isFounder && cluster === undefined && hasEvents)) this.#skipRing(lTime);
    // Share the latest events that this node sent while it was alone, up to the capacity of the ring buffer.
    for (const log of this.#anchored().filter(({ id }) => isWrittenBy(id, localName))) {
      raiseMergePoint(log, log.head - options.eventBuffer);
      // Don't gossip events from before the merge point: a member that accepted one would expect all later ones too.
      if (log.find(log.mergePoint) !== undefined) broadcasts.clear("event");
    }
    this.isSet = true;
    this.adopt(cluster ?? 0);
    this.#raise({ atMs, lTime });
  }

  /** Handles a later join. Rejoining the same cluster, for example after a partition, must not skip missed events. */
  #joinAgain({ lTime, cluster = 0, listsThisNode }: Partner): void {
    const { clock, options } = this.#engine;
    const nowMs = clock.nowMs();
    // The first join may still be in progress, and the first node it reached may not have been in the cluster.
    const isFirstJoin = nowMs - this.#joinedMs < options.memberlist.tcpTimeoutMs;
    const isOwn = cluster !== 0 && cluster === this.cluster;
    if (isOwn && !isFirstJoin || lTime === 0n) return;
    this.#ringTime = later(this.ringTime, lTime);
    const isForeign = !isOwn && cluster !== 0 && (isFirstJoin || this.cluster !== 0 && !listsThisNode);
    if (isForeign) this.#move(cluster, { atMs: nowMs, lTime });
    else this.onChanged();
  }

  /** Merges into another cluster. Its members can fetch the events in this node's ring buffer, but skip older ones. */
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

/** Raises the merge point to `number`, or further if needed to cover the events that this node no longer stores. */
function raiseMergePoint(log: SenderLog, number: number): void {
  log.mergePoint = Math.max(log.mergePoint, number, (log.events[0]?.number ?? log.head + 1) - 1);
}

function later(a: LamportTime | undefined, b: LamportTime): LamportTime {
  return a !== undefined && isAfter(a, b) ? a : b;
}
