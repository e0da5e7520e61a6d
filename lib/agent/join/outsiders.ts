/** Identifies addresses that don't belong to any member, and so might lead to a separate cluster. */
import type { Address } from "../../base/address.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";

/**
 * Returns a predicate that accepts addresses not advertised by any running member. The predicate uses a snapshot of the
 * current member list, and accepts each address only once.
 */
export function outsiderFilter(serf: Pick<Serf, "memberlist" | "members">): (address: Address) => boolean {
  const running = serf.members().filter(({ status }) =>
    status === MemberStatus.alive || status === MemberStatus.leaving
  );
  const known = new Set(running.map(({ address }) => String(address)));
  const own = serf.memberlist.local.address;
  return (address) => {
    // On Debian, /etc/hosts maps the local hostname to 127.0.1.1.
    const isOwn = address.port === own.port && isLoopback(address.ip) && !isLoopback(own.ip);
    const isNew = !known.has(String(address));
    known.add(String(address));
    return isNew && !isOwn;
  };
}
