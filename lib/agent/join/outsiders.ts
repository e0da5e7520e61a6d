/** Tells the addresses of members from other addresses, at which there may be another cluster. */
import type { Address } from "../../base/address.ts";
import { isLoopback } from "../../base/special_addresses.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import type { Serf } from "../../serf/serf.ts";

/**
 * Returns a function that is true for an address that no running member advertises. It uses the member list of this
 * moment, and is true only once for each address.
 */
export function outsiderFilter(serf: Pick<Serf, "memberlist" | "members">): (address: Address) => boolean {
  const running = serf.members().filter(({ status }) =>
    status === MemberStatus.alive || status === MemberStatus.leaving
  );
  const known = new Set(running.map(({ address }) => String(address)));
  const own = serf.memberlist.local.address;
  return (address) => {
    // Debian's hosts file gives a host's own name the address 127.0.1.1.
    const isOwn = address.port === own.port && isLoopback(address.ip) && !isLoopback(own.ip);
    const isNew = !known.has(String(address));
    known.add(String(address));
    return isNew && !isOwn;
  };
}
