/** The dependencies that memberlist components use to contact other members and update the node table. */
import type { Network } from "../network/network.ts";
import type { Pinger } from "../ping/pinger.ts";
import type { Membership } from "./membership.ts";

export interface Parts extends Network {
  readonly pinger: Pinger;
  readonly membership: Membership;
}
