/**
 * Keeps a tombstone for each node that died or left, so that stale `alive` messages about it can be recognized. The
 * node table cannot do this: it drops dead nodes after 30 s, and never adds nodes that were already gone. Without
 * tombstones, a member returning from a network partition would bring those nodes back.
 */
import { setNewest } from "../../base/newest_entries.ts";
import { INCARNATION_FORGED } from "../state/node_state.ts";

/**
 * The maximum number of tombstones. Beyond this, the oldest are dropped. Tombstones need no expiry time, because they
 * do not stop a node from rejoining: it simply announces a higher incarnation.
 */
const TOMBSTONES_MAX = 4_096;
/**
 * The maximum number of tombstones to create for unknown nodes that a push/pull lists as dead. A few are enough to
 * cover crashes just before this member started. If many nodes are listed as dead, they are probably still running on
 * the other side of a partition.
 */
const LISTED_DEATHS_MAX = 32;

export class Tombstones {
  readonly #byName = new Map<string, number>();
  #listedDeaths = 0;

  /**
   * Records that this member declared a node dead. Unless its process is known to have exited, the node may just be
   * unreachable, so the tombstone covers only its earlier incarnations. When a long partition heals, nodes can then
   * come back without each having to announce a new incarnation.
   */
  onDead(name: string, incarnation: number, hasEnded: boolean): void {
    this.#add(name, hasEnded ? incarnation : incarnation - 1);
  }

  /** Adds a tombstone for a node listed in a push/pull. An existing tombstone is updated only if the node left. */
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
