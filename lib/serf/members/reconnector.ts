/** Contacts failed members again, so that the halves of a partitioned cluster merge. See protocol.md D.11. */
import { TransportError } from "../../base/errors.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import type { Partner } from "../../memberlist/push_pull/partner.ts";
import type { SerfEngine } from "../engine.ts";
import { MemberStatus } from "./member.ts";
import type { MemberRecord } from "./member_table.ts";

/**
 * In each interval, this node contacts one random failed member, or none. The probability of an attempt is
 * `failed / (members - failed - left)`. So the whole cluster contacts each failed member about once per interval. If
 * most members have failed, it contacts each of them less often.
 *
 * The member gets the state only if it answers under its name, because another cluster may have its address by now.
 */
export class Reconnector {
  readonly #engine: SerfEngine;
  readonly #timer = new Timer(() => this.onTimer());
  /** The failed members at whose address another agent has answered. A member that returns gets a new record. */
  readonly #replaced = new WeakSet<MemberRecord>();
  #running = false;

  constructor(engine: SerfEngine) {
    this.#engine = engine;
  }

  start(): void {
    this.#running = true;
    this.onFailed();
  }

  stop(): void {
    this.#running = false;
    this.#engine.clock.disarm(this.#timer);
  }

  /**
   * Plans the next attempt to contact a failed member. The first attempt starts after a random part of the interval.
   * Without this delay, all nodes would contact the failed members at the same moment.
   */
  onFailed(): void {
    const { clock, random, options, table } = this.#engine;
    if (!this.#running || this.#timer.armed || table.failed.length === 0) return;
    clock.arm(this.#timer, random.uniform() * options.reconnectIntervalMs);
  }

  /** Restarts the timer for the next attempt. Call this after a change of `reconnectIntervalMs`. */
  rearm(): void {
    this.#engine.clock.disarm(this.#timer);
    this.onFailed();
  }

  onTimer(): void {
    const { clock, random, logger, options, table: { failed, left, size } } = this.#engine;
    if (failed.length === 0) return;
    clock.arm(this.#timer, options.reconnectIntervalMs);
    const others = Math.max(1, size - failed.length - left.length);
    if (random.uniform() > failed.length / others) {
      logger.log(LogLevel.debug, "serf: forgoing reconnect for random throttling");
      return;
    }
    const member = failed[random.below(failed.length)]!;
    if (!hasSuccessor(this.#engine, member)) this.#contact(member, member);
  }

  /** Contacts a failed member that has just answered a ping. If this succeeds, the member becomes alive again. */
  contact(member: MemberRecord): void {
    this.#contact(member, member.address);
  }

  /** True if an agent that is no member has answered at the address of this failed member. */
  isReplaced(member: MemberRecord): boolean {
    return this.#replaced.has(member);
  }

  #contact(member: MemberRecord, partner: Partner): void {
    const { memberlist, logger } = this.#engine, { name, address } = member;
    logger.log(LogLevel.info, `serf: attempting reconnect to ${name} ${address}`);
    memberlist.pushPullWith(partner, true, (error) => {
      if (error === undefined) return;
      logger.log(LogLevel.debug, `memberlist: Failed to join ${address}: ${error.message}`);
      const isDenied = partner === member && error instanceof TransportError && error.kind === "closed";
      if (!isDenied) return void this.#replaced.delete(member);
      if (this.#replaced.has(member)) return;
      this.#replaced.add(member);
      logger.log(LogLevel.warn, `serf: Not reconnecting to ${address}: ${error.message}`);
    });
  }
}

/** True if a live member has the address of a failed one: the host has returned with another name. */
export function hasSuccessor({ table }: SerfEngine, { address }: MemberRecord): boolean {
  return table.all.some((other) => other.status === MemberStatus.alive && other.address.equals(address));
}
