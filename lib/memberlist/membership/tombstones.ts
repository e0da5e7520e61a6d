/**
 * Keeps a tombstone for each node that died or left. Tombstones stop stale `alive` messages from reviving those nodes,
 * for example after a network partition heals.
 *
 * The node table alone is not enough, because it drops dead nodes after 30 s. It also omits nodes that were already
 * dead when this member first heard of them.
 */
import { setNewest } from "../../base/newest_entries.ts";
import { INCARNATION_FORGED } from "../state/node_state.ts";

/**
 * The maximum number of tombstones. Beyond this, the oldest are dropped. Tombstones do not need to expire, because a
 * node can always rejoin by announcing a higher incarnation.
 */
const TOMBSTONES_MAX = 4_096;
/**
 * The maximum number of tombstones to create from `dead` entries in push/pulls. These tombstones are meant for nodes
 * that crashed just before this member started, so a few are enough. A large number of `dead` entries usually indicates
 * a network partition rather than crashes.
 */
const LISTED_DEATHS_MAX = 32;

export class Tombstones {
  readonly #byName = new Map<string, number>();
  #listedDeaths = 0;

  /**
   * Adds a tombstone for a node that this member declared dead.
   * @param hasEnded true if the node's process is known to have exited. If false, the node might just be unreachable,
   *   so it is allowed to rejoin without raising its incarnation. That way, nodes do not all have to announce a new
   *   incarnation when a long network partition heals.
   */
  onDead(name: string, incarnation: number, hasEnded: boolean): void {
    this.#add(name, hasEnded ? incarnation : incarnation - 1);
  }

  /**
   * Adds a tombstone for a node that a push/pull lists as `dead` or `left`. Only a `left` entry can update an existing
   * tombstone.
   */
  onListed(name: string, incarnation: number, hasLeft: boolean): void {
    if (!hasLeft && (this.#byName.has(name) || this.#listedDeaths++ >= LISTED_DEATHS_MAX)) return;
    this.#add(name, incarnation);
  }

  /** @returns the incarnation that the node must exceed in order to rejoin, or 0 if it has no tombstone. */
  of(name: string): number {
    return this.#byName.get(name) ?? 0;
  }

  #add(name: string, incarnation: number): void {
    if (incarnation >= INCARNATION_FORGED) return;
    setNewest(this.#byName, name, Math.max(incarnation, this.of(name)), TOMBSTONES_MAX);
  }
}
