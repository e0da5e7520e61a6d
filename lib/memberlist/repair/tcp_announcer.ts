/**
 * Sends this node's state to its peers over TCP when UDP is blocked. Changes such as a rejoin or new tags normally
 * spread by UDP gossip. Without gossip, peers could wait minutes for a periodic push/pull.
 *
 * After each change of incarnation number, this node runs one push/pull with every member that answers probes only over
 * TCP. Ordinary packet loss can briefly make UDP look blocked. To limit the extra traffic in that case, the push/pulls
 * stop as soon as any UDP ack arrives.
 */
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import type { RepairScheduler } from "./scheduler.ts";

/**
 * The maximum number of incarnations to announce while no peer is connecting to this node. If inbound connections are
 * blocked, peers will keep suspecting this node. The node refutes each suspicion with a new incarnation, so without a
 * limit, the announcements would never end.
 *
 * The limit is 2 because a rejoin takes two announcements. The first says that the node is alive, and the second
 * refutes the old report of its failure.
 */
const UNREACHED_INCARNATIONS_MAX = 2;

export class TcpAnnouncer {
  readonly #engine: MemberlistEngine;
  readonly #repairs: RepairScheduler;
  /**
   * The local incarnation number at the time of the last UDP ack. Peers are assumed to have learned this number through
   * gossip.
   */
  #gossipedIncarnation = 0;
  /** The incarnation that is being sent to peers over TCP. `#told` lists the members that were already notified. */
  #incarnation = 0;
  readonly #told = new Set<string>();
  /**
   * Counts the incarnations announced since the last inbound connection. `streamsServed` is a snapshot of the
   * connection counter, used to detect new connections.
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

  /**
   * Starts announcing a new incarnation.
   * @returns false if the announcement must wait, because peers seem unable to connect to this node.
   */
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
