/**
 * Sends this node's state to its peers over TCP when UDP is blocked. Changes such as a rejoin, a refutation or new tags
 * normally spread by UDP gossip. Without gossip, peers would have to wait for a periodic push/pull, which can take
 * minutes.
 *
 * Whenever the incarnation changes, this node runs one push/pull with each member that answers a probe only over TCP.
 * It stops at the first UDP ack, which shows that gossip is getting through, so ordinary packet loss causes few
 * push/pulls.
 */
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import type { RepairScheduler } from "./scheduler.ts";

/**
 * A node that can connect to its peers but cannot be reached by them would be stuck in a cycle of suspicions and
 * refutations. To prevent this, it announces at most this many incarnations until it receives an inbound connection.
 * Rejoining takes two: the initial incarnation, and a higher one to refute the node's earlier failure.
 */
const UNREACHED_INCARNATIONS_MAX = 2;

export class TcpAnnouncer {
  readonly #engine: MemberlistEngine;
  readonly #repairs: RepairScheduler;
  /**
   * This node's incarnation when it last received a UDP ack. UDP worked then, so gossip is assumed to have spread it.
   */
  #gossipedIncarnation = 0;
  /** The incarnation that is being sent to peers over TCP. `#told` lists the members that were already notified. */
  #incarnation = 0;
  readonly #told = new Set<string>();
  /**
   * Counts the incarnations announced since the last inbound connection. `streamsServed` is the number of inbound
   * connections at that time.
   */
  #unreached = { streamsServed: 0, incarnations: 0 };

  constructor(engine: MemberlistEngine, repairs: RepairScheduler) {
    this.#engine = engine;
    this.#repairs = repairs;
  }

  onRoundTrip(): void {
    this.#gossipedIncarnation = this.#engine.local.incarnation;
  }

  onAckedOverTcp(about: NodeState): void {
    const { local, table } = this.#engine;
    if (isGone(local) || local.incarnation === this.#gossipedIncarnation) return;
    if (local.incarnation !== this.#incarnation && !this.#begin(local.incarnation)) return;
    if (this.#told.has(about.name)) return;
    for (const name of this.#told) if (table.get(name) === undefined) this.#told.delete(name);
    this.#told.add(about.name);
    this.#repairs.report({ reason: "unannounced", about });
  }

  /** @returns false if the incarnation must not be sent yet, because peers seem unable to connect to this node. */
  #begin(incarnation: number): boolean {
    const { streamsServed } = this.#engine.counters;
    if (streamsServed > this.#unreached.streamsServed) this.#unreached = { streamsServed, incarnations: 0 };
    if (this.#unreached.incarnations === UNREACHED_INCARNATIONS_MAX) return false;
    this.#unreached.incarnations++;
    this.#incarnation = incarnation;
    this.#told.clear();
    return true;
  }
}
