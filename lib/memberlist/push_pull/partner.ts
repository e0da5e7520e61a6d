/** Identifies the peer to contact for a push/pull. See protocol.md C.16. */
import { Address } from "../../base/address.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/**
 * The peer for a push/pull, in one of two forms:
 * - An address. This node sends its state to whichever agent is listening there.
 * - A node name and an address. The named node must answer a ping before any state is sent. Used for saved addresses,
 *   which may have been reassigned to another cluster.
 */
export type Partner = Address | PingTarget;

export function addressOf(partner: Partner): Address {
  return partner instanceof Address ? partner : partner.address;
}
