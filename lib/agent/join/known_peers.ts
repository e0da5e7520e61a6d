/** Lists the addresses at which a member expects to find its cluster. */
import type { Address } from "../../base/address.ts";
import type { Serf } from "../../serf/serf.ts";
import { DEFAULT_PORT } from "../config/address_choice.ts";
import { literalJoinAddress } from "../resolver.ts";

/**
 * Yields addresses from three sources, in this order: the member list (every status, including this member), the
 * snapshot's missing members, and the IP addresses in `joinAddresses`.
 */
export function* knownPeers(
  serf: Pick<Serf, "members" | "missing">,
  joinAddresses: readonly string[],
): Generator<Address> {
  for (const { address } of serf.members()) yield address;
  for (const { address } of serf.missing?.list() ?? []) yield address;
  yield* joinAddresses.flatMap((text) => literalJoinAddress(text, DEFAULT_PORT) ?? []);
}
