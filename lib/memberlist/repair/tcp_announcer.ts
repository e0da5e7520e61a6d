/**
 * Announces the local node over TCP when UDP is blocked. Alive messages normally spread by gossip. Without it, peers
 * would only learn of a rejoin, a refutation or new tags through periodic push/pulls, which can take minutes.
 *
 * Whenever the incarnation changes, this node runs one push/pull with each member that answers a probe only over TCP.
 * It stops at the first UDP ack, which shows that gossip is getting through, so ordinary packet loss causes few
 * push/pulls.
 */
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import type { RepairScheduler } from "./scheduler.ts";

/**
 * The maximum number of incarnations to announce without receiving any inbound connection. Rejoining takes two: the
 * initial incarnation, and one to refute the failure. Without a limit, an unreachable member would keep refuting
 * suspicions forever.
 */
const UNREACHED_INCARNATIONS_MAX = 2;

export class TcpAnnouncer {
  readonly #engine: MemberlistEngine;
  readonly #repairs: RepairScheduler;
  /** The local incarnation at the time of the last UDP ack. */
  #gossipedIncarnation = 0;
  /** The incarnation being announced, and the members notified so far (bounded by the size of the node table). */
  #incarnation = 0;
  readonly #told = new Set<string>();
  /** The last seen value of the `streamsServed` counter, and how many incarnations were announced since it changed. */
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

  /** @returns false if the announcement must wait because this member appears to be unreachable. */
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
