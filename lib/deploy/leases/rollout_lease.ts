/**
 * Acquires, renews and releases a rollout's lease. The lease locks the hosts being updated, so that conflicting
 * rollouts must wait. See protocol.md D.15.
 */
import { compareBytewise } from "../../base/go_text.ts";
import { Timer } from "../../base/timer_heap.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import { rolloutText } from "../model/labels.ts";
import { type HostFacts, NO_STAMP, RETURN_LEASE, WATCH } from "../peers/calls.ts";
import { type Cluster, peersOf } from "../peers/cluster.ts";
import type { GrantedLeases } from "./granted_leases.ts";
import {
  decodeLease,
  encodeLeaseId,
  isSameLease,
  type Lease,
  LEASE_MS,
  type LeaseOwner,
  nameClaim,
  serviceClaim,
} from "./lease.ts";

const RENEW_MS = LEASE_MS / 3;
/** The number of members that get each renewal. The others ask the leader before they end the lease. */
const RENEWED_MAX = 16;
/** The leader waits at most this long for the members to confirm that they have the lease back. */
const RETURN_MS = 1_000;
/**
 * The pause before a refused renewal is repeated. After its restart, a member can grant the lease to a waiting roll-out
 * for a moment.
 */
const RETRY_MS = 2_000;
const RESTARTING_MAX = 64;

/** How the lease reaches the members. It travels with the request for their facts, which the leader also keeps. */
export interface LeaseChannel {
  /** Asks a member for its facts, and for the lease if there is one. @returns undefined without an answer. */
  ask(member: string, lease?: Lease, stamp?: number): Promise<HostFacts | undefined>;
  /** The services that a run on this member would drain. */
  drainsOf(member: string): readonly string[];
}

/** A member that has refused the lease, and the other lease that is the reason. */
export interface LeaseConflict {
  readonly member: string;
  readonly holder: Lease;
}

export class RolloutLease {
  readonly #cluster: Cluster;
  /** The leases that this member has granted to other leaders. */
  readonly #granted: GrantedLeases;
  readonly #timer = new Timer(() => this.#renewNext());
  /**
   * The members that may have given the lease. Each has a promise for its open requests, which the return of the lease must not
   * overtake.
   */
  readonly #asked = new Map<string, Promise<unknown>>();
  /** The members at which a roll-out waits that could start a host. */
  readonly #contended = new Set<string>();
  #channel: LeaseChannel;
  #lease: Lease;
  #targets: ReadonlySet<string> = new Set();
  #isAcquired = false;
  /** Until the first renewal: the members that were not sent the present stamp. */
  #untold: Set<string> | undefined = undefined;
  #lossReason = "";
  #stamp = NO_STAMP;
  #renewed = 0;
  #checkedMs = 0;

  constructor(
    cluster: Cluster,
    granted: GrantedLeases,
    channel: LeaseChannel,
    { ownerId, name, version, files, by, from }: LeaseOwner,
  ) {
    this.#cluster = cluster;
    this.#granted = granted;
    this.#channel = channel;
    this.#lease = {
      kind: "rollout",
      ownerId,
      name,
      version,
      ...files && { files },
      by,
      from,
      claims: [],
      reserves: [],
      restarting: [],
      awayMs: 0,
    };
  }

  get ownerId(): number {
    return this.#lease.ownerId;
  }

  /** True while other roll-outs must wait. */
  get isAcquired(): boolean {
    return this.#isAcquired;
  }

  /** True if another roll-out waits for one of the targets, and could start a host. */
  get isWanted(): boolean {
    return this.#contended.size > 0;
  }

  /** Why the lease is lost; "" if it is not. */
  get lossReason(): string {
    return this.#lossReason;
  }

  /**
   * Gets the lease of all targets that answer, or of none. The first target by name is asked alone, so that it decides
   * between two leaders with the same targets.
   */
  async acquire(targets: readonly string[], canStart: boolean): Promise<LeaseConflict | undefined> {
    const sorted = targets.toSorted(compareBytewise);
    this.#lease = { ...this.#lease, canStart };
    this.#targets = new Set(targets);
    return await this.#acquireAt(sorted.slice(0, 1)) ?? await this.#acquireAt(sorted.slice(1));
  }

  /**
   * Continues with the lease that this agent had before its restart. It counts as acquired until a target refuses it.
   */
  restore(targets: readonly string[]): void {
    this.#targets = new Set(targets);
    this.#isAcquired = true;
  }

  /** Asks for the lease that was refused, which keeps its position in that member's queue. */
  async retry(conflict: LeaseConflict, canStart: boolean): Promise<LeaseConflict | undefined> {
    const { calls } = this.#cluster;
    const { member, holder } = conflict;
    this.#lease = { ...this.#lease, canStart };
    const next = await this.#acquireAt([member]);
    if (next !== undefined) return next;
    // The holder may still run: a member that restarts is silent at first, and has forgotten the lease afterwards.
    const reply = await calls.ask(holder.from, WATCH, {
      id: encodeLeaseId(holder),
      known: Number.MAX_SAFE_INTEGER,
    });
    const isRunning = reply
      ? reply.view?.hasLease
      : this.#granted.running.some((lease) => isSameLease(lease, holder));
    if (!isRunning) return undefined;
    await this.giveBack();
    return conflict;
  }

  /**
   * Begins to renew the lease. The first renewal tells all members of the roll-out. It comes at the end of this turn of
   * the event loop, so that it also serves {@linkcode onBegun} if a host starts at once.
   */
  startRenewing(stamp: number): void {
    this.#stamp = stamp;
    this.#checkedMs = this.#cluster.clock.nowMs();
    this.#untold = new Set(this.#allMembers());
    this.#cluster.clock.arm(this.#timer, 0);
  }

  /** Gives the lease to the rollback of this roll-out, so that no other one comes in between. */
  transferToRollback(channel: LeaseChannel, version: string): void {
    this.#channel = channel;
    const { request: _, ...lease } = this.#lease;
    this.#lease = { ...lease, version, hasBegun: false };
  }

  /** For `-keep-files`. Call it before {@linkcode startRenewing}. */
  setFiles(files: string): void {
    this.#lease = { ...this.#lease, files };
  }

  /** Lets the targets know which request has its turn. Call it before {@linkcode startRenewing}. */
  setRequest(request: NonNullable<Lease["request"]>): void {
    this.#lease = { ...this.#lease, request };
  }

  /** Asks a member for its state, and renews its lease. A refusal that lasts sets {@linkcode lossReason}. */
  async renewAt(member: string): Promise<HostFacts | undefined> {
    let facts = await this.#ask(member);
    if (facts?.holder !== undefined) {
      await sleep(this.#cluster.clock, RETRY_MS);
      facts = await this.#ask(member);
    }
    if (facts?.holder !== undefined) {
      this.#lossReason ||= `the rollout of ${rolloutText(facts.holder, this.#lease)} took over`;
    } else if (facts?.isLost) {
      this.#lossReason ||= "it was stopped or replaced while its leader was unreachable";
    }
    return facts;
  }

  /**
   * Renews the lease at all targets. Afterwards, the leader knows whether it is lost, and whether a target has a newer
   * run.
   */
  async confirm(): Promise<void> {
    await this.#renewAtEach([...this.#targets]);
    this.#checkedMs = this.#cluster.clock.nowMs();
  }

  /** Confirms the lease if this agent has paused for so long that it may have run out. Call it before each decision. */
  async confirmAfterPause(): Promise<void> {
    const nowMs = this.#cluster.clock.nowMs();
    if (this.#isAcquired && nowMs - this.#checkedMs > LEASE_MS - RENEW_MS) await this.confirm();
    else this.#checkedMs = nowMs;
  }

  /** Tells the members that a host has begun the version. */
  onBegun(): void {
    if (!this.#lease.hasBegun) this.#change({ hasBegun: true });
  }

  /** Tells the members that the absence of a host is expected, or no longer. */
  expectRestart(member: string, isExpected: boolean): void {
    const others = this.#lease.restarting.filter((name) => name !== member);
    this.#change({ restarting: [...others, ...isExpected ? [member] : []].slice(-RESTARTING_MAX) });
  }

  /** Makes the lease outlast a restart of this agent. */
  extend(awayMs: number): Promise<void> {
    this.#lease = { ...this.#lease, awayMs };
    return waitAtMost(this.#cluster.clock, this.#renewAtEach(this.#allMembers()), RENEW_MS);
  }

  /**
   * Ends the lease at the members, and stops its renewals.
   * @param waitingAt a member in whose queue the roll-out stays.
   */
  async giveBack(waitingAt?: string): Promise<void> {
    const { calls, clock } = this.#cluster;
    const asked = new Map([...this.#asked].filter(([member]) => member !== waitingAt));
    this.#isAcquired = false;
    this.#contended.clear();
    clock.disarm(this.#timer);
    for (const member of asked.keys()) this.#asked.delete(member);
    const returned = calls.askEach([...asked.keys()], async (member) => {
      await asked.get(member);
      return await calls.ask(member, RETURN_LEASE, { id: encodeLeaseId(this.#lease) });
    });
    // A roll-out that will ask again waits for all confirmations, because a late return would undo its next attempt.
    await (waitingAt === undefined ? waitAtMost(clock, returned, RETURN_MS) : returned);
  }

  /**
   * Asks a member for its facts, and for the lease. Other members than the targets get a lease without claims, which
   * only tells them of the roll-out.
   */
  async #ask(member: string): Promise<HostFacts | undefined> {
    if (!this.#isAcquired) return await this.#channel.ask(member);
    const services = this.#channel.drainsOf(member).map(serviceClaim);
    const claims = this.#targets.has(member) ? [nameClaim(this.#lease.name), ...services] : [];
    const answer = this.#channel.ask(member, { ...this.#lease, claims }, this.#stamp);
    this.#untold?.delete(member);
    this.#asked.set(member, Promise.all([this.#asked.get(member), answer]).then(() => {}));
    const facts = await answer;
    // A target of version 1.4.0 does not know whether the other roll-out could start a host.
    if (this.#isAcquired && (facts?.isWantedToStart ?? facts?.isWanted)) this.#contended.add(member);
    else this.#contended.delete(member);
    return facts;
  }

  async #acquireAt(members: readonly string[]): Promise<LeaseConflict | undefined> {
    this.#isAcquired = true;
    const answers = await this.#cluster.calls.askEach(members, (member) => this.#ask(member));
    const member = members.find((name) => answers.get(name)?.holder !== undefined);
    if (member === undefined) return undefined;
    await this.giveBack(member);
    return { member, holder: decodeLease(answers.get(member)!.holder!) };
  }

  /** Changes the lease, and renews it at once. */
  #change(change: Partial<Lease>): void {
    this.#lease = { ...this.#lease, ...change };
    if (this.#isAcquired) this.#cluster.clock.arm(this.#timer, 0);
  }

  #renewNext(): void {
    const members = this.#untold === undefined ? this.#nextMembers() : [...this.#untold];
    this.#untold = undefined;
    void this.#renewAtEach(members);
    this.#cluster.clock.arm(this.#timer, RENEW_MS);
  }

  /** The leader itself, and the next members in a cycle through all. */
  #nextMembers(): string[] {
    const all = this.#allMembers();
    const first = this.#renewed % all.length;
    this.#renewed += RENEWED_MAX;
    return [...new Set([this.#lease.from, ...all.slice(first), ...all])].slice(0, RENEWED_MAX + 1);
  }

  #allMembers(): string[] {
    return [this.#lease.from, ...peersOf(this.#cluster.roster)];
  }

  #renewAtEach(members: readonly string[]): Promise<unknown> {
    return this.#cluster.calls.askEach(
      members,
      (member) => this.#isAcquired ? this.renewAt(member) : Promise.resolve(undefined),
    );
  }
}
