/**
 * Groups the two leases (locks) that protect a rollout from conflicting deployments. When a failed rollout is rolled
 * back automatically, the rollback can take over both leases.
 */
import { BatchLease } from "../leases/batch_lease.ts";
import { LeaseSequence } from "../leases/lease.ts";
import { RolloutLease } from "../leases/rollout_lease.ts";
import type { Settings } from "../model/request.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";

export interface HeldLeases {
  readonly lease: RolloutLease;
  readonly batchLease: BatchLease;
  readonly sequence: LeaseSequence;
}

export function leasesOf(
  { cluster, leases }: LeaderContext,
  settings: Settings,
  fleet: Fleet,
  ownerId: number,
  sequence = new LeaseSequence(),
): HeldLeases {
  const { name, version, files, by } = settings;
  const owner = { ownerId, name, version, files, by, from: cluster.self };
  return {
    lease: new RolloutLease(cluster, leases, fleet, owner, sequence),
    batchLease: new BatchLease(cluster, owner, sequence),
    sequence,
  };
}
