/**
 * The folder `leases` makes deployments take turns. A lease is a member's promise to one leader. It has claims, such as
 * a name or a service, and the member refuses every other lease with one of these claims. See protocol.md D.15.
 *
 * A leader holds two kinds: rollout_lease.ts for the whole roll-out, and batch_lease.ts for one batch.
 * granted_leases.ts is the side of the members that grant them.
 *
 * A lease ends in one of four ways:
 * 1. Its leader gives it back. `Rollout.#end` does that with both kinds at the end of the roll-out, unless it transfers them to
 *    an automatic rollback. `RolloutController` gives them back earlier: after a batch, to yield to another roll-out,
 *    and when a stopped roll-out only waits for its last hosts. A catch-up gives its lease back in catch_up_lease.ts.
 *    A leader that one member refuses also gives the lease back to all others.
 * 2. Another leader wants it, it was not renewed for {@linkcode LEASE_MS}, and its leader answers that it no longer
 *    needs it. See `GrantedLeases.#endIfAbandoned`.
 * 3. It expires: as before, but its leader does not answer. A leader that has announced its restart has more time.
 * 4. `serf rollout -stop` revokes it while its leader is absent. See `GrantedLeases.revoke`.
 *
 * So time alone ends no lease. After 3 and 4, the lease is _lost_: the member refuses to renew it, and the leader
 * then starts no further host with it.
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
