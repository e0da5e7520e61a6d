/**
 * Uses the snapshot to restore the Lamport clocks and rejoin the cluster after a restart. See interfaces.md 5 and
 * protocol.md D.11.
 */
import { LogLevel, type Storage } from "../../base/ports.ts";
import type { PingTarget } from "../../memberlist/ping/stream_ping.ts";
import type { SerfEngine } from "../engine.ts";
import type { SerfEvent } from "../events.ts";
import type { LamportTime } from "../lamport/lamport_clock.ts";
import { MissingMembers } from "./missing_members.ts";
import { recordPartners } from "./partners.ts";
import { type JoinMember, Rejoiner } from "./rejoiner.ts";
import { Snapshot, type SnapshotFault } from "./snapshot.ts";

const LEFT_BEFORE_TEXT =
  "serf: The snapshot records that this node left the cluster, so it will not rejoin. To rejoin even after leaving, " +
  "use -rejoin (rejoin_after_leave)";

/** How the agent's previous run ended, according to the snapshot. */
export interface SnapshotEnd {
  /** How the previous run ended. `none` if the snapshot is new or came from a machine image. */
  readonly ending: "none" | "left" | "stopped";
  readonly eventTime: LamportTime;
}

/** Restores state from the snapshot after a restart, then keeps the snapshot up to date. */
export class Recovery {
  readonly missing: MissingMembers;
  readonly #engine: SerfEngine;
  readonly #snapshot: Snapshot;
  readonly #rejoiner: Rejoiner;

  /** Reads the snapshot left by the previous run. */
  constructor(engine: SerfEngine, storage: Storage, join: JoinMember) {
    this.#engine = engine;
    this.#snapshot = new Snapshot(engine, storage);
    this.#rejoiner = new Rejoiner(engine, this.#snapshot.state.alive, join);
    this.missing = new MissingMembers(engine, this.#snapshot);
    // The snapshot also records internal queries, so that this node does not answer them again after a restart.
    engine.queryBuffer.onNew = (lTime) => this.#snapshot.onQuery(lTime);
  }

  /**
   * Restores the Lamport clocks from the snapshot and starts recording changes. Call this during startup, after the
   * clocks are initialized to 1 but before memberlist starts.
   */
  restore(): void {
    const { memberClock, eventClock, queryClock, queryBuffer } = this.#engine;
    const { state } = this.#snapshot;
    memberClock.witness(state.clock);
    eventClock.witness(state.eventClock);
    queryClock.witness(state.queryClock);
    queryBuffer.ignoreUntil(state.queryClock);
    this.#snapshot.start();
    this.missing.start();
  }

  /**
   * Rejoins the cluster by contacting the members listed in the snapshot. After a graceful leave, the node rejoins only
   * if `rejoinAfterLeave` is set.
   * @param onSettled see {@linkcode Rejoiner.start}.
   */
  rejoin(onSettled: () => void): void {
    // A machine image lists the peers of another host, possibly from months ago.
    if (this.#engine.isFromImage) this.missing.abandon();
    const isTrying = this.#rejoiner.start(onSettled);
    if (!isTrying && this.#snapshot.earlierRunLeft) this.#engine.logger.log(LogLevel.info, LEFT_BEFORE_TEXT);
  }

  /** The peers that this node knew before it restarted. */
  get remembered(): readonly PingTarget[] {
    return this.#rejoiner.remembered;
  }

  /** How the previous run ended, and the Lamport time of its last event. Read this before memberlist starts. */
  get earlier(): SnapshotEnd {
    const { state: { alive, eventClock }, earlierRunLeft } = this.#snapshot;
    if (this.#engine.isFromImage) return { ending: "none", eventTime: eventClock };
    return { ending: earlierRunLeft ? "left" : alive.size > 0 ? "stopped" : "none", eventTime: eventClock };
  }

  /** False if the configured file is not a valid snapshot. The node then runs without a snapshot. */
  get isUsable(): boolean {
    return this.#snapshot.isUsable;
  }

  /** Why the snapshot could not be written. Undefined if the last write succeeded. */
  get fault(): SnapshotFault | undefined {
    return this.#snapshot.fault;
  }

  /** Records a membership change in the snapshot. */
  onEvent(event: SerfEvent): void {
    if (event.type === "user" || event.type === "query") return;
    this.#snapshot.onMemberEvent(event);
    recordPartners(this.#engine, this.#snapshot, event);
  }

  /** Removes a member that left while this node was down. */
  forget(name: string): void {
    this.#snapshot.forget(name);
  }

  /** Saves the Lamport time of a user event. After a restart, events up to and including `lTime` are skipped. */
  onEventTime(lTime: LamportTime): void {
    this.#snapshot.onUserEvent(lTime);
  }

  /** See {@linkcode Snapshot.holdOpen}. */
  holdOpen(): () => void {
    return this.#snapshot.holdOpen();
  }

  /** Records in the snapshot that the local node is leaving, and stops trying to rejoin. */
  leave(): void {
    this.#rejoiner.stop();
    this.#snapshot.leave();
  }

  /** Stops trying to rejoin, then flushes and closes the snapshot file. Idempotent. */
  stop(): void {
    this.#rejoiner.stop();
    this.#snapshot.stop();
  }
}
