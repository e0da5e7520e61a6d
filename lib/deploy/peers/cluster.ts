/**
 * The code in this folder handles communication between members during deployments. This file defines the view of the
 * cluster that the rest of the deployment code uses. calls.ts defines the requests, and lib/peers sends
 * and handles them.
 */
import type { Clock, Random } from "../../base/ports.ts";
import type { Roster } from "../../peers/roster.ts";
import type { EventOrder } from "../../retained/event_order.ts";
import type { PeerCalls } from "../../peers/peer_calls.ts";

/** Gives the deployment code access to the other members, plus a clock and a random source for delays. */
export interface Cluster {
  /** This member's name. */
  readonly self: string;
  readonly roster: Roster;
  readonly calls: PeerCalls;
  readonly order: EventOrder;
  readonly clock: Clock;
  readonly random: Random;
}

/** Returns a random positive number that fits in a signed 32-bit integer. */
export function newId(random: Random): number {
  return 1 + random.below(2 ** 31 - 1);
}
