/**
 * Makes hosts take turns when they catch up on a missed deployment. Catching up takes a host out of DNS, so
 * simultaneous attempts could leave a service with no hosts at all.
 *
 * Hosts take turns only after a failed attempt or a long wait for files, because they are then likely to start
 * together.
 */
import { isCallable } from "../../peers/roster.ts";
import { versionIn } from "../../retained/entry.ts";
import type { RunRequest } from "../model/run_request.ts";
import { type Cluster, newId } from "../peers/cluster.ts";
import { BatchLease } from "./batch_lease.ts";
import { drainClaim } from "./lease.ts";

/**
 * Calls `work` if this host acquires the batch lease for these services, and another host is serving each of them.
 * Services that no other live host offers are ignored.
 *
 * The lease is never renewed, so a hung run cannot block rollouts. By the time the lease expires, all members have
 * learned of the drain through gossip.
 */
export async function whenSpare(
  cluster: Cluster,
  request: RunRequest,
  services: readonly string[],
  work: () => Promise<void>,
): Promise<void> {
  const { roster, self: from, random } = cluster;
  const othersOf = (service: string) =>
    roster.members().filter((member) =>
      member.name !== from && isCallable(member) && member.copies?.some((copy) => copy.service === service)
    );
  const shared = services.filter((service) => othersOf(service).length > 0);
  const isSpare = () => shared.every((service) => othersOf(service).some(({ tags }) => tags.has(service)));
  if (shared.length === 0) return await work();
  if (!isSpare()) return;
  const { version } = versionIn(request);
  const owner = { ownerId: newId(random), name: request.name, version, by: "", from };
  const lease = new BatchLease(cluster, owner);
  await lease.acquire(shared.map(drainClaim), true);
  if (lease.state.claims.length > 0 && isSpare()) await work();
  await lease.giveBack();
}
