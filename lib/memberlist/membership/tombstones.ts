/**
 * Remembers incarnations that are over, for nodes that the node table does not have: it drops dead nodes after 30 s, and
 * does not add nodes that a push/pull lists as gone. Otherwise a member that was cut off would bring such a node back.
 */
import { setNewest } from "../../base/newest_entries.ts";
import { INCARNATION_FORGED } from "../state/node_state.ts";

/** The oldest ones are dropped first. None expires: a node that returns only has to refute it. */
const TOMBSTONES_MAX = 4_096;
/**
 * The number of deaths that a member takes from push/pulls. It needs them for the crashes just before its start. More
 * deaths are probably the other side of a partition.
 */
const LISTED_DEATHS_MAX = 32;

export class Tombstones {
  readonly #byName = new Map<string, number>();
  #listedDeaths = 0;

  /**
   * This member has declared a node dead. If the node was only silent, it can still run with its incarnation. If that
   * counted as over, each node would have to refute its death after a long partition.
   */
  onDead(name: string, incarnation: number, hasEnded: boolean): void {
    this.#add(name, hasEnded ? incarnation : incarnation - 1);
  }

  /** A push/pull lists a node as dead or left. A death counts only if this member has not seen one itself. */
  onListed(name: string, incarnation: number, hasLeft: boolean): void {
    if (!hasLeft && (this.#byName.has(name) || this.#listedDeaths++ >= LISTED_DEATHS_MAX)) return;
    this.#add(name, incarnation);
  }

  /** @returns the highest incarnation of the node that is over; 0 for none. */
  of(name: string): number {
    return this.#byName.get(name) ?? 0;
  }

  #add(name: string, incarnation: number): void {
    if (incarnation >= INCARNATION_FORGED) return;
    setNewest(this.#byName, name, Math.max(incarnation, this.of(name)), TOMBSTONES_MAX);
  }
}
