/** Gets, renews and returns the lease that one roll-out has from its targets. See protocol.md D.15. */
import { compareBytewise } from "../../base/go_text.ts";
import { Timer } from "../../base/timer_heap.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import { type HostFacts, type Lease, NO_STAMP, RELEASE_LEASE, WATCH } from "../peers/calls.ts";
import { peersOf } from "../peers/cluster.ts";
import { type GrantedLeases, LEASE_MS, nameClaim, serviceClaim } from "./granted_leases.ts";
import { rolloutText } from "../model/labels.ts";
import type { Fleet, FleetParts } from "../leader/fleet.ts";

const RENEW_MS = LEASE_MS / 3;
/** So many members get a renewal each time. The others ask the leader when that matters. */
const RENEWED_MAX = 16;
/** The roll-out waits this long for members that only have to be told something. */
const TELL_MS = 1_000;
/** The pause before a refused renewal is repeated. After its restart, a member can lend the lease to a waiting roll-out for a moment. */
const BORROWED_MS = 2_000;
const RESTARTING_MAX = 64;

export interface RolloutLeaseParts extends FleetParts {
  /** Those that this member has given. */
  readonly leases: Pick<GrantedLeases, "running">;
}

/** A member whose lease belongs to another roll-out. */
export interface Obstacle {
  readonly member: string;
  readonly holder: Lease;
}

export class RolloutLease {
  readonly #parts: RolloutLeaseParts;
  readonly #timer = new Timer(() => this.#renew());
  /**
   * The members that may have given the lease. Each has a promise for its open requests, which a release must not
   * overtake.
   */
  readonly #asked = new Map<string, Promise<unknown>>();
  /** The members at which a roll-out waits that could start a host. */
  readonly #wanting = new Set<string>();
  #fleet: Fleet;
  #lease: Lease;
  #targets: ReadonlySet<string> = new Set();
  #isAcquired = false;
  #loss = "";
  #stamp = NO_STAMP;
  #renewed = 0;
  #checkedMs = 0;

  constructor(
    parts: RolloutLeaseParts,
    fleet: Fleet,
    { id, name, version, files, by, from }: Pick<Lease, "id" | "name" | "version" | "files" | "by" | "from">,
  ) {
    this.#parts = parts;
    this.#fleet = fleet;
    this.#lease = {
      id,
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

  get id(): number {
    return this.#lease.id;
  }

  /** True while other roll-outs must wait. */
  get isAcquired(): boolean {
    return this.#isAcquired;
  }

  /** True if another roll-out waits for one of the targets, and could start a host. */
  get isWanted(): boolean {
    return this.#wanting.size > 0;
  }

  /** Why the lease is lost; "" if it is not. */
  get loss(): string {
    return this.#loss;
  }

  /** Gets the lease of all targets that answer, or of none. Two leaders with the same targets meet at the first one. */
  async acquire(targets: readonly string[], canStart: boolean): Promise<Obstacle | undefined> {
    const sorted = targets.toSorted(compareBytewise);
    this.#lease = { ...this.#lease, canStart };
    this.#targets = new Set(targets);
    return await this.#acquire(sorted.slice(0, 1)) ?? await this.#acquire(sorted.slice(1));
  }

  /** After a restart, only the other targets remember the lease. Until they are asked, it counts as acquired. */
  assume(targets: readonly string[]): void {
    this.#targets = new Set(targets);
    this.#isAcquired = true;
  }

  /** Asks for the lease that was refused, which keeps the place in that member's queue. */
  async retry(obstacle: Obstacle, canStart: boolean): Promise<Obstacle | undefined> {
    const { calls, leases } = this.#parts;
    const { member, holder: { id, from } } = obstacle;
    this.#lease = { ...this.#lease, canStart };
    const next = await this.#acquire([member]);
    if (next !== undefined) return next;
    // The holder may still run: a member that restarts is silent at first, and has forgotten the lease afterwards.
    const reply = await calls.ask(from, WATCH, { id, known: Number.MAX_SAFE_INTEGER });
    const isRunning = reply ? reply.view?.hasLease : leases.running.some((lease) => lease.id === id);
    if (!isRunning) return undefined;
    await this.release();
    return obstacle;
  }

  /** Tells all members of the roll-out, and begins to renew the lease. */
  keep(stamp: number): void {
    this.#stamp = stamp;
    this.#checkedMs = this.#parts.clock.nowMs();
    void this.#tell(this.#everybody());
    this.#parts.clock.arm(this.#timer, RENEW_MS);
  }

  /** Gives the lease to the rollback of this roll-out, so that no other one comes in between. */
  passOn(fleet: Fleet, version: string): void {
    this.#fleet = fleet;
    this.#lease = { ...this.#lease, version, hasBegun: false };
  }

  /** Asks a member for its state, and renews its lease. A refusal that lasts is a {@linkcode loss}. */
  async renewAt(member: string): Promise<HostFacts | undefined> {
    let facts = await this.#ask(member);
    if (facts?.holder !== undefined) {
      await sleep(this.#parts.clock, BORROWED_MS);
      facts = await this.#ask(member);
    }
    if (facts?.holder !== undefined) this.#loss ||= `${rolloutText(facts.holder)} has taken over`;
    else if (facts?.isLost) this.#loss ||= "it was stopped or replaced while its leader did not answer";
    return facts;
  }

  /** Asks all targets, so that a loss of the lease and each newer run are known afterwards. */
  async confirm(): Promise<void> {
    await this.#tell([...this.#targets]);
    this.#checkedMs = this.#parts.clock.nowMs();
  }

  /** Confirms the lease if this agent has paused for so long that it may have run out. Call it before each decision. */
  async confirmAfterPause(): Promise<void> {
    const nowMs = this.#parts.clock.nowMs();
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
    return waitAtMost(this.#parts.clock, this.#tell(this.#everybody()), RENEW_MS);
  }

  /** @param waitingAt a member in whose queue the roll-out stays. */
  async release(waitingAt?: string): Promise<void> {
    const { calls, clock } = this.#parts;
    const asked = new Map([...this.#asked].filter(([member]) => member !== waitingAt));
    this.#isAcquired = false;
    this.#wanting.clear();
    clock.disarm(this.#timer);
    for (const member of asked.keys()) this.#asked.delete(member);
    const released = calls.askEach([...asked.keys()], async (member) => {
      await asked.get(member);
      return await calls.ask(member, RELEASE_LEASE, { id: this.#lease.id });
    });
    // A roll-out that will ask again waits for all releases, because a late one would undo its next attempt.
    await (waitingAt === undefined ? waitAtMost(clock, released, TELL_MS) : released);
  }

  /**
   * Asks a member for its facts, and for the lease. Other members than the targets get a lease without claims, which
   * only tells them of the roll-out.
   */
  async #ask(member: string): Promise<HostFacts | undefined> {
    if (!this.#isAcquired) return await this.#fleet.ask(member);
    const services = this.#fleet.drainsOf(member).map(serviceClaim);
    const claims = this.#targets.has(member) ? [nameClaim(this.#lease.name), ...services] : [];
    const answer = this.#fleet.ask(member, { ...this.#lease, claims }, this.#stamp);
    this.#asked.set(member, Promise.all([this.#asked.get(member), answer]).then(() => {}));
    const facts = await answer;
    // A target of version 1.4.0 does not know whether the other roll-out could start a host.
    if (this.#isAcquired && (facts?.isWantedToStart ?? facts?.isWanted)) this.#wanting.add(member);
    else this.#wanting.delete(member);
    return facts;
  }

  async #acquire(members: readonly string[]): Promise<Obstacle | undefined> {
    this.#isAcquired = true;
    const answers = await this.#parts.calls.askEach(members, (member) => this.#ask(member));
    const member = members.find((name) => answers.get(name)?.holder !== undefined);
    if (member === undefined) return undefined;
    await this.release(member);
    return { member, holder: answers.get(member)!.holder! };
  }

  /** Changes the lease, and renews it at once. */
  #change(change: Partial<Lease>): void {
    this.#lease = { ...this.#lease, ...change };
    if (this.#isAcquired) this.#parts.clock.arm(this.#timer, 0);
  }

  /** Renews the lease at the leader itself, and at the next members in a cycle through all. */
  #renew(): void {
    const all = this.#everybody();
    const first = this.#renewed % all.length;
    this.#renewed += RENEWED_MAX;
    void this.#tell([...new Set([this.#lease.from, ...all.slice(first), ...all])].slice(0, RENEWED_MAX + 1));
    this.#parts.clock.arm(this.#timer, RENEW_MS);
  }

  #everybody(): string[] {
    return [this.#lease.from, ...peersOf(this.#parts.roster)];
  }

  #tell(members: readonly string[]): Promise<unknown> {
    return this.#parts.calls.askEach(
      members,
      (member) => this.#isAcquired ? this.renewAt(member) : Promise.resolve(undefined),
    );
  }
}
