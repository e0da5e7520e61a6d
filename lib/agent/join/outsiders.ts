/** Finds the join addresses that don't belong to any member. Agents at those addresses may be in a separate cluster. */
import type { Address } from "../../base/address.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";

/**
 * Returns a filter that removes duplicate addresses and the addresses of running members. The member list is read only
 * once, when the filter is created.
 */
export function outsiderFilter(serf: Pick<Serf, "memberlist" | "members">): (address: Address) => boolean {
  const running = serf.members().filter(({ status }) =>
    status === MemberStatus.alive || status === MemberStatus.leaving
  );
  const known = new Set(running.map(({ address }) => String(address)));
  const own = serf.memberlist.local.address;
  return (address) => {
    // Detect whether a loopback address points to this agent. This can happen on Debian, where the local hostname
    // resolves to 127.0.1.1.
    const isOwn = address.port === own.port && isLoopback(address.ip) && !isLoopback(own.ip);
    const isNew = !known.has(String(address));
    known.add(String(address));
    return isNew && !isOwn;
  };
}
