/**
 * Decides how each of this node's user events reaches the other members. The first row that applies wins. See
 * protocol.md D.14.
 *
 * ```
 * route       condition                                        what the members get
 * direct      up to 32 live members, all with an event log     a datagram from the sender, or a notice if the events of
 *                                                              one event loop turn exceed a packet (spreader.ts)
 * relayed     every member supports relays, no ping was lost   a datagram from a relay, and a second copy from another
 *             recently, the event fits in a packet, and the    relay (relay_sender.ts)
 *             cluster's event rate is moderate
 * announced   the gossip queue is long, or the event closely   a notice, after which they fetch the event over TCP
 *             follows a long or announced event
 * gossiped    otherwise                                        about a dozen copies from random members
 * ```
 * Gossip also backs up the other routes:
 * - direct: while a live member is not answering the sender's pings, as in a hub-and-spoke network
 * - relayed: if a relay cannot serve its group, or many members missed the first copy (relay_receiver.ts)
 * - announced: while there are standard members, which cannot fetch events
 */
import type { SerfEngine } from "../engine.ts";
import type { RelayGroups } from "./relay_groups.ts";
import type { LoggedEvent } from "./sender_log.ts";

export type Route = "direct" | "relayed" | "gossiped" | "announced";

export interface Routing {
  readonly route: Route;
  /** True if the sender gossips the event, either as its route or as a backup. */
  readonly isGossiped: boolean;
}

/** The gossip queue length at which a burst begins. */
const QUEUE_DEPTH_MAX = 16;
/** A burst ends when no event has been sent for this long. */
const BURST_GAP_MS = 50;

export class Routes {
  /** The number of events that this node has sent by each route. */
  readonly counts: Record<Route, number> = { direct: 0, relayed: 0, gossiped: 0, announced: 0 };
  readonly #engine: SerfEngine;
  readonly #groups: RelayGroups;
  #burstEndMs = -Infinity;

  constructor(engine: SerfEngine, groups: RelayGroups) {
    this.#engine = engine;
    this.#groups = groups;
  }

  /** True if events are sent directly to every member, so that no one needs to pass them on. */
  get isDirect(): boolean {
    const { table, memberlist, options } = this.#engine;
    return table.isAllExtended && memberlist.aliveCount <= options.directMembersMax;
  }

  /** Call this once for each event. */
  choose(event: LoggedEvent): Routing {
    const routing = this.#decide(event);
    this.counts[routing.route]++;
    return routing;
  }

  #decide(event: LoggedEvent): Routing {
    const { broadcasts, clock, table } = this.#engine;
    const isLong = broadcasts.isLong(event.message.length);
    if (this.isDirect) return { route: "direct", isGossiped: this.#backsUpDirect(isLong) };
    const nowMs = clock.nowMs();
    if (this.#canRelay(event)) return { route: "relayed", isGossiped: false };
    const isBurst = nowMs < this.#burstEndMs || broadcasts.depth("event") >= QUEUE_DEPTH_MAX;
    // Gossiping a long event takes several connections, so even one long event begins a burst.
    if (isBurst || isLong) this.#burstEndMs = nowMs + BURST_GAP_MS;
    return { route: isBurst ? "announced" : "gossiped", isGossiped: !isBurst || !table.isAllExtended };
  }

  #canRelay(event: LoggedEvent): boolean {
    const { unreached } = this.#engine.memberlist;
    if (!unreached.isEmpty || unreached.hasRecentLoss) return false;
    const groups = this.#groups;
    return !groups.isBusy && groups.isSupported && groups.fits([event]);
  }

  /** During a burst, only the first few events are gossiped. Their receivers announce the rest (spreader.ts). */
  #backsUpDirect(isLong: boolean): boolean {
    const { broadcasts, clock, memberlist, options } = this.#engine;
    if (memberlist.unreached.isEmpty || broadcasts.depth("event") >= QUEUE_DEPTH_MAX) return false;
    if (!isLong) return true;
    // Allow only one long event per gossip round.
    if (clock.nowMs() < this.#burstEndMs) return false;
    this.#burstEndMs = clock.nowMs() + options.memberlist.gossipIntervalMs;
    return true;
  }
}
