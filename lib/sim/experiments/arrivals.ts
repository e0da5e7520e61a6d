/** Measures when an event reaches each member of a cluster. */
import { assert } from "../../base/assert.ts";
import type { SimLife, SimNode } from "../sim_node.ts";

/** Identifies the event to measure. */
export interface AwaitedEvent {
  /** The type of the event: `"leave"`, `"message"`, `"member-failed"`, `"user"`, ... */
  readonly type: string;
  /** The name of the node or of the user event. */
  readonly subject: string;
}

/**
 * Measures when each node records an event for the first time. The nodes must keep their events until the end of the
 * measurement.
 */
export class Arrivals<L extends SimLife> {
  /** Maps each node that has not recorded the event yet to the number of its events searched so far. */
  readonly #waiting = new Map<SimNode<L>, number>();
  readonly #awaited: AwaitedEvent;
  readonly #startMs: number;
  /** When each node recorded the event, in milliseconds after the start, ascending. {@linkcode count} adds new times. */
  readonly timesMs: number[] = [];

  /** @param startMs the virtual time that counts as 0 in {@linkcode timesMs}. */
  constructor(nodes: readonly SimNode<L>[], awaited: AwaitedEvent, startMs: number) {
    for (const node of nodes) this.#waiting.set(node, node.events.length);
    this.#awaited = awaited;
    this.#startMs = startMs;
  }

  /**
   * Looks for the event among the new events of each node. @returns the number of nodes that have recorded it so far.
   */
  count(): number {
    const before = this.timesMs.length;
    for (const [node, seen] of this.#waiting) this.#look(node, seen);
    if (this.timesMs.length > before) this.timesMs.sort((a, b) => a - b);
    return this.timesMs.length;
  }

  /** True if all nodes have recorded the event. */
  isComplete(): boolean {
    this.count();
    return this.#waiting.size === 0;
  }

  #look(node: SimNode<L>, seen: number): void {
    const { events } = node;
    const { type, subject } = this.#awaited;
    for (let i = seen; i < events.length; i++) {
      const event = events[i]!;
      if (event.type !== type || event.subject !== subject) continue;
      this.timesMs.push(event.atMs - this.#startMs);
      this.#waiting.delete(node);
      return;
    }
    if (events.length > seen) this.#waiting.set(node, events.length);
  }
}

/**
 * Returns how long an event took to reach a given fraction of the members.
 *
 * @param timesMs the time at which the event reached each member, ascending.
 * @param members the total number of members.
 * @param ratio the fraction of the members, greater than 0 and at most 1.
 * @returns milliseconds, or undefined if the event did not reach that many members.
 */
export function reachedMs(timesMs: ArrayLike<number>, members: number, ratio: number): number | undefined {
  assert(ratio > 0 && ratio <= 1, "a ratio of the members is above 0 and at most 1");
  // The subtraction corrects rounding errors: 0.07 * 100 is 7.000000000000001, which would be rounded up to 8.
  return timesMs[Math.max(1, Math.ceil(members * ratio - 1e-9)) - 1];
}
