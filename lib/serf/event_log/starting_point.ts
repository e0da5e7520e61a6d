/**
 * Decides which events were sent before this node belonged to its cluster. It does not fetch them, and does not report
 * them as missed. See protocol.md D.14.
 *
 * A node tells others when it has joined, and they tell it where each log begins for it. When two clusters merge, that
 * is not enough: their members have joined long ago. So each cluster has a number, and the members of the younger one
 * take the number of the older one. With it, they move their starting point to the merge, and mark their own logs.
 */
import type { SerfEngine } from "../engine.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import type { LogStore } from "./log_store.ts";
import type { Moment } from "./sender_log.ts";

const NEVER: Moment = { atMs: -Infinity, lTime: 0n };
const LAMPORT_TIME_MAX = 2n ** 64n - 1n;
/** More than the times that two members have for one event can differ. */
const SLACK_MS = 60 * 60 * 1_000;

export class StartingPoint {
  /** When the cluster was founded, by the wall clock. The smaller number is older. 0 until this node knows it. */
  cluster = 0;
  /** Events before this moment are not for this node, unless it knows their log. */
  joined: Moment = NEVER;
  /** When this node last listed a member that was new to it. If there was a merge, it has happened by then. */
  met: Moment = NEVER;
  /** Called after a change of {@linkcode cluster} or {@linkcode joined}. */
  onChanged: () => void = () => {};
  readonly #engine: SerfEngine;
  readonly #store: LogStore;
  #isRestored = false;
  #snapshotTime: LamportTime = 0n;

  constructor(engine: SerfEngine, store: LogStore) {
    this.#engine = engine;
    this.#store = store;
  }

  /** False until this node has exchanged its state with another member. It fetches nothing before that. */
  get isKnown(): boolean {
    return this.#isRestored || this.#engine.memberlist.standing !== "new";
  }

  /** True during the push/pull that makes this node a member of a cluster. */
  get isJoining(): boolean {
    return !this.#isRestored && this.#engine.memberlist.standing === "joining";
  }

  /** The last Lamport time that the cluster has used, as far as this node knows. */
  get time(): LamportTime {
    return later(this.#engine.eventClock.time - 1n, this.joinedTime);
  }

  /** The Lamport time of the starting point; 0 until it is known. */
  get joinedTime(): LamportTime {
    return this.joined.lTime === LAMPORT_TIME_MAX ? 0n : this.joined.lTime;
  }

  /** After a restart without positions, only the Lamport time of the snapshot tells what was delivered. */
  followSnapshot(lTime: LamportTime): void {
    this.joined = { atMs: this.#engine.clock.nowMs(), lTime };
    this.#snapshotTime = lTime;
  }

  /** Continues as the member of an earlier run. */
  restore(cluster: number, joined: Moment): void {
    this.cluster = cluster;
    this.joined = this.met = joined;
    this.#isRestored = true;
  }

  /** Records that this node has listed a member that was new to it. */
  onStranger(): void {
    this.met = { atMs: this.#engine.clock.nowMs(), lTime: this.time };
  }

  /** Chooses a number if the cluster has none. Only a node that is asked does this, so that all its joiners get the same. */
  found(): void {
    const { clock, random } = this.#engine;
    if (this.cluster === 0 && this.isKnown) {
      this.adopt(Math.floor(Math.abs(clock.wallMs())) % 2 ** 42 * 1024 + random.below(1024) + 1);
    }
  }

  /** Takes the number of a cluster if it is older, or if this node has none. Events are not affected. */
  adopt(cluster: number): void {
    const isFirst = this.cluster === 0 && cluster !== 0 && this.isKnown;
    if (!isFirst && !this.isYoungerThan(cluster)) return;
    this.cluster = cluster;
    this.onChanged();
  }

  isYoungerThan(cluster: number): boolean {
    return cluster !== 0 && cluster < this.cluster;
  }

  /** Without a number of its own, this node takes a cluster for another one only while its first join can still run. */
  isForeign(cluster: number): boolean {
    const { clock, options } = this.#engine;
    const isNew = clock.nowMs() - this.joined.atMs < options.memberlist.tcpTimeoutMs;
    return cluster !== 0 && cluster !== this.cluster && (this.cluster !== 0 || isNew);
  }

  /** Makes this moment the starting point, until {@linkcode join} knows its Lamport time. */
  beginJoin(): void {
    this.joined = { atMs: this.#engine.clock.nowMs(), lTime: LAMPORT_TIME_MAX };
  }

  /** Makes this moment the starting point. @param lTime the last Lamport time that the joined cluster has used. */
  join(cluster: number, lTime: LamportTime): void {
    this.#move(cluster, { atMs: this.#engine.clock.nowMs(), lTime: later(lTime, this.#snapshotTime) });
  }

  /** Makes this node a member of an older cluster. @param lTime the {@linkcode time} of a member of that cluster. */
  merge(cluster: number, lTime: LamportTime): void {
    this.#move(cluster, { atMs: this.met.atMs, lTime: later(lTime, this.joined.lTime) });
  }

  /**
   * Moves the starting point past the last event of a forgotten log. If this node has been away for days, the log may
   * have continued, and others still have the events that this node has delivered.
   */
  advance(last: Moment): void {
    const { atMs, lTime } = this.joined, { time } = this;
    this.joined = {
      atMs: Math.max(atMs, last.atMs + SLACK_MS),
      lTime: later(lTime, last.lTime < time ? last.lTime : time),
    };
    this.onChanged();
  }

  #move(cluster: number, joined: Moment): void {
    this.joined = joined;
    this.adopt(cluster);
    // The other cluster gets the events of the ring, as with HashiCorp's agents.
    const beforeRing = {
      atMs: joined.atMs,
      lTime: this.met.lTime - BigInt(this.#engine.options.eventBuffer),
    };
    for (const log of this.#store.all()) {
      // A node that joins for the first time can already have events of its new cluster.
      if (this.isJoining && !log.isLocal) continue;
      log.mark = Math.max(log.mark, log.lastBefore(beforeRing));
    }
    this.onChanged();
  }
}

function later(a: LamportTime, b: LamportTime): LamportTime {
  return a > b ? a : b;
}
