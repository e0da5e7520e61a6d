/**
 * A _lease_ is a lock that keeps conflicting deployments from running at the same time. Members grant it to the agent
 * that coordinates a rollout (the leader). Each lease reserves resources, such as an event name or a service. A member
 * refuses a new lease if any of its resources is already reserved. See protocol.md D.15.
 *
 * A leader holds two kinds of lease: one for the whole rollout (rollout_lease.ts) and one per batch (batch_lease.ts).
 * granted_leases.ts implements the granting side.
 *
 * A lease ends in one of four ways:
 * 1. The leader releases it. `Rollout.#end` releases both kinds when the rollout finishes, unless it hands them over to
 *    an automatic rollback. `RolloutController` releases them earlier: after a batch, when yielding to another rollout,
 *    or when a stopped rollout is only waiting for its last hosts. Catch-ups release their lease in catch_up_lease.ts.
 *    If one member refuses a lease, the leader also releases it on all the others.
 * 2. It is abandoned: another leader wants it, it has not been renewed for {@linkcode LEASE_MS}, and the holder
 *    confirms that it is no longer needed. See `GrantedLeases.#endIfAbandoned`.
 * 3. It expires: as in case 2, but the holder does not reply. A leader that announced a restart gets extra time.
 * 4. `serf rollout -stop` revokes it while the holder is unreachable. See `GrantedLeases.revoke`.
 *
 * A lease never ends just because time has passed. In cases 3 and 4 the lease is _lost_: the member refuses to renew
 * it, and the leader cannot use it to deploy to any more hosts.
 */
import type { LeaseMessage } from "../peers/calls.ts";

/** A member may take a lease away if it was not renewed for this time. */
export const LEASE_MS = 15_000;

export interface LeaseId {
  readonly kind: "rollout" | "batch";
  /** The id of the roll-out or catch-up that has asked for it. An automatic rollback keeps that of its roll-out. */
  readonly ownerId: number;
}

export type Lease = LeaseId & Omit<LeaseMessage, "id">;

/** The deployment that asks for a lease. A leader that must wait for the lease names this owner to its user. */
export type LeaseOwner = Pick<Lease, "ownerId" | "name" | "version" | "files" | "by" | "from">;

/** On the wire, the sign of the id tells the kind. The number also serves as the key of a lease in a map. */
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

/** The claims of the lease of a roll-out. */
export const nameClaim = (name: string): string => `name:${name}`;
export const serviceClaim = (service: string): string => `service:${service}`;

/** The claims of the lease of a batch. */
export const REBOOT_CLAIM = "batch-reboot";
export const drainClaim = (service: string): string => `batch-service:${service}`;
