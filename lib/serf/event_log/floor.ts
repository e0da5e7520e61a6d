/**
 * Sets the floor of this node's membership, for verdict.ts. No change of it makes an old event owed. See protocol.md D.14.
 *
 * When two clusters merge, their members have joined long ago. So each cluster has a number. The members of the younger
 * one take the number of the older one, raise their floor to the merge, and set merge points in their own logs for the other side.
 */
import type { SerfEngine } from "../engine.ts";
import { isAfter, type LamportTime } from "../lamport/lamport_clock.ts";
import { isWrittenBy } from "./log_id.ts";
import type { LogMessage } from "./log_messages.ts";
import type { LogStore } from "./log_store.ts";
import type { SenderLog } from "./sender_log.ts";
import type { FloorState, Moment } from "./verdict.ts";

/** More than the times that two members have for one event can differ. */
const SLACK_MS = 60 * 60 * 1_000;
/** Within this time after they have met, the members of two clusters have compared their logs. */
const MERGE_MS = 30_000;

/** The other side of a push/pull. */
export interface Partner {
  /** The last Lamport time that it knows. */
  readonly lTime: LamportTime;
  /** Undefined for an older member. 0 if it does not know the number of its cluster. */
  readonly cluster: number | undefined;
  /** True if it has listed this node before. */
  readonly listsThisNode: boolean;
  readonly hasEvents: boolean;
  readonly join: JoinKind;
}

/** A join that skips the earlier events, one with `-replay`, or one with the own cluster. `none`: this node is called. */
export type JoinKind = "skips" | "replays" | "returns" | "none";

export class Floor implements FloorState {
  isSet = false;
  atMs = -Infinity;
  earliestMs = -Infinity;
  lTime: LamportTime = 0n;
  earlierTime: LamportTime = 0n;
  replays = false;
  /** When the cluster was founded, by the wall clock. The smaller number is older. 0 until this node knows it. */
  cluster = 0;
  /** Called after a change of the floor or of the cluster. */
  onChanged: () => void = () => {};
  readonly #engine: SerfEngine;
  readonly #store: LogStore;
  #ringTime: LamportTime | undefined = undefined;
  /** The latest Lamport time up to which a log was skipped. After a merge, it can be above the floor. */
  #lastSkipped: LamportTime | undefined = undefined;
  /** When this node last listed a member that was new to it. If there was a merge, it has happened by then. */
  #metMs = -Infinity;
  /** The first floor of the membership, if it has begun in this run. */
  #began = { atMs: -Infinity, wallMs: -Infinity };
  /** The time of its first push/pull. */
  #joinedMs = -Infinity;

  constructor(engine: SerfEngine, store: LogStore) {
    this.#engine = engine;
    this.#store = store;
  }

  /** Undefined once the ring refuses these times by itself. They can come again, because Lamport times continue at 0. */
  get ringTime(): LamportTime | undefined {
    const { eventClock, options } = this.#engine;
    const time = this.#ringTime;
    if (time !== undefined && eventClock.age(time) >= options.eventBuffer) this.#ringTime = undefined;
    return this.#ringTime;
  }

  /** True while the rings of others can have events that the logs skip, but that this node is owed as copies. */
  get takesCopies(): boolean {
    const { eventClock, options } = this.#engine;
    const { ringTime } = this;
    const lTime = later(this.#lastSkipped, this.lTime);
    const isInRing = eventClock.isUnused(lTime) || eventClock.age(lTime) < options.eventBuffer;
    return !this.isSet || isInRing && (ringTime === undefined || isAfter(lTime, ringTime));
  }

  /** True if this node has listed a new member so recently that a merge may still go on. */
  get mayBeMerging(): boolean {
    return this.#engine.clock.nowMs() - this.#metMs < MERGE_MS;
  }

  /** The events up to this Lamport time may have been skipped. */
  get skippedTime(): LamportTime {
    return later(this.ringTime, this.lTime);
  }

  /** Call this method at the start. @param earlierTime the highest Lamport time that the files of this node know. */
  start(earlierTime: LamportTime): void {
    this.#engine.eventClock.witness(earlierTime);
    this.earliestMs = this.#engine.clock.nowMs();
    this.atMs = this.earliestMs;
    this.lTime = earlierTime;
    this.#ringTime = earlierTime;
    this.earlierTime = earlierTime;
  }

  /** Continues a membership. Without a file of positions, its floor is the start. */
  resume(cluster = 0, { atMs, earliestMs, lTime }: Moment & { earliestMs: number } = this): void {
    Object.assign(this, { isSet: true, cluster, atMs, earliestMs, lTime });
  }

  /** The first push/pull begins the membership, whoever has called. Later ones count only in a join without `-replay`. */
  onPushPull(partner: Partner): void {
    this.replays ||= partner.join === "replays";
    if (!this.isSet) this.#begin(partner);
    else if (partner.join === "skips") this.#joinAgain(partner);
  }

  /**
   * The first partner can have been behind. So an event from before the membership raises the floor to its Lamport time.
   * Heads do not count: after a restart, their ages depend on a wall clock.
   */
  onDated({ atMs, lTime }: Moment): void {
    const { clock, eventClock } = this.#engine;
    const began = this.#began;
    if (atMs >= began.atMs || !isAfter(lTime, this.lTime)) return;
    // The monotonic clock stands still while the machine is suspended, so the wall clock must agree.
    const isOld = clock.nowMs() - atMs > clock.wallMs() - began.wallMs;
    if (!isOld || !eventClock.witness(lTime)) return;
    this.#skipRing(lTime);
    this.#raise({ atMs, lTime });
  }

  /** Records that events of a log were skipped, which were sent by this moment. */
  onSkipped({ lTime }: Moment): void {
    this.#lastSkipped = later(this.#lastSkipped, lTime);
  }

  /** Records that this node has listed a member that was new to it. */
  onNewMember(): void {
    this.#metMs = this.#engine.clock.nowMs();
  }

  /** @returns true if the sender's cluster is older, so that this node now belongs to it. */
  onMessage({ from, cluster, members, time }: LogMessage): boolean {
    const { table, eventClock } = this.#engine;
    if (!this.isYoungerThan(cluster)) {
      this.adopt(cluster);
      return false;
    }
    // The news of the merge can be faster than that of the members.
    if (members > table.size || table.get(from) === undefined) this.onNewMember();
    const merge = { atMs: this.#metMs, lTime: eventClock.witness(time) ? time : this.lTime };
    // Hosts that boot together can meet each other first. Without events of their own, they count as newcomers.
    // A restarted member is not a newcomer, even if it has founded a cluster again after an outage.
    const hasEvents = this.#anchored().some(({ events }) => events[0] && events[0].atMs <= merge.atMs);
    const isNewcomer = !hasEvents && this.#joinedMs > -Infinity;
    // The news can be seconds late. Events of older members have no age, so those since the merge would be skipped too.
    if (isNewcomer && table.isAllModern) this.#skipRing(merge.lTime);
    this.#move(cluster, merge);
    return true;
  }

  /** Raises the floor past the last event of a forgotten log, because other members can still have its events. */
  onForgotten(last: Moment): void {
    const { clock, eventClock } = this.#engine;
    const lTime = eventClock.isUnused(last.lTime) ? this.lTime : last.lTime;
    this.#raise({ atMs: Math.min(clock.nowMs(), last.atMs + SLACK_MS), lTime });
  }

  /** Chooses a number if the cluster has none. Only a node that is asked does this, so that all its joiners get the same. */
  found(): void {
    const { clock, random } = this.#engine;
    if (this.cluster === 0 && this.isSet) {
      this.adopt(Math.floor(Math.abs(clock.wallMs())) % 2 ** 42 * 1024 + random.below(1024) + 1);
    }
  }

  /** Takes the number of a cluster if it is older, or if this node has none. The floor stays. */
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
    // If a single node joins this one, this one has been the cluster since its start.
    const isFounder = join === "none" && !listsThisNode && table.size <= 2;
    const atMs = isFounder ? this.atMs : nowMs;
    this.#began = { atMs, wallMs: clock.wallMs() - (nowMs - atMs) };
    this.#joinedMs = nowMs;
    this.replays ||= join !== "skips" && options.replayOnReturn;
    // An older node does not tell the ages of its events, so the founder takes them all.
    if (!(isFounder && cluster === undefined && hasEvents)) this.#skipRing(lTime);
    // The cluster gets the last events that this node has sent alone, as many as a ring holds.
    for (const log of this.#anchored().filter(({ id }) => isWrittenBy(id, localName))) {
      raiseMergePoint(log, log.head - options.eventBuffer);
      // Gossip must not carry an event below the merge point: a member that accepts it is owed all later ones of its log.
      if (log.find(log.mergePoint) !== undefined) broadcasts.clear("event");
    }
    this.isSet = true;
    this.adopt(cluster ?? 0);
    this.#raise({ atMs, lTime });
  }

  /** A join with the own cluster, for example after a partition, must not skip what this node has missed. */
  #joinAgain({ lTime, cluster = 0, listsThisNode }: Partner): void {
    const { clock, options } = this.#engine;
    const nowMs = clock.nowMs();
    // The first join can still run, and its first contact may have been alone.
    const isFirstJoin = nowMs - this.#joinedMs < options.memberlist.tcpTimeoutMs;
    const isOwn = cluster !== 0 && cluster === this.cluster;
    if (isOwn && !isFirstJoin || lTime === 0n) return;
    this.#ringTime = later(this.ringTime, lTime);
    const isForeign = !isOwn && cluster !== 0 && (isFirstJoin || this.cluster !== 0 && !listsThisNode);
    if (isForeign) this.#move(cluster, { atMs: nowMs, lTime });
    else this.onChanged();
  }

  /** The other cluster can fetch the events of the ring that this node has, and skips the earlier ones. */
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

/** Raises the merge point to `number`, and at least to the last event that this node no longer has. */
function raiseMergePoint(log: SenderLog, number: number): void {
  log.mergePoint = Math.max(log.mergePoint, number, (log.events[0]?.number ?? log.head + 1) - 1);
}

function later(a: LamportTime | undefined, b: LamportTime): LamportTime {
  return a !== undefined && isAfter(a, b) ? a : b;
}
