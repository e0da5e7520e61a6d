/**
 * Periodically checks whether failed or leaving members are in fact still running. Each check is submitted to
 * memberlist as a repair request, which pings the member and can then exchange state with it. See protocol.md D.3 and
 * D.11.
 *
 * Each timer picks one member at random, so a node's workload stays constant no matter how many members fail or leave.
 * The timers run only while there are members to pick.
 */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { isAbsent } from "../../memberlist/ping/pinger.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "./member.ts";
import type { MemberRecord } from "./member_table.ts";

/**
 * Limits the pings that the whole cluster sends to failed members per probe interval. Below this limit, each failed
 * member is pinged about once per interval, like a live member. Above it, each is pinged less often. That is
 * sufficient, because a single reply can heal a partition.
 */
const PINGED_PER_INTERVAL_MAX = 10;
/**
 * An agent from another cluster may take over a failed member's address. That agent logs every ping meant for the old
 * member, so the ping rate is divided by this factor. Pings don't stop entirely, because the diagnosis can be wrong: a
 * proxy that closes connections looks the same.
 */
const REPLACED_ONE_IN = 10;
/**
 * How long to wait before first checking on a member that is leaving. A normal leave finishes within this time, since
 * it only waits for the leave message to be gossiped.
 */
const LEAVING_MS = 2_000;
/**
 * Maximum delay between checks on members that are leaving. Some members cannot refute a mistaken leave message and
 * stay in that state, so the checks use exponential backoff.
 */
const LEAVING_PAUSE_MS_MAX = 60_000;
/** Roughly how many checks per second a leaving member should receive from the whole cluster. */
const LEAVING_REQUESTS_PER_SECOND = 50;

export class MemberRepairs {
  readonly #engine: SerfEngine;
  readonly #failedTimer = new Timer(() => this.#repairFailed());
  readonly #reconnectTimer = new Timer(() => this.#reconnect());
  readonly #leavingTimer = new Timer(() => this.#repairLeaving());
  /**
   * Failed members whose address is now used by another agent. A member that comes back gets a new record, and so drops
   * out of this set.
   */
  readonly #replaced = new WeakSet<MemberRecord>();
  #leavingPauseMs = LEAVING_MS;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  /**
   * Call this when a member fails. The first reconnect attempt has a random delay, so that nodes do not all try at the
   * same time.
   */
  onFailed(): void {
    const { clock, random, options, state, table } = this.#engine;
    if (state !== "alive" || table.failed.length === 0) return;
    this.#armFailed();
    if (this.#reconnectTimer.armed) return;
    clock.arm(this.#reconnectTimer, random.uniform() * options.reconnectIntervalMs);
  }

  /** Call this when a member starts leaving. */
  onLeaving(): void {
    const { clock, random, state, table } = this.#engine;
    if (state !== "alive" || this.#leavingTimer.armed) return;
    const spreadMs = random.uniform() * table.count(MemberStatus.alive) / LEAVING_REQUESTS_PER_SECOND * 1_000;
    clock.arm(this.#leavingTimer, this.#leavingPauseMs + spreadMs);
  }

  /** Call this after the options change. */
  rearm(): void {
    this.#engine.clock.disarm(this.#reconnectTimer);
    this.onFailed();
  }

  /** Call this when the local node leaves or shuts down. */
  stop(): void {
    const { clock } = this.#engine;
    for (const timer of [this.#failedTimer, this.#reconnectTimer, this.#leavingTimer]) clock.disarm(timer);
  }

  /** The number of members that share the work of contacting failed members. */
  get #others(): number {
    const { failed, left, size } = this.#engine.table;
    return Math.max(1, size - failed.length - left.length);
  }

  /**
   * Schedules the next ping to a failed member. The delay is exponentially distributed, so the timer can be reset at
   * any time without affecting the rate. In a large cluster with a single failed member, the timer rarely fires.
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

  /**
   * Occasionally tries to reconnect to a failed member. The probability is chosen so that each failed member gets about
   * one attempt per reconnect interval from the whole cluster, as with HashiCorp's agents.
   */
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

  /**
   * Picks a random failed member.
   * @returns undefined if a live member now uses the same address, meaning that the host came back under a new name.
   */
  #pickFailed(): MemberRecord | undefined {
    const { random, table: { all, failed } } = this.#engine;
    const member = failed[random.below(failed.length)]!;
    const isTaken = all.some(({ status, address }) =>
      status === MemberStatus.alive && address.equals(member.address)
    );
    return isTaken ? undefined : member;
  }

  /**
   * Checks on a random member whose status is `leaving`. If the member is not really leaving, a push/pull lets it see
   * and refute the leave message. Without that, a later failure would be misreported as a leave.
   *
   * If the member's process has already exited, the member is marked as suspect, so that it reaches `left` sooner.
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

  /** True if the member's status is unchanged and the local node is still in the cluster. */
  #isStill({ name, status }: MemberRecord): boolean {
    const { state, table } = this.#engine;
    return state === "alive" && table.get(name)?.status === status;
  }

  #logAttempt({ name, address }: MemberRecord): void {
    this.#engine.logger.log(LogLevel.info, `serf: attempting reconnect to ${name} ${address}`);
  }
}
