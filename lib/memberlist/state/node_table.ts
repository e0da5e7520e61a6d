/** All known nodes: by name, in probe order, and for random selection. */
import type { Random, RecordMap } from "../../base/ports.ts";
import { sampleInto, shuffle } from "../../base/sampling.ts";
import { type LocalNode, type NodeChanges, NodeState, NodeStatus } from "./node_state.ts";

/**
 * The maximum number of nodes in a table. It limits the memory that forged nodes can take. Real clusters are smaller.
 */
export const NODES_MAX = 100_000;

/** All known nodes. The table does not limit their number: table_room.ts makes room before it adds a node. */
export class NodeTable {
  readonly #random: Random;
  readonly #capacity: number;
  readonly #byName: RecordMap<NodeState>;
  /** The names of all nodes, in the order in which they are probed. */
  #names: string[] = [];
  /** The same names in another order. {@linkcode sample} changes this order. */
  #pool: string[] = [];
  /** The number of nodes with each status. The index is the {@linkcode NodeStatus}. */
  readonly #counts = [0, 0, 0, 0];
  #local: LocalNode | undefined = undefined;

  /** @param capacity the maximum number of nodes. */
  constructor(random: Random, capacity: number = NODES_MAX, byName: RecordMap<NodeState> = new Map()) {
    this.#random = random;
    this.#byName = byName;
    this.#capacity = capacity;
  }

  /** The number of all nodes, including dead nodes and nodes that left. */
  get size(): number {
    return this.#names.length;
  }

  /** The number of all nodes except nodes that left. This is the `n` in formulas.ts. */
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

  /** @param place the position in the probe order, from 0 to `size - 1`. */
  at(place: number): NodeState {
    return this.#byName.get(this.#names[place]!)!;
  }

  countOf(status: NodeStatus): number {
    return this.#counts[status]!;
  }

  get(name: string): NodeState | undefined {
    return this.#byName.get(name);
  }

  /** Adds the local node. Unlike the records of other nodes, its record changes in place. */
  addLocal(node: LocalNode): void {
    this.#local = node;
    this.add(node);
  }

  /**
   * Adds a node at a random place of the probe order (SWIM section 4.3).
   * @param node must have a name that is not in the table.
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
   * Replaces the record of a node by a changed copy.
   * @param node any record of the node, even one that was replaced. The changes apply to the newest record.
   * @returns the new record. If the table no longer has the node, returns `node`.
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

  /** Changes a node's status, as {@linkcode change} does. */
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
