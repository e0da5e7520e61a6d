/** A simulated cluster: starts and joins its nodes, partitions the network, and compares the nodes' member lists. */
import { assert } from "../base/assert.ts";
import { Address, type AddressFamily } from "../base/address.ts";
import { SharedCopies } from "../base/shared_copies.ts";
import { bytesEqual } from "../base/bytes.ts";
import { LogLevel } from "../base/ports.ts";
import { NodeState, NodeStatus } from "../memberlist/state/node_state.ts";
import { Checker } from "./checkers.ts";
import { MemberlistLife, type MemberlistLifeOptions } from "./memberlist_life.ts";
import { type LifeFactory, type SimLife, SimNode } from "./sim_node.ts";
import { SimWorld } from "./sim_world.ts";

export interface SimClusterOptions {
  readonly seed: number;
  readonly size: number;
  /** Whether the nodes have IPv4 or IPv6 addresses. @default {"ipv4"} */
  readonly family?: AddressFamily;
  /** The lowest level of the log lines that are kept. @default {LogLevel.warn} */
  readonly logLevel?: LogLevel;
  /**
   * True to check the protocol invariants each time a node handles a packet, request or timer. The cost of a check
   * grows with the number of nodes.
   * @default {true}
   */
  readonly checked?: boolean;
  /**
   * True if {@linkcode SimCluster.digest} covers every packet; false if it covers only the nodes' events.
   * @default {true}
   */
  readonly traced?: boolean;
}

/** The status of one node in the table of another node. */
export type StatusInTable = "alive" | "suspect" | "dead" | "left" | "unknown";

/**
 * The time limit for a message to reach all nodes. Gossip usually takes a second or two, and any node that it misses
 * catches up in a later push/pull. With up to 32 nodes, each node starts a push/pull every 30 s, or five within this
 * limit. In larger clusters, push/pulls are less frequent.
 */
const SETTLE_MS = 150_000;

const SIGHTS: Readonly<Record<NodeStatus, StatusInTable>> = {
  [NodeStatus.alive]: "alive",
  [NodeStatus.suspect]: "suspect",
  [NodeStatus.dead]: "dead",
  [NodeStatus.left]: "left",
};

/**
 * A simulated cluster of the nodes `n0`, `n1`, ... Start them with {@linkcode startAll} or individually with `start`.
 */
export class SimCluster<L extends SimLife> {
  readonly world: SimWorld;
  readonly nodes: readonly SimNode<L>[];
  readonly checker: Checker<L> | undefined;
  readonly #byName: ReadonlyMap<string, SimNode<L>>;
  readonly #makeLife: LifeFactory<L>;
  readonly #logLevel: LogLevel;

  /**
   * @param makeLife creates the software that a node runs: Serf, or only memberlist. Called at each start of a node.
   */
  constructor(options: SimClusterOptions, makeLife: LifeFactory<L>) {
    this.world = new SimWorld(options.seed, options.family, options.traced);
    const level = options.logLevel ?? LogLevel.warn;
    this.#makeLife = makeLife;
    this.#logLevel = level;
    this.nodes = Array.from(
      { length: options.size },
      (_, index) => new SimNode(this.world, `n${index}`, this.world.address(index), makeLife, level),
    );
    this.#byName = new Map(this.nodes.map((node) => [node.name, node]));
    this.checker = options.checked === false ? undefined : new Checker(this.nodes);
  }

  node(index: number): SimNode<L> {
    const node = this.nodes[index];
    assert(node !== undefined, `there is no node ${index}`);
    return node;
  }

  named(name: string): SimNode<L> {
    const node = this.#byName.get(name);
    assert(node !== undefined, `there is no node ${name}`);
    return node;
  }

  get running(): readonly SimNode<L>[] {
    return this.nodes.filter((node) => node.running);
  }

  startAll(): void {
    for (const node of this.nodes) if (!node.running) node.start();
  }

  /**
   * Starts joining `node` to the cluster through the nodes in `via`.
   * @returns an object that is updated when the join finishes. Until then, `contacted` is -1.
   */
  join(node: SimNode<L>, ...via: SimNode<L>[]): { contacted: number; failures: string[] } {
    const result = { contacted: -1, failures: [] as string[] };
    const addresses: Address[] = via.map(({ address }) => address);
    node.life.join(addresses, (contacted, failures) => {
      result.contacted = contacted;
      result.failures = failures.map(({ text }) => text);
    });
    return result;
  }

  /**
   * Starts all nodes, joins each through node 0, and waits until their member lists agree.
   *
   * @param limitMs maximum virtual time until the lists agree.
   * @returns the virtual time until the lists agreed, in milliseconds.
   * @throws {AssertionError} if the lists do not agree in time.
   */
  form(limitMs = SETTLE_MS): number {
    const startMs = this.world.clock.nowMs();
    this.startAll();
    for (const node of this.nodes.slice(1)) this.join(node, this.node(0));
    const formed = this.runUntil(() => this.converged(), limitMs, 20);
    assert(formed, `the cluster did not form within ${limitMs} ms: ${this.describe()}`);
    return this.world.clock.nowMs() - startMs;
  }

  /**
   * Starts the nodes as one complete cluster. Writes their member lists directly, which is much faster than joins. Each
   * node still announces itself, as at every start. Deletes the events that the nodes have recorded.
   *
   * @param among the nodes of the cluster. They must not be running yet.
   */
  formAtOnce(among: readonly SimNode<L>[] = this.nodes): void {
    for (const node of among) node.start();
    const metas = new SharedCopies(64);
    const known = among.map(({ memberlist }) => copyNode(memberlist.local, metas));
    for (const node of among) {
      node.memberlist.addKnown(known.filter(({ name }) => name !== node.name));
      node.clearEvents();
    }
  }

  /**
   * Makes `node` start leaving the cluster.
   * @returns an object that is updated when the leave finishes: `done` becomes true, and `error` is set on failure.
   */
  leave(node: SimNode<L>): { done: boolean; error: Error | undefined } {
    const result = { done: false, error: undefined as Error | undefined };
    this.checker?.expectLeave(node);
    node.life.leave((error) => {
      result.done = true;
      result.error = error;
    });
    return result;
  }

  /** Creates another machine at `address` with the name of `node`. The machine is not in {@linkcode nodes}. */
  twinOf(node: SimNode<L>, address: Address): SimNode<L> {
    const stream = `twin of ${node.name} at ${address}`;
    const twin = new SimNode(this.world, node.name, address, this.#makeLife, this.#logLevel, stream);
    this.checker?.watch(twin);
    return twin;
  }

  /** Simulates the next `ms` milliseconds of virtual time. */
  runFor(ms: number): void {
    this.world.clock.runFor(ms);
  }

  /**
   * Simulates at most `limitMs` of virtual time. @returns true as soon as `predicate` returns true, otherwise false.
   */
  runUntil(predicate: () => boolean, limitMs: number, checkEveryMs = 10): boolean {
    return this.world.clock.runUntil(predicate, limitMs, checkEveryMs);
  }

  /** Simulates at most {@linkcode SETTLE_MS}. @returns true as soon as `predicate` returns true, otherwise false. */
  settles(predicate: () => boolean = () => this.converged()): boolean {
    return this.runUntil(predicate, SETTLE_MS);
  }

  /**
   * True if the member lists of all nodes in `among` agree: exactly these nodes are alive, with their current
   * incarnations and metadata. The lists of other nodes are not checked.
   */
  converged(among: readonly SimNode<L>[] = this.running): boolean {
    for (const observer of among) {
      if (observer.memberlist.aliveCount !== among.length) return false;
    }
    return among.every((observer) => among.every((subject) => this.#seesAsItIs(observer, subject)));
  }

  /** Returns the status of `subject` in the table of `observer`. */
  sight(observer: SimNode<L>, subject: SimNode<L>): StatusInTable {
    const state = observer.memberlist.node(subject.name);
    return state === undefined ? "unknown" : SIGHTS[state.status];
  }

  /** True if `subject` has one of these statuses in the tables of all other running nodes. */
  allSee(subject: SimNode<L>, ...sights: StatusInTable[]): boolean {
    return this.running.every((observer) =>
      observer === subject || sights.includes(this.sight(observer, subject))
    );
  }

  /**
   * Splits the network into groups. Each group is a list of node numbers: 0 is the node `n0`. A node that is in no
   * group can reach every node.
   */
  partition(groups: readonly (readonly number[])[], direction: "twoWay" | "oneWay" = "twoWay"): void {
    this.world.faults.partition(
      groups.map((group) => group.map((index) => this.node(index).host)),
      direction,
    );
  }

  /** Counts the events of this type across all nodes. If `subject` is given, only events about it are counted. */
  countEvents(type: string, subject?: string): number {
    return this.nodes.reduce((count, node) => count + node.countEvents(type, subject), 0);
  }

  clearEvents(): void {
    for (const node of this.nodes) node.clearEvents();
  }

  /**
   * Returns a hash of everything that happened. If two simulations have the same hash, the same things happened in
   * both.
   */
  digest(): string {
    return this.world.trace.digest();
  }

  /**
   * Returns the errors in the nodes' member lists, for the message of a failed assertion. A list has an error if a
   * running node is not alive in it, or if a stopped node is alive in it.
   */
  describe(): string {
    const lines: string[] = [];
    for (const observer of this.running) {
      const odd = this.nodes.filter((subject) =>
        (this.sight(observer, subject) === "alive") !== subject.running
      );
      const seen = odd.slice(0, 8).map((subject) => `${subject.name} ${this.sight(observer, subject)}`);
      if (odd.length > 0) lines.push(`${observer.name} sees ${seen.join(", ")} (${odd.length} wrong)`);
      if (lines.length === 8) break;
    }
    return lines.length === 0 ? "all see the truth" : lines.join("; ");
  }

  #seesAsItIs(observer: SimNode<L>, subject: SimNode<L>): boolean {
    const seen = observer.memberlist.node(subject.name);
    if (seen === undefined || seen.status !== NodeStatus.alive) return false;
    const truth = subject.memberlist.local;
    return seen.incarnation === truth.incarnation && bytesEqual(seen.meta, truth.meta);
  }
}

/**
 * Copies a node's own record for use in other nodes' tables, because the original is mutable. The copies share data
 * just as records received over the network do. Otherwise, each push/pull would touch every node's memory, which is
 * slow.
 */
function copyNode(local: NodeState, metas: SharedCopies): NodeState {
  const { name, ip, port, status, statusChangeMs, incarnation, meta, versions } = local;
  const others = { incarnation, meta: metas.copy(meta), versions };
  return new NodeState(name, Address.fromBytes(ip, port)!, status, statusChangeMs, others);
}

/** Creates a simulated cluster that runs memberlist without Serf. @param choose returns the options of each node. */
export function memberlistCluster(
  options: SimClusterOptions,
  choose: (node: SimNode<MemberlistLife>) => MemberlistLifeOptions = () => ({}),
): SimCluster<MemberlistLife> {
  return new SimCluster(options, (node, ports) => new MemberlistLife(node, ports, choose(node)));
}
