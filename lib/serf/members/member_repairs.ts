/**
 * Submits repair requests for failed and leaving members to the repair scheduler. See protocol.md D.3 and D.11.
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
 * The cluster as a whole pings each failed member about once per probe interval, the same rate as for live members. If
 * more than this many have failed, each is pinged less often. A single reply is enough to heal a partition.
 */
const PINGED_PER_INTERVAL_MAX = 10;
/**
 * If an agent from another cluster has taken over a failed member's address, send only 1 in this many pings, because
 * that agent logs every misaddressed ping. Pings don't stop entirely, because a proxy that closes connections looks
 * just like such an agent.
 */
const REPLACED_ONE_IN = 10;
/**
 * Initial delay before checking on a leaving member. A normal leave finishes sooner, once the leave message reaches its
 * transmit limit.
 */
const LEAVING_MS = 2_000;
/**
 * Maximum delay between repair requests for leaving members. The requests use exponential backoff, because some members
 * cannot refute a leave.
 */
const LEAVING_PAUSE_MS_MAX = 60_000;
/** Target cluster-wide rate of repair requests for a leaving member. */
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

  /** Call this when a member fails. The first reconnect is delayed by a random amount to stagger the nodes. */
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
   * Checks on a random leaving member. If it is still running, the push/pull lets it refute the leave, so that its next
   * failure is not misreported as a leave. If its process has exited, it is marked suspect so that the leave completes
   * soon.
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
