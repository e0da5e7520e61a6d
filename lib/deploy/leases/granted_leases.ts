/** The leases that this member has given to leaders. See protocol.md D.15. */
import type { Clock } from "../../base/ports.ts";
import { type HostFacts, type Lease, WATCH } from "../peers/calls.ts";
import type { Roster } from "../peers/cluster.ts";
import { LIMITS_MAX } from "../model/limits.ts";
import type { PeerCalls } from "../peers/peer_calls.ts";

/** A lease can be taken away if it was not renewed for this time. */
export const LEASE_MS = 15_000;
/** A leader that waits keeps its place in the queue if it asks again within this time. */
const QUEUED_MS = 3_000;
/** The limit for each of the given, the queued and the lost leases. */
const LEASES_MAX = 128;

export interface LeaseParts {
  readonly clock: Pick<Clock, "nowMs">;
  readonly calls: Pick<PeerCalls, "ask">;
  readonly roster: Pick<Roster, "member">;
}

export type LeaseAnswer = Pick<HostFacts, "holder" | "isLost" | "isWanted" | "isWantedToStart">;

interface Given {
  readonly lease: Lease;
  atMs: number;
  /** True while this member asks the leader whether it still needs the lease. */
  isAsking?: boolean;
}

export const nameClaim = (name: string): string => `name:${name}`;
export const serviceClaim = (service: string): string => `service:${service}`;

export class GrantedLeases {
  readonly #parts: LeaseParts;
  /** By their ids. */
  readonly #given = new Map<number, Given>();
  /** The refused ones, in the order of their first requests. */
  readonly #queue = new Map<number, Given>();
  /** The ids of those that were taken from their leaders. */
  readonly #lost = new Set<number>();

  constructor(parts: LeaseParts) {
    this.#parts = parts;
  }

  /** The roll-outs that this member knows to be running. The lease of a batch has a negative id, and is left out. */
  get running(): Lease[] {
    return [...this.#given.values()].filter((given) => given.lease.id > 0 && !this.#isExpired(given))
      .map(({ lease }) => lease);
  }

  /** Gives or renews a lease, or queues it behind the one that stands in its way. */
  request(lease: Lease): LeaseAnswer {
    if (this.#lost.has(lease.id)) return { isLost: true, isWanted: false };
    const atMs = this.#parts.clock.nowMs();
    for (const [id, queued] of this.#queue) if (atMs - queued.atMs > QUEUED_MS) this.#queue.delete(id);
    const obstacle = this.#obstacleOf(lease);
    if (obstacle === undefined) this.release(lease.id);
    const list = obstacle === undefined ? this.#given : this.#queue;
    list.set(lease.id, { lease, atMs });
    trim(list);
    const waiting = [...this.#queue.values()].filter((queued) => excludes(lease, queued.lease));
    return {
      isLost: false,
      isWanted: waiting.length > 0,
      isWantedToStart: waiting.some(({ lease: { canStart = true } }) => canStart),
      ...obstacle && { holder: obstacle.lease },
    };
  }

  /** The leader gives a lease back. It may then ask for it again. */
  release(id: number): void {
    this.#given.delete(id);
    this.#queue.delete(id);
    this.#lost.delete(id);
  }

  /** Takes the leases of a roll-out away. Its leader learns of that with its next request. */
  revoke(id: number): void {
    this.#take(id);
    this.#take(-id);
  }

  /** Takes a lease from its leader, and remembers that for the leader's next request. */
  #take(id: number): void {
    if (!this.#given.delete(id)) return;
    this.#lost.add(id);
    trim(this.#lost);
  }

  /** A given lease that excludes this one, or else one that has waited longer. */
  #obstacleOf(lease: Lease): Given | undefined {
    const conflicts = (other: Given) => excludes(lease, other.lease);
    const holder = this.#given.values().find(conflicts);
    if (holder !== undefined) void this.#confirm(holder);
    const first = this.#queue.values().find((other) => other.lease.id === lease.id || conflicts(other));
    return holder ?? (first && conflicts(first) && !this.#given.has(lease.id) ? first : undefined);
  }

  /**
   * Asks the leader of an old lease whether it still needs it, and ends the lease otherwise. The leader of a large fleet
   * renews only some leases in time, because its traffic would otherwise grow with the square of the fleet.
   */
  async #confirm(given: Given): Promise<void> {
    const { clock, calls } = this.#parts;
    const { id, from } = given.lease;
    if (given.isAsking || clock.nowMs() - given.atMs < LEASE_MS) return;
    given.isAsking = true;
    const reply = await calls.ask(from, WATCH, { id, known: Number.MAX_SAFE_INTEGER });
    given.isAsking = false;
    if (this.#given.get(id) !== given) return;
    if (reply?.view?.hasLease) given.atMs = clock.nowMs();
    else if (reply !== undefined) this.release(id);
    else if (this.#isExpired(given)) this.#take(id);
  }

  /** A leader that restarts has more time, unless it was removed from the cluster meanwhile. */
  #isExpired({ lease, atMs }: Given): boolean {
    const { clock, roster } = this.#parts;
    const awayMs = roster.member(lease.from) === undefined ? 0 : Math.min(LIMITS_MAX.restartMs, lease.awayMs);
    return clock.nowMs() - atMs >= LEASE_MS + awayMs;
  }
}

/** True if two different leases claim the same, or one claims what the other reserves. */
function excludes(a: Lease, b: Lease): boolean {
  const meet = (some: readonly string[], others: readonly string[]) =>
    !new Set(some).isDisjointFrom(new Set(others));
  return a.id !== b.id && (meet(a.claims, [...b.claims, ...b.reserves]) || meet(a.reserves, b.claims));
}

/** Forgets the oldest entry above the limit. */
function trim(list: Map<number, Given> | Set<number>): void {
  if (list.size > LEASES_MAX) list.delete(list.keys().next().value!);
}
