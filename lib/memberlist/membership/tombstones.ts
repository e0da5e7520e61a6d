/**
 * Remembers ends of nodes that the node table does not have: it drops dead nodes after 30 s, and does not add nodes
 * that a push/pull lists as left. Otherwise a member that was cut off would bring such a node back with an old entry.
 *
 * Only a leave or the end of a process counts. A node that was merely silent can still run with its incarnation, and
 * after a long partition, each node would have to refute its death before the halves merge.
 */
import { setNewest } from "../../base/newest_entries.ts";
import type { NodeState } from "../state/node_state.ts";

/** The oldest ones are dropped first. None expires: a node that returns only has to refute it. */
const TOMBSTONES_MAX = 4_096;
/** A node could not refute the highest incarnation. */
const INCARNATION_MAX = 0xffffffff;

type Tombstone = Pick<NodeState, "status" | "incarnation">;

export class Tombstones {
  readonly #byName = new Map<string, Tombstone>();

  add(name: string, { status, incarnation }: Tombstone): void {
    if (incarnation === INCARNATION_MAX || this.find(name, incarnation) !== undefined) return;
    setNewest(this.#byName, name, { status, incarnation }, TOMBSTONES_MAX);
  }

  /** @returns the end of the node, unless it has come before this incarnation. */
  find(name: string, incarnation: number): Tombstone | undefined {
    const tombstone = this.#byName.get(name);
    return tombstone !== undefined && tombstone.incarnation >= incarnation ? tombstone : undefined;
  }
}
