/** The table of all known nodes. Supports lookup by name, iteration in probe order, and random sampling. */
import type { Random, RecordMap } from "../../base/ports.ts";
import { sampleInto, shuffle } from "../../base/sampling.ts";
import { type LocalNode, type NodeChanges, NodeState, NodeStatus } from "./node_state.ts";

/**
 * The maximum number of nodes in the table. No real cluster is this large. The limit keeps forged nodes from using too
 * much memory.
 */
export const NODES_MAX = 100_000;

/** All known nodes. The capacity is enforced by table_room.ts, not by the table itself. */
export class NodeTable {
  readonly #random: Random;
  readonly #capacity: number;
  readonly #byName: RecordMap<NodeState>;
  /** The names of all nodes, in the order in which they are probed. */
  #names: string[] = [];
  /** A second list of the same names, which {@linkcode sample} is free to reorder. */
  #pool: string[] = [];
  /** Node counts, indexed by {@linkcode NodeStatus}. */
  readonly #counts = [0, 0, 0, 0];
  #local: LocalNode | undefined = undefined;

  constructor(random: Random, capacity: number = NODES_MAX, byName: RecordMap<NodeState> = new Map()) {
    this.#random = random;
    this.#byName = byName;
    this.#capacity = capacity;
  }

  /** The total number of nodes, including dead nodes and nodes that left. */
  get size(): number {
    return this.#names.length;
  }

  /** The number of nodes whose status is not `left`. This is the `n` in formulas.ts. */
  get clusterSize(): number {
    return this.size - this.#counts[NodeStatus.left]!;
  }

  /** The number of alive and suspect nodes, including the local node. */
  get aliveCount(): number {
    return this.#counts[NodeStatus.alive]! + this.#counts[NodeStatus.suspect]!;
  }

  get isFull(): boolean {
    return this.size >= this.#capacity;
  }

  /** A new list of all nodes in probe order. */
  get nodes(): readonly NodeState[] {
    return this.#names.map((name) => this.#byName.get(name)!);
  }

  /** Returns the node at a position in the probe order. @param place from 0 to `size - 1`. */
  at(place: number): NodeState {
    return this.#byName.get(this.#names[place]!)!;
  }

  countOf(status: NodeStatus): number {
    return this.#counts[status]!;
  }

  get(name: string): NodeState | undefined {
    return this.#byName.get(name);
  }

  /** Adds the local node's record, which is the only record that is updated in place. */
  addLocal(node: LocalNode): void {
    this.#local = node;
    this.add(node);
  }

  /**
   * Adds a node at a random position in the probe order (SWIM section 4.3).
   * @param node must not already be in the table.
   */
  add(node: NodeState): void {
    const { name } = node;
    this.#byName.set(name, node);
    this.#counts[node.status]!++;
    this.#pool.push(name);
    const names = this.#names;
    const place = this.#random.below(names.length + 1);
    names.push(name);
    names[names.length - 1] = names[place]!;
    names[place] = name;
  }

  /**
   * Replaces a node's record with an updated copy.
   * @param node may be an outdated record. The changes are always applied to the current one.
   * @returns the new record, or `node` if the node is no longer in the table.
   */
  change(node: NodeState, changes: NodeChanges): NodeState {
    const { name } = node;
    const known = this.#byName.get(name);
    if (known === undefined) return node;
    const { status } = known;
    const into = known === this.#local ? known : new NodeState(name, known.address, status, 0);
    const changed = Object.assign(into, known, changes);
    this.#counts[status]!--;
    this.#counts[changed.status]!++;
    this.#byName.set(name, changed);
    return changed;
  }

  /** Updates a node's status using {@linkcode change}. */
  setStatus(node: NodeState, status: NodeStatus, nowMs: number): NodeState {
    return this.change(node, { status, statusChangeMs: nowMs });
  }

  /** Removes every node for which `isRemoved` returns true. @returns the number of removed nodes. */
  removeWhere(isRemoved: (node: NodeState) => boolean): number {
    const kept: string[] = [];
    for (const node of this.nodes) {
      if (!isRemoved(node)) {
        kept.push(node.name);
        continue;
      }
      this.#byName.delete(node.name);
      this.#counts[node.status]!--;
    }
    const removed = this.size - kept.length;
    if (removed === 0) return 0;
    this.#names = kept;
    this.#pool = kept.slice();
    return removed;
  }

  /** Shuffles the probe order. */
  shuffle(): void {
    shuffle(this.#names, this.#random);
  }

  /** Returns up to `k` random nodes for which `accept` returns true. */
  sample(k: number, accept: (node: NodeState) => boolean): NodeState[] {
    const picked: string[] = [];
    sampleInto(this.#pool, k, this.#random, (name) => accept(this.#byName.get(name)!), picked);
    return picked.map((name) => this.#byName.get(name)!);
  }
}
