/** What a part of the memberlist needs to talk to other members, and to change the node table. */
import type { Network } from "../network/network.ts";
import type { Pinger } from "../ping/pinger.ts";
import type { Membership } from "./membership.ts";

export interface Parts extends Network {
  readonly pinger: Pinger;
  readonly membership: Membership;
}
