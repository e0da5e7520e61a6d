/**
 * Remembers the obsolete incarnations of nodes that are not in the node table. The table drops dead nodes after 30 s,
 * and never adds nodes that a push/pull lists as dead or left. Without these tombstones, a member returning from a
 * network partition would resurrect those nodes.
 */
import { setNewest } from "../../base/newest_entries.ts";
import { INCARNATION_FORGED } from "../state/node_state.ts";

/**
 * The oldest tombstones are dropped beyond this limit. No expiry is needed, because a node that rejoins simply
 * announces a higher incarnation.
 */
const TOMBSTONES_MAX = 4_096;
/**
 * The maximum number of dead nodes to record from push/pulls. These tombstones cover crashes that happened just before
 * this member started. Any more are probably live nodes on the other side of a partition.
 */
const LISTED_DEATHS_MAX = 32;

export class Tombstones {
  readonly #byName = new Map<string, number>();
  #listedDeaths = 0;

  /**
   * Records that this member declared a node dead. A node that merely stopped answering may still be running, so its
   * current incarnation stays valid. Otherwise, every node would have to refute its death after a long partition.
   */
  onDead(name: string, incarnation: number, hasEnded: boolean): void {
    this.#add(name, hasEnded ? incarnation : incarnation - 1);
  }

  /** Records a node that a push/pull lists as dead or left. A `dead` entry never overrides an existing tombstone. */
  onListed(name: string, incarnation: number, hasLeft: boolean): void {
    if (!hasLeft && (this.#byName.has(name) || this.#listedDeaths++ >= LISTED_DEATHS_MAX)) return;
    this.#add(name, incarnation);
  }

  /** @returns the node's highest obsolete incarnation, or 0 if it has no tombstone. */
  of(name: string): number {
    return this.#byName.get(name) ?? 0;
  }

  #add(name: string, incarnation: number): void {
    if (incarnation >= INCARNATION_FORGED) return;
    setNewest(this.#byName, name, Math.max(incarnation, this.of(name)), TOMBSTONES_MAX);
  }
}
