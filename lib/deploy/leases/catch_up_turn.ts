/** Lets hosts that repeat a catch-up take turns, so that their drains do not empty DNS again and again. */
import type { Random } from "../../base/ports.ts";
import { BatchLease, type BatchParts, drainClaim } from "./batch_lease.ts";
import { isCallable, newId } from "../peers/cluster.ts";
import { versionIn } from "../model/entry.ts";
import type { RunRequest } from "../host/verdict.ts";

export interface SpareParts extends BatchParts {
  readonly random: Random;
}

/**
 * Calls `work` if this host gets the turn of these services, and another host serves each of them. The lease is not
 * renewed, so that a run that hangs blocks no roll-out. When it runs out, gossip has long told everybody of the drain.
 */
export async function whenSpare(
  parts: SpareParts,
  runRequest: RunRequest,
  services: readonly string[],
  work: () => Promise<void>,
): Promise<void> {
  const { roster, random } = parts;
  const from = roster.localMember().name;
  const othersOf = (service: string) =>
    roster.members().filter((member) =>
      member.name !== from && isCallable(member) && member.copies?.some((copy) => copy.service === service)
    );
  const shared = services.filter((service) => othersOf(service).length > 0);
  const isSpare = () => shared.every((service) => othersOf(service).some(({ tags }) => tags.has(service)));
  if (shared.length === 0) return await work();
  if (!isSpare()) return;
  const { version } = versionIn(runRequest);
  const lease = new BatchLease(parts, { id: newId(random), name: runRequest.name, version, by: "", from });
  await lease.take(shared.map(drainClaim), true);
  if (lease.state.claims.length > 0 && isSpare()) await work();
  await lease.release();
}
