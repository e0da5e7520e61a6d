/**
 * Tracks live nodes that do not answer direct pings. Other members may still reach them, as in a hub-and-spoke network.
 */
import type { Parts } from "../membership/parts.ts";
import { isGone, type NodeState } from "../state/node_state.ts";

export class UnreachedNodes {
  readonly #parts: Parts;
  /** The names of the unreachable nodes. `onTick` removes nodes that died or left, which keeps the set bounded. */
  readonly #names = new Set<string>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  onTick(): void {
    for (const name of this.#names) {
      const node = this.#parts.engine.table.get(name);
      if (node === undefined || isGone(node)) this.#names.delete(name);
    }
  }

  onRoundTrip(name: string): void {
    this.#names.delete(name);
  }

  /**
   * Marks a node as unreachable after an unanswered ping. If the node did answer an indirect or TCP ping (`isAlive`),
   * this method then retries the direct ping once, and clears the mark if the retry succeeds. Without the retry, a
   * single lost packet could make the node look unreachable for minutes, until its next probe.
   */
  onPingLost(node: NodeState, isAlive: boolean): void {
    const isNew = !this.#names.has(node.name);
    this.#names.add(node.name);
    if (!isNew || !isAlive) return;
    this.#parts.pinger.ping(node, { effort: "datagram", isAnonymous: true }, (error) => {
      if (error === undefined) this.#names.delete(node.name);
    });
  }
}
