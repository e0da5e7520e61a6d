/** Evicts nodes from a full node table to make room for new ones. */
import type { Address } from "../../base/address.ts";
import { LogLimiter } from "../../base/log_limiter.ts";
import { LogLevel } from "../../base/ports.ts";
import type { MemberlistEngine } from "../engine.ts";
import { NodeState, NodeStatus } from "../state/node_state.ts";
import type { Suspicions } from "./suspicions.ts";

/** The fraction of nodes to evict at a time. Eviction scans the whole table, so it is done in batches. */
const EVICTED_PART = 1 / 100;
/** How long to wait before scanning again if no node could be evicted. */
const RETRY_MS = 1_000;
const LINES_PER_SECOND = 0.1;

/**
 * Makes room in a full node table by evicting random nodes that have never answered a ping. Such nodes are probably
 * forged, because a real cluster fills less than a tenth of the table.
 */
export class TableRoom {
  readonly #engine: MemberlistEngine;
  readonly #suspicions: Suspicions;
  readonly #log: LogLimiter;
  #nextSearchMs = -Infinity;

  constructor(engine: MemberlistEngine, suspicions: Suspicions) {
    this.#engine = engine;
    this.#suspicions = suspicions;
    this.#log = new LogLimiter(engine.clock, engine.logger, 1, LINES_PER_SECOND);
  }

  /**
   * Adds a node. Its status is `dead` until the caller changes it.
   * @returns the new node, or undefined if the table is full and no node can be removed.
   */
  add(name: string, address: Address): NodeState | undefined {
    if (!this.#makeRoom()) return undefined;
    const node = new NodeState(name, address, NodeStatus.dead, this.#engine.clock.nowMs());
    this.#engine.table.add(node);
    return node;
  }

  #makeRoom(): boolean {
    const { table, clock, counters } = this.#engine;
    if (!table.isFull) return true;
    const nowMs = clock.nowMs();
    if (nowMs >= this.#nextSearchMs) {
      const evicted = this.#evict();
      if (evicted > 0) {
        counters.nodesEvicted += evicted;
        this.#warn(`removed ${evicted} nodes that never answered a ping`);
        return true;
      }
      this.#nextSearchMs = nowMs + RETRY_MS;
    }
    counters.nodesRefused++;
    this.#warn("all its nodes have answered a ping, so new nodes are ignored");
    return false;
  }

  #evict(): number {
    const { table, local, delegate } = this.#engine;
    const count = Math.ceil(table.size * EVICTED_PART);
    const evicted = new Set(table.sample(count, (node) => !node.hasAnswered && node !== local));
    table.removeWhere((node) => evicted.has(node));
    for (const node of evicted) {
      this.#suspicions.end(node);
      delegate.nodeEvents.onEvicted(node);
    }
    return evicted.size;
  }

  #warn(text: string): void {
    if (!this.#log.admits(LogLevel.warn)) return;
    this.#log.log(LogLevel.warn, `memberlist: The node table is full (${this.#engine.table.size}): ${text}`);
  }
}
