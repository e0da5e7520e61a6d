/**
 * Announces the local node over TCP while UDP is blocked. Its alive message travels by gossip, so the others would learn
 * of a return, a refutation or new tags only from periodic push/pulls, which takes minutes.
 *
 * After each new incarnation, every member that answers a probe only over TCP gets one push/pull. The first ack over UDP
 * ends this, because it shows that gossip leaves this host. So packet loss alone causes few push/pulls.
 */
import type { MemberlistEngine } from "../engine.ts";
import { isGone, type NodeState } from "../state/node_state.ts";
import type { RepairScheduler } from "./scheduler.ts";

/**
 * The number of incarnations that are announced while nobody connects to this member. A return needs two: the first one,
 * and the refutation of the failure. With more, a member that nobody can reach would refute every suspicion for ever.
 */
const UNREACHED_INCARNATIONS_MAX = 2;

export class TcpAnnouncer {
  readonly #engine: MemberlistEngine;
  readonly #repairs: RepairScheduler;
  /** The local incarnation at the latest ack over UDP. */
  #gossipedIncarnation = 0;
  /** The local incarnation that is being announced, and the members that were told. The node table bounds them. */
  #incarnation = 0;
  readonly #told = new Set<string>();
  /** The number of announced incarnations since the counter `streamsServed` got this value. */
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

  /** @returns false if this incarnation is not announced yet, because nobody seems to reach this member. */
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
