/** With whom a push/pull begins. See protocol.md C.16. */
import { Address } from "../../base/address.ts";
import type { PingTarget } from "../ping/stream_ping.ts";

/**
 * An address alone is trusted: any agent there gets the state. An address with a name is only remembered, and may now
 * belong to another cluster. It gets the state only if that name answers a ping there.
 */
export type Partner = Address | PingTarget;

export function addressOf(partner: Partner): Address {
  return partner instanceof Address ? partner : partner.address;
}
