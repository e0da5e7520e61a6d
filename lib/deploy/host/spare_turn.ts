/** Lets hosts that repeat a catch-up take turns, so that their drains do not empty DNS again and again. */
import { compareBytewise } from "../../base/go_text.ts";
import type { Random } from "../../base/ports.ts";
import { NO_STAMP, PLAN, RELEASE } from "../calls.ts";
import { isCallable, newId, type Roster } from "../cluster.ts";
import type { PeerCalls } from "../peer_calls.ts";
import { versionIn } from "../retained/entry.ts";
import { serviceClaim } from "./leases.ts";
import type { Occasion } from "./verdict.ts";

export interface TurnParts {
  readonly roster: Roster;
  readonly calls: Pick<PeerCalls, "ask">;
  readonly random: Random;
}

/** Calls `work` if it gets a lease from the first host of these services, and another host serves each of them. */
export async function whenSpare(
  { roster, calls, random }: TurnParts,
  occasion: Occasion,
  services: readonly string[],
  work: () => Promise<void>,
): Promise<void> {
  const self = roster.localMember().name;
  const othersOf = (service: string) =>
    roster.members().filter((member) =>
      member.name !== self && isCallable(member) && member.copies?.some((copy) => copy.service === service)
    );
  const shared = services.filter((service) => othersOf(service).length > 0);
  if (shared.length === 0) return await work();
  const first = [self, ...shared.flatMap(othersOf).map(({ name }) => name)].sort(compareBytewise)[0]!;
  const { name } = occasion;
  const { version } = versionIn(occasion);
  const id = newId(random);
  const lease = {
    id,
    name,
    version,
    by: "",
    from: self,
    claims: shared.map(serviceClaim),
    reserves: [],
    restarting: [],
    awayMs: 0,
  };
  const reply = await calls.ask(first, PLAN, { name, version, stamp: NO_STAMP, lease });
  const isSpare = shared.every((service) => othersOf(service).some(({ tags }) => tags.has(service)));
  if (reply !== undefined && reply.holder === undefined && isSpare) await work();
  await calls.ask(first, RELEASE, { id });
}
