/** Tracks the leases (deployment locks) that this member has granted. See lease.ts for the ways a lease can end. */
import { LIMITS_MAX } from "../model/limits.ts";
import { type HostFacts, WATCH } from "../peers/calls.ts";
import type { Cluster } from "../peers/cluster.ts";
import { encodeLease, encodeLeaseId, isSameLease, type Lease, LEASE_MS, type LeaseId } from "./lease.ts";

/** A leader that waits keeps its position in the queue if it asks again within this time. */
const QUEUED_MS = 3_000;
/** The limit for each of the granted, the queued and the lost leases. */
const LEASES_MAX = 128;

export type LeaseReply = Pick<HostFacts, "holder" | "isLost" | "isWanted" | "isWantedToStart">;

/** A granted or a queued lease. */
interface LeaseRequest {
  readonly lease: Lease;
  /** When its leader last asked for it, or said that it still needs it. */
  atMs: number;
  /** True while this member asks the leader whether it still needs the lease. */
  isAsking?: boolean;
}

/** The keys of its collections come from {@linkcode encodeLeaseId}. */
export class GrantedLeases {
  readonly #cluster: Cluster;
  readonly #granted = new Map<number, LeaseRequest>();
  /** The refused ones, in the order of their first requests. */
  readonly #queue = new Map<number, LeaseRequest>();
  /** Those that this member has taken away. It refuses them until their leaders give them back. */
  readonly #lost = new Set<number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The leases of the roll-outs that this member knows to be running. */
  get running(): Lease[] {
    return [...this.#granted.values()].filter((grant) =>
      grant.lease.kind === "rollout" && !this.#isExpired(grant)
    )
      .map(({ lease }) => lease);
  }

  /** Grants or renews a lease, or queues it behind the one with which it conflicts. */
  request(lease: Lease): LeaseReply {
    const key = encodeLeaseId(lease);
    if (this.#lost.has(key)) return { isLost: true, isWanted: false };
    const atMs = this.#cluster.clock.nowMs();
    for (const [other, queued] of this.#queue) if (atMs - queued.atMs > QUEUED_MS) this.#queue.delete(other);
    const conflict = this.#conflictOf(lease);
    if (conflict === undefined) this.#forget(lease);
    const list = conflict === undefined ? this.#granted : this.#queue;
    list.set(key, { lease, atMs });
    trim(list);
    const waiting = [...this.#queue.values()].filter((queued) => excludes(lease, queued.lease));
    return {
      isLost: false,
      isWanted: waiting.length > 0,
      isWantedToStart: waiting.some(({ lease: { canStart = true } }) => canStart),
      ...conflict && { holder: encodeLease(conflict.lease) },
    };
  }

  /** Ends a lease that its leader gives back. The leader may then ask for it again. */
  onReturned(id: LeaseId): void {
    this.#forget(id);
  }

  /** Takes both leases of a roll-out away. Its leader learns of that with its next request. */
  revoke(ownerId: number): void {
    this.#takeAway({ kind: "rollout", ownerId });
    this.#takeAway({ kind: "batch", ownerId });
  }

  #forget(id: LeaseId): void {
    const key = encodeLeaseId(id);
    this.#granted.delete(key);
    this.#queue.delete(key);
    this.#lost.delete(key);
  }

  /** Ends a lease without the consent of its leader, and remembers that for the leader's next request. */
  #takeAway(id: LeaseId): void {
    const key = encodeLeaseId(id);
    if (!this.#granted.delete(key)) return;
    this.#lost.add(key);
    trim(this.#lost);
  }

  /** A granted lease that excludes this one, or else a queued one that excludes it and has waited longer. */
  #conflictOf(lease: Lease): LeaseRequest | undefined {
    const conflicts = (other: LeaseRequest) => excludes(lease, other.lease);
    const holder = this.#granted.values().find(conflicts);
    if (holder !== undefined) void this.#endIfAbandoned(holder);
    const first = this.#queue.values().find((other) => isSameLease(other.lease, lease) || conflicts(other));
    return holder ??
      (first && conflicts(first) && !this.#granted.has(encodeLeaseId(lease)) ? first : undefined);
  }

  /**
   * Ends a lease that was not renewed in time, unless its leader answers that it still needs it. The question is
   * necessary, because the leader of a large fleet renews its lease at only some members in time. Its traffic would
   * otherwise grow with the square of the fleet.
   */
  async #endIfAbandoned(grant: LeaseRequest): Promise<void> {
    const { clock, calls } = this.#cluster;
    const { lease } = grant;
    const id = encodeLeaseId(lease);
    if (grant.isAsking || clock.nowMs() - grant.atMs < LEASE_MS) return;
    grant.isAsking = true;
    const reply = await calls.ask(lease.from, WATCH, { id, known: Number.MAX_SAFE_INTEGER });
    grant.isAsking = false;
    if (this.#granted.get(id) !== grant) return;
    if (reply?.view?.hasLease) grant.atMs = clock.nowMs();
    else if (reply !== undefined) this.#forget(lease);
    else if (this.#isExpired(grant)) this.#takeAway(lease);
  }

  /** A leader that restarts has more time, unless it was removed from the cluster meanwhile. */
  #isExpired({ lease, atMs }: LeaseRequest): boolean {
    const { clock, roster } = this.#cluster;
    const awayMs = roster.member(lease.from) === undefined ? 0 : Math.min(LIMITS_MAX.restartMs, lease.awayMs);
    return clock.nowMs() - atMs >= LEASE_MS + awayMs;
  }
}

/** True if two different leases claim the same, or one claims what the other reserves. */
function excludes(a: Lease, b: Lease): boolean {
  const overlap = (some: readonly string[], others: readonly string[]) =>
    !new Set(some).isDisjointFrom(new Set(others));
  return !isSameLease(a, b) &&
    (overlap(a.claims, [...b.claims, ...b.reserves]) || overlap(a.reserves, b.claims));
}

/** Forgets the oldest entry above the limit. */
function trim(list: Map<number, LeaseRequest> | Set<number>): void {
  if (list.size > LEASES_MAX) list.delete(list.keys().next().value!);
}
