/** Identifies the peer to contact for a push/pull. See protocol.md C.16. */
import { Address } from "../../base/address.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/**
 * The peer for a push/pull. Given only an address, this node sends its state to whichever agent is listening there.
 * Addresses that were saved earlier also come with a node name. Such an address may now belong to another cluster, so
 * the named node must answer a ping first.
 */
export type Partner = Address | PingTarget;

export function addressOf(partner: Partner): Address {
  return partner instanceof Address ? partner : partner.address;
}
