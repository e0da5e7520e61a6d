/**
 * Tracks live nodes that do not answer direct pings. Other members may still reach them, as in a hub-and-spoke network.
 */
import type { Parts } from "../membership/parts.ts";
import { isGone, type NodeState } from "../state/node_state.ts";

/** How long a lost ping counts as recent, in probe intervals. At 25 % packet loss, 15 probes almost never all succeed. */
const RECENT_TICKS = 15;
/**
 * Above this cluster size, a node's next probe can be minutes away. One unreachable node is then pinged every
 * {@linkcode RETRY_TICKS} probe intervals, so that a brief network problem is not remembered for that long.
 */
const FEW_NODES = 32;
const RETRY_TICKS = 5;

export class UnreachedNodes {
  readonly #parts: Parts;
  /** The names of the unreachable nodes. `onTick` removes nodes that died or left, which keeps the set bounded. */
  readonly #names = new Set<string>();
  #ticks = 0;
  #lossTick = -Infinity;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  get isEmpty(): boolean {
    return this.#names.size === 0;
  }

  /** True if a ping to a running node was lost recently, even if the node has answered since. */
  get hasRecentLoss(): boolean {
    return this.#ticks - this.#lossTick <= RECENT_TICKS;
  }

  has(name: string): boolean {
    return this.#names.has(name);
  }

  onTick(): void {
    const { lag, table } = this.#parts.engine;
    this.#ticks++;
    for (const name of this.#names) {
      const node = table.get(name);
      if (node === undefined || isGone(node)) this.#names.delete(name);
    }
    // Retries would be wasted while pings are still being lost.
    if (this.isEmpty || this.hasRecentLoss || this.#ticks % RETRY_TICKS > 0) return;
    const [oldest] = this.#names;
    if (table.aliveCount > FEW_NODES && lag.slackMs === 0) this.#retry(table.get(oldest!)!);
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
    if (isAlive) this.#lossTick = this.#ticks;
    if (isNew && isAlive) this.#retry(node);
  }

  #retry(node: NodeState): void {
    this.#parts.pinger.ping(node, { effort: "datagram", isAnonymous: true }, (error) => {
      if (error === undefined) this.#names.delete(node.name);
    });
  }
}
