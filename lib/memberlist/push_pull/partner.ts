/** Identifies the peer to contact for a push/pull. See protocol.md C.16. */
import { Address } from "../../base/address.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/**
 * A bare address is trusted, so the state is sent to whichever agent is listening there. An address paired with a node
 * name was saved earlier and may now belong to another cluster, so the named node must answer a ping first.
 */
export type Partner = Address | PingTarget;

export function addressOf(partner: Partner): Address {
  return partner instanceof Address ? partner : partner.address;
}
