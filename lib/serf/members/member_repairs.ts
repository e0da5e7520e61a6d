/**
 * Periodically checks whether failed or leaving members are actually still running. Each check asks memberlist to ping
 * the member and, if needed, follow up with a push/pull. See protocol.md D.3 and D.11.
 *
 * Each check covers one random member, so the workload stays constant no matter how many members fail or leave. The
 * timers stop when there are no members to check.
 */
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { isAbsent } from "../../memberlist/ping/pinger.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "./member.ts";
import type { MemberRecord } from "./member_table.ts";

/**
 * The maximum number of pings that the whole cluster sends to failed members per probe interval. Below this limit, each
 * failed member gets about one ping per interval. The limit can be low because one reply is enough to heal a partition.
 */
const PINGED_PER_INTERVAL_MAX = 10;
/**
 * Reduces pings to 1 in 10 for a failed member whose address accepts connections but closes them without answering. An
 * agent from another cluster may have taken over the address, and frequent pings would flood its log. Pings do not stop
 * entirely, because the address could also belong to a proxy, and the member behind it may come back.
 */
const REPLACED_ONE_IN = 10;
/** With up to this many failed members, each one is pinged often enough without preferring recent failures. */
const FEW_FAILED = 4;
/** The share of pings that prefer recent failures. The rest are spread evenly, so that old failures are not starved. */
const RECENT_SHARE = 2 / 3;
/** Delay before the first check on a leaving member. This is long enough for a normal leave message to be gossiped. */
const LEAVING_MS = 2_000;
/**
 * Maximum delay between checks on leaving members. A member can stay `leaving` forever if it cannot refute a false
 * leave message, so the checks use exponential backoff.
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
   * Failed members whose address is now used by another agent. No cleanup is needed when a member rejoins, because the
   * member gets a new record.
   */
  readonly #replaced = new WeakSet<MemberRecord>();
  #leavingPauseMs = LEAVING_MS;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  /**
   * Call this when a member fails or leaves. The first reconnect attempt has a random delay, so that nodes do not all
   * try at the same time.
   */
  onGone(): void {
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
    this.onGone();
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
   * Schedules the next ping to a failed member. The delay is exponentially distributed, so resetting the timer does not
   * change the average ping rate.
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
    const about = this.#pickFailed(table.failed.length > FEW_FAILED && random.uniform() < RECENT_SHARE);
    if (about === undefined || this.#replaced.has(about) && random.below(REPLACED_ONE_IN) > 0) return;
    const onPinged = (error?: Error) => error === undefined && this.#logAttempt(about);
    memberlist.repair({ reason: "failed", about, persists: () => this.#isStill(about), onPinged });
  }

  /**
   * Occasionally tries to reconnect to a failed member. Attempts are skipped at random, so that the cluster as a whole
   * tries each failed member about once per reconnect interval. HashiCorp's agents do the same.
   */
  #reconnect(): void {
    const { clock, random, logger, memberlist, options, table: { failed } } = this.#engine;
    if (failed.length === 0) return;
    clock.arm(this.#reconnectTimer, options.reconnectIntervalMs);
    if (random.uniform() > failed.length / this.#others) {
      return logger.log(LogLevel.debug, "serf: forgoing reconnect for random throttling");
    }
    const about = this.#pickFailed(false);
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
   * @param prefersRecent true to pick the k-th most recent failure with a probability roughly proportional to 1/k.
   *   Otherwise, a day's worth of terminated instances would hide the few members behind a network partition.
   * @returns undefined if a live member now uses the same address, meaning that the host came back under a new name.
   */
  #pickFailed(prefersRecent: boolean): MemberRecord | undefined {
    const { random, table: { all, failed } } = this.#engine;
    const member = prefersRecent
      ? failed.toSorted((a, b) => b.goneMs - a.goneMs)[Math.floor(failed.length ** random.uniform()) - 1]!
      : failed[random.below(failed.length)]!;
    const isTaken = all.some(({ status, address }) =>
      status === MemberStatus.alive && address.equals(member.address)
    );
    return isTaken ? undefined : member;
  }

  /**
   * Checks on a random member whose status is `leaving`:
   * - If the member is still running, the leave message may be false. A push/pull lets the member refute the message,
   *   so that a later crash is not reported as a leave.
   * - If the member has exited, it is marked as suspect, which speeds up the transition to `left`.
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
