/** Gets, renews and returns the lease of one roll-out. See protocol.md D.15. */
import { compareBytewise } from "../../base/go_text.ts";
import { Timer } from "../../base/timer_heap.ts";
import { waitAtMost } from "../../support/timing.ts";
import { type HostFacts, type Lease, NO_STAMP, RELEASE, WATCH } from "../calls.ts";
import { peersOf } from "../cluster.ts";
import { LEASE_MS, type Leases, nameClaim, serviceClaim } from "../host/leases.ts";
import type { Fleet, FleetParts } from "./fleet.ts";
import type { Reserves } from "./next_step.ts";

const RENEW_MS = LEASE_MS / 3;
/** So many members get a renewal each time. The others ask the leader when that matters. */
const RENEWED_MAX = 16;
/** The roll-out waits this long for members that only have to be told something. */
const TELL_MS = 1_000;
const RESTARTING_MAX = 64;

export interface KeeperParts extends FleetParts {
  /** Those that this member has given. */
  readonly leases: Pick<Leases, "running">;
}

/** A member whose lease belongs to another roll-out. */
export interface Obstacle {
  readonly member: string;
  readonly holder: Lease;
}

export class LeaseKeeper {
  /** True while other roll-outs must wait. */
  isHeld = false;
  readonly #parts: KeeperParts;
  readonly #fleet: Fleet;
  readonly #timer = new Timer(() => this.#renew());
  /** The members that may have the lease, with the requests to them that a release must not overtake. */
  readonly #asked = new Map<string, Promise<unknown>>();
  #lease: Lease;
  #targets: ReadonlySet<string> = new Set();
  #reserved: Reserves = new Map();
  #stamp = NO_STAMP;
  #renewed = 0;

  constructor(
    parts: KeeperParts,
    fleet: Fleet,
    rollout: Pick<Lease, "id" | "name" | "version" | "by" | "from">,
  ) {
    const { id, name, version, by, from } = rollout;
    this.#parts = parts;
    this.#fleet = fleet;
    this.#lease = { id, name, version, by, from, claims: [], reserves: [], restarting: [], awayMs: 0 };
  }

  /** Gets the lease of all targets that answer, or of none. Two leaders with the same targets meet at the first one. */
  async acquire(targets: readonly string[], reserved: Reserves = new Map()): Promise<Obstacle | undefined> {
    const sorted = [...targets, ...reserved.keys()].sort(compareBytewise);
    this.#reserved = reserved;
    this.#targets = new Set(targets);
    return await this.#acquire(sorted.slice(0, 1)) ?? await this.#acquire(sorted.slice(1));
  }

  /** After a restart, only the other targets remember the lease. A roll-out that waits may have this one for a moment. */
  reclaim(targets: readonly string[]): Promise<Obstacle | undefined> {
    this.#targets = new Set(targets);
    void this.ask(this.#lease.from);
    return this.#acquire(targets.filter((member) => member !== this.#lease.from));
  }

  /** Asks for the lease that was refused, which keeps the place in that member's queue. */
  async retry(obstacle: Obstacle): Promise<Obstacle | undefined> {
    const { calls, leases } = this.#parts;
    const { member, holder: { id, from } } = obstacle;
    const next = await this.#acquire([member]);
    if (next !== undefined) return next;
    // A member that restarts is silent at first, and has forgotten the lease afterwards.
    const reply = await calls.ask(from, WATCH, { id, known: Number.MAX_SAFE_INTEGER });
    const isRunning = reply ? reply.view?.hasLease : leases.running.some((lease) => lease.id === id);
    if (!isRunning) return undefined;
    await this.release();
    return obstacle;
  }

  /** Tells all members of the roll-out, and begins to renew the lease. */
  keep(stamp: number): void {
    this.isHeld = true;
    this.#stamp = stamp;
    void this.#tell(this.#everybody());
    this.#parts.clock.arm(this.#timer, RENEW_MS);
  }

  /** Asks a member for its state, and renews its lease. */
  ask(member: string): Promise<HostFacts | undefined> {
    if (!this.isHeld) return this.#fleet.ask(member);
    const services = this.#fleet.drainsOf(member).map(serviceClaim);
    const claims = this.#targets.has(member) ? [nameClaim(this.#lease.name), ...services] : [];
    const reserves = this.#reserved.get(member)?.map(serviceClaim) ?? [];
    const answer = this.#fleet.ask(member, { ...this.#lease, claims, reserves }, this.#stamp);
    this.#asked.set(member, Promise.all([this.#asked.get(member), answer]).then(() => {}));
    return answer;
  }

  /** Tells the members that the absence of a host is expected, or no longer. */
  expectRestart(member: string, isExpected: boolean): void {
    const others = this.#lease.restarting.filter((name) => name !== member);
    this.#lease = {
      ...this.#lease,
      restarting: [...others, ...isExpected ? [member] : []].slice(-RESTARTING_MAX),
    };
    if (this.isHeld) this.#parts.clock.arm(this.#timer, 0);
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
    this.isHeld = false;
    clock.disarm(this.#timer);
    for (const member of asked.keys()) this.#asked.delete(member);
    const released = calls.askEach([...asked.keys()], async (member) => {
      await asked.get(member);
      return await calls.ask(member, RELEASE, { id: this.#lease.id });
    });
    // A release that came after the next attempt would undo it.
    await (waitingAt === undefined ? waitAtMost(clock, released, TELL_MS) : released);
  }

  async #acquire(members: readonly string[]): Promise<Obstacle | undefined> {
    this.isHeld = true;
    const answers = await this.#parts.calls.askEach(members, (member) => this.ask(member));
    const member = members.find((name) => answers.get(name)?.holder !== undefined);
    if (member === undefined) return undefined;
    await this.release(member);
    return { member, holder: answers.get(member)!.holder! };
  }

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
      (member) => this.isHeld ? this.ask(member) : Promise.resolve(undefined),
    );
  }
}
