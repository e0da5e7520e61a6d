/** Identifies addresses that don't belong to any member, and so might lead to a separate cluster. */
import type { Address } from "../../base/address.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";

/**
 * Returns a predicate that is true for an address if no running member advertises it. The predicate also filters out
 * duplicates. It doesn't see later changes to the member list.
 */
export function outsiderFilter(serf: Pick<Serf, "memberlist" | "members">): (address: Address) => boolean {
  const running = serf.members().filter(({ status }) =>
    status === MemberStatus.alive || status === MemberStatus.leaving
  );
  const known = new Set(running.map(({ address }) => String(address)));
  const own = serf.memberlist.local.address;
  return (address) => {
    // A loopback address with our own port is this agent. For example, Debian resolves the local hostname to 127.0.1.1.
    const isOwn = address.port === own.port && isLoopback(address.ip) && !isLoopback(own.ip);
    const isNew = !known.has(String(address));
    known.add(String(address));
    return isNew && !isOwn;
  };
}
