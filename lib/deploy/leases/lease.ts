/**
 * Defines _leases_, the locks that keep conflicting deployments from running at the same time. See protocol.md D.15.
 *
 * A lease reserves resources, such as an event name or a service. The agent that coordinates a rollout (the leader)
 * requests the lease from the members. A member refuses if any of the resources is already reserved. The leader holds
 * one lease for the whole rollout (rollout_lease.ts) and one for each batch (batch_lease.ts).
 *
 * Normally, the leader releases a lease when:
 * - The rollout finishes, unless an automatic rollback takes over (`Rollout.#end`).
 * - A batch finishes, or the rollout yields to another rollout (`RolloutController`).
 * - The rollout is stopping, and is just waiting for the last hosts to finish (`RolloutController`).
 * - Any member refuses to grant the lease.
 *
 * Leases are also used outside rollouts: a host that missed a deployment may hold one while it installs the missed
 * version (catch_up_lease.ts).
 *
 * A lease that is not renewed within {@linkcode LEASE_MS} becomes stale, but stays in effect. When a stale lease blocks
 * another rollout, the member contacts the leader that holds the lease (granted_leases.ts):
 * - If the leader no longer needs the lease, the lease is dropped as _abandoned_.
 * - If the leader does not reply, the lease _expires_. A leader that announced a restart gets extra time.
 *
 * `serf rollout -stop` and a rollback revoke the lease. An expired or revoked lease is _lost_: it cannot be renewed or
 * used to deploy to more hosts.
 *
 * Each request has its own connection, so requests can overtake each other. The messages about a lease are therefore
 * numbered, and a member ignores one that is older than another that it has seen.
 */
import type { LeaseMessage } from "../peers/calls.ts";

/** A member may end a lease that has not been renewed for this long. */
export const LEASE_MS = 15_000;
/** More messages than a leader can send between saving its rollout and restarting. */
const MESSAGES_MAX = 2 ** 32;

export interface LeaseId {
  readonly kind: "rollout" | "batch";
  /** The ID of the rollout or catch-up that requested the lease. An automatic rollback keeps its rollout's ID. */
  readonly ownerId: number;
}

export type Lease = LeaseId & Omit<LeaseMessage, "id">;

/** The deployment that requests a lease. A leader that has to wait for the lease shows this owner to its user. */
export type LeaseOwner = Pick<Lease, "ownerId" | "name" | "version" | "files" | "by" | "from">;

/** A lease that has no claims yet. Only a rollout's lease names the files. */
export function newLease(kind: LeaseId["kind"], { files, ...owner }: LeaseOwner): Lease {
  const lease = { kind, ...owner, claims: [], restarting: [], awayMs: 0 };
  return kind === "rollout" && files ? { ...lease, files } : lease;
}

/** Numbers the messages about one owner's leases. */
export class LeaseSequence {
  #last: number;

  /** @param saved {@linkcode last} at some time before the leader restarted. */
  constructor(saved?: number) {
    this.#last = saved === undefined ? 0 : saved + MESSAGES_MAX;
  }

  get last(): number {
    return this.#last;
  }

  next(): number {
    return ++this.#last;
  }
}

/** On the wire, the sign of the ID encodes the kind of lease. The encoded ID is also used as a map key. */
export function encodeLeaseId({ kind, ownerId }: LeaseId): number {
  return kind === "rollout" ? ownerId : -ownerId;
}

export function decodeLeaseId(id: number): LeaseId {
  return { kind: id > 0 ? "rollout" : "batch", ownerId: Math.abs(id) };
}

export function isSameLease(a: LeaseId, b: LeaseId): boolean {
  return a.kind === b.kind && a.ownerId === b.ownerId;
}

export function encodeLease({ kind, ownerId, ...fields }: Lease): LeaseMessage {
  return { id: encodeLeaseId({ kind, ownerId }), ...fields };
}

export function decodeLease({ id, ...fields }: LeaseMessage): Lease {
  return { ...fields, ...decodeLeaseId(id) };
}

/** Claims used by rollout leases. */
export const nameClaim = (name: string): string => `name:${name}`;
export const serviceClaim = (service: string): string => `service:${service}`;

/** Claims used by batch leases. */
export const REBOOT_CLAIM = "batch-reboot";
export const drainClaim = (service: string): string => `batch-service:${service}`;
