/** Records which live nodes do not answer direct pings. Other members may still reach them, as across a hub. */
import type { Parts } from "../membership/parts.ts";
import { isGone, type NodeState } from "../state/node_state.ts";

export class UnreachedNodes {
  readonly #parts: Parts;
  /** The node table bounds them, because each tick removes those that are gone. */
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

  /** The next probe of this node can be minutes away. So one more ping tells a lost packet from a broken path. */
  onPingLost(node: NodeState, isAlive: boolean): void {
    const isNew = !this.#names.has(node.name);
    this.#names.add(node.name);
    if (!isNew || !isAlive) return;
    this.#parts.pinger.ping(node, { effort: "datagram", isAnonymous: true }, (error) => {
      if (error === undefined) this.#names.delete(node.name);
    });
  }
}
