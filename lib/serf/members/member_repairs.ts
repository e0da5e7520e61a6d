/**
 * Reports requests about failed and leaving members to the repair scheduler. See protocol.md D.3 and D.11.
 *
 * Each timer picks one random member, so the work of a node stays the same however many members fail or leave. No timer
 * runs while there is nobody to pick.
 */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { isAbsent } from "../../memberlist/ping/pinger.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "./member.ts";
import type { MemberRecord } from "./member_table.ts";

/**
 * The members together ping each failed member about once per probe interval, like an alive member. If more than this
 * number have failed, each of them is pinged less often. One answer is enough to merge both sides of a partition.
 */
const PINGED_PER_INTERVAL_MAX = 10;
/**
 * An agent logs each ping to another name, so an address of another cluster gets only one in this number of pings. It
 * still gets some, because a proxy that closes connections looks the same as such an agent.
 */
const REPLACED_ONE_IN = 10;
/** A member is normally leaving for a shorter time: until its leave message has reached the transmit limit. */
const LEAVING_MS = 2_000;
/** The pause between two requests about leaving members doubles up to this time, because some cannot refute a leave. */
const LEAVING_PAUSE_MS_MAX = 60_000;
/** The requests of all members about a leaving one are spread out to this rate. */
const LEAVING_REQUESTS_PER_SECOND = 50;

export class MemberRepairs {
  readonly #engine: SerfEngine;
  readonly #failedTimer = new Timer(() => this.#repairFailed());
  readonly #reconnectTimer = new Timer(() => this.#reconnect());
  readonly #leavingTimer = new Timer(() => this.#repairLeaving());
  /** Failed members. Another agent has answered at the address of each. A member that returns gets a new record. */
  readonly #replaced = new WeakSet<MemberRecord>();
  #leavingPauseMs = LEAVING_MS;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  /** Call this after a member has failed. The first reconnect waits a random time, so that nodes take turns. */
  onFailed(): void {
    const { clock, random, options, state, table } = this.#engine;
    if (state !== "alive" || table.failed.length === 0) return;
    this.#armFailed();
    if (this.#reconnectTimer.armed) return;
    clock.arm(this.#reconnectTimer, random.uniform() * options.reconnectIntervalMs);
  }

  /** Call this after a member became leaving. */
  onLeaving(): void {
    const { clock, random, state, table } = this.#engine;
    if (state !== "alive" || this.#leavingTimer.armed) return;
    const spreadMs = random.uniform() * table.count(MemberStatus.alive) / LEAVING_REQUESTS_PER_SECOND * 1_000;
    clock.arm(this.#leavingTimer, this.#leavingPauseMs + spreadMs);
  }

  /** Call this after a change of the options. */
  rearm(): void {
    this.#engine.clock.disarm(this.#reconnectTimer);
    this.onFailed();
  }

  /** Call this when the local node leaves or shuts down. */
  stop(): void {
    const { clock } = this.#engine;
    for (const timer of [this.#failedTimer, this.#reconnectTimer, this.#leavingTimer]) clock.disarm(timer);
  }

  /** The number of members that share the work. */
  get #others(): number {
    const { failed, left, size } = this.#engine.table;
    return Math.max(1, size - failed.length - left.length);
  }

  /**
   * The pauses have an exponential distribution. So a new pause can begin at any time without a change of the rate, and
   * in a large cluster, a member seldom wakes up for a single failed member.
   */
  #armFailed(): void {
    const { clock, random, options, table } = this.#engine;
    const pinged = Math.min(table.failed.length, PINGED_PER_INTERVAL_MAX);
    const meanMs = options.memberlist.probeIntervalMs * Math.max(1, this.#others / pinged);
    clock.arm(this.#failedTimer, -Math.log(1 - random.uniform()) * meanMs);
  }

  #repairFailed(): void {
    const { memberlist, random, table } = this.#engine;
    if (table.failed.length === 0) return;
    this.#armFailed();
    const about = this.#pickFailed();
    if (about === undefined || this.#replaced.has(about) && random.below(REPLACED_ONE_IN) > 0) return;
    const onPinged = (error?: Error) => error === undefined && this.#logAttempt(about);
    memberlist.repair({ reason: "failed", about, persists: () => this.#isStill(about), onPinged });
  }

  /** As with HashiCorp's agents, the whole cluster tries each failed member about once per reconnect interval. */
  #reconnect(): void {
    const { clock, random, logger, memberlist, options, table: { failed } } = this.#engine;
    if (failed.length === 0) return;
    clock.arm(this.#reconnectTimer, options.reconnectIntervalMs);
    if (random.uniform() > failed.length / this.#others) {
      return logger.log(LogLevel.debug, "serf: forgoing reconnect for random throttling");
    }
    const about = this.#pickFailed();
    if (about === undefined) return;
    this.#logAttempt(about);
    const onPinged = (error?: Error) => this.#onReconnectPinged(about, error);
    memberlist.repair({ reason: "reconnect", about, persists: () => this.#isStill(about), onPinged });
  }

  #onReconnectPinged(member: MemberRecord, error?: Error): void {
    const { logger } = this.#engine;
    const { address } = member;
    if (error !== undefined) {
      logger.log(LogLevel.debug, `memberlist: Failed to join ${address}: ${error.message}`);
    }
    if (!isAbsent(error) || error.kind !== "closed") return void this.#replaced.delete(member);
    if (this.#replaced.has(member)) return;
    this.#replaced.add(member);
    logger.log(LogLevel.warn, `serf: Not reconnecting to ${address}: ${error.message}`);
  }

  /** @returns undefined if an alive member has the address of the picked one: its host has returned with another name. */
  #pickFailed(): MemberRecord | undefined {
    const { random, table: { all, failed } } = this.#engine;
    const member = failed[random.below(failed.length)]!;
    const isTaken = all.some(({ status, address }) =>
      status === MemberStatus.alive && address.equals(member.address)
    );
    return isTaken ? undefined : member;
  }

  /**
   * A running member refutes the leave in the push/pull. Otherwise its next failure would be reported as a leave. A member
   * whose process has ended is suspected, so that its leave ends soon.
   */
  #repairLeaving(): void {
    const { memberlist, random, table } = this.#engine;
    const leaving = table.all.filter(({ status }) => status === MemberStatus.leaving);
    if (leaving.length === 0) {
      this.#leavingPauseMs = LEAVING_MS;
      return;
    }
    this.#leavingPauseMs = Math.min(2 * this.#leavingPauseMs, LEAVING_PAUSE_MS_MAX);
    this.onLeaving();
    const about = leaving[random.below(leaving.length)]!;
    const onPinged = (error?: Error) => isAbsent(error) && memberlist.suspect(about.name);
    memberlist.repair({ reason: "leaving", about, persists: () => this.#isStill(about), onPinged });
  }

  /** True if the member has kept its status, and the local node still takes part in the cluster. */
  #isStill({ name, status }: MemberRecord): boolean {
    const { state, table } = this.#engine;
    return state === "alive" && table.get(name)?.status === status;
  }

  #logAttempt({ name, address }: MemberRecord): void {
    this.#engine.logger.log(LogLevel.info, `serf: attempting reconnect to ${name} ${address}`);
  }
}
