/**
 * Checks the memberlist invariants, which must hold no matter which faults are injected. The checks run each time a
 * simulated node handles a packet, request or timer.
 */
import type { Address } from "../base/address.ts";
import { AssertionError } from "../base/assert.ts";
import { type NodeState, NodeStatus } from "../memberlist/state/node_state.ts";
import type { SimEvent, SimLife, SimNode } from "./sim_node.ts";

/** What a node knew about another node at the previous check. */
interface Known {
  status: NodeStatus;
  incarnation: number;
  address: Address;
}

/** The base limit on a node's armed timers. Two more are allowed for each node in the cluster. */
const FIXED_TIMERS_MAX = 64;
/** The maximum number of pings awaiting an ack: `PENDING_MAX` in `lib/memberlist/state/ack_registry.ts`. */
const PINGS_MAX = 1024;

/**
 * Checks the rules of membership on each node. Each node has a table: its list of all nodes.
 *
 * - The incarnation of a node in a table never decreases. While the incarnation stays the same, the status can only get
 *   worse: alive, then suspect, then dead or left. Exception: a node that left can return from another address with any
 *   incarnation.
 * - No table has a higher incarnation of a node than the node has announced.
 * - In its own table, a running node is never suspect. It is dead or left only while it leaves.
 * - In the table of another node, a node is left only if it has announced its leave with the same incarnation.
 * - A suspicion timer runs if and only if the node is suspect.
 * - Join and leave events about a node alternate. Update events come only between a join and the next leave. This rule
 *   is for nodes without Serf. `serf_checkers.ts` checks the events of Serf.
 * - No node has too many table entries, queued messages or timers.
 */
export class Checker<L extends SimLife> {
  readonly #nodes: SimNode<L>[];
  readonly #names: Set<string>;
  /**
   * For each node: the last known state of each member in the node's table, by the member's name. A member that
   * was removed from the table can return with any state.
   */
  readonly #known = new Map<SimNode<L>, Map<string, Known>>();
  /** How many times each node had started as of the previous check. Used to detect restarts. */
  readonly #lives = new Map<SimNode<L>, number>();
  /** The highest incarnation that each node has ever announced, by the node's name. */
  readonly #announced = new Map<string, number>();
  /** Each node's member list, as reconstructed from its join and leave events. */
  readonly #joined = new Map<SimNode<L>, Set<string>>();
  /** Nodes that are leaving. They can have the status `left` in their own tables. */
  readonly #leaving = new Set<SimNode<L>>();
  /** For each node name: the incarnations with which the node has left. */
  readonly #leaves = new Map<string, Set<number>>();
  /** The maximum number of names in a member table that do not belong to any node in the cluster. */
  #unknownNamesMax = 0;
  /** Additional rules to check, such as those of Serf. Each call of {@linkcode also} adds one. */
  readonly #more: ((observer: SimNode<L>) => void)[] = [];
  #checks = 0;

  constructor(nodes: readonly SimNode<L>[]) {
    this.#nodes = [];
    this.#names = new Set();
    for (const node of nodes) this.watch(node);
  }

  /** Starts checking `node`. Several checked nodes can share a name. */
  watch(node: SimNode<L>): void {
    this.#nodes.push(node);
    this.#names.add(node.name);
    this.#begin(node);
    // Most packets change no record, so a running cluster checks only the records that have changed.
    const changed = new Set<string>();
    node.onNodeChange = (name, isRemoved) => {
      if (isRemoved) this.#known.get(node)!.delete(name);
      else changed.add(name);
    };
    node.onHandled = () => {
      if (changed.size === 0) return this.check(node, []);
      this.check(node, [...changed].flatMap((name) => node.memberlist.node(name) ?? []));
      changed.clear();
    };
    node.onEvent = (event) => this.#onEvent(node, event);
  }

  /**
   * Allows each member table to contain up to `countMax` names that belong to no node. Hostile packets can add such
   * names.
   */
  allowUnknownNames(countMax: number): void {
    this.#unknownNamesMax = countMax;
  }

  /** Number of checks so far. Tests make sure that at least one check took place. */
  get checks(): number {
    return this.#checks;
  }

  /** Adds a rule to every check. `rule` must throw an error if the node breaks the rule. */
  also(rule: (observer: SimNode<L>) => void): void {
    this.#more.push(rule);
  }

  /** Allows `node` to leave. Without this call, its leave counts as an error. */
  expectLeave(node: SimNode<L>): void {
    this.#leaving.add(node);
  }

  /**
   * Checks one node.
   * @param states the records of its table to check. @default {all}
   * @throws {AssertionError} if the node breaks a rule.
   */
  check(observer: SimNode<L>, states?: readonly NodeState[]): void {
    if (!observer.running || observer.life.quit) return;
    if (this.#lives.get(observer) !== observer.lives) this.#begin(observer);
    this.#checks++;
    const { memberlist } = observer;
    this.#checkSelf(observer);
    this.#checkState(observer, memberlist.local);
    for (const state of states ?? memberlist.nodes) this.#checkState(observer, state);
    this.#checkBounds(observer);
    for (const rule of this.#more) rule(observer);
  }

  checkAll(): void {
    for (const node of this.#nodes) this.check(node);
  }

  #begin(observer: SimNode<L>): void {
    this.#lives.set(observer, observer.lives);
    this.#known.set(observer, new Map());
    this.#leaving.delete(observer);
  }

  #checkSelf(observer: SimNode<L>): void {
    const { local } = observer.memberlist;
    if (local.status === NodeStatus.left) this.#recordLeave(local);
    const announced = this.#announced.get(observer.name) ?? 0;
    if (local.incarnation > announced) this.#announced.set(observer.name, local.incarnation);
    const gone = local.status === NodeStatus.dead || local.status === NodeStatus.left;
    if (local.status === NodeStatus.suspect || (gone && !this.#leaving.has(observer))) {
      fail(observer, `has itself with status ${local.status}`);
    }
  }

  #recordLeave({ name, incarnation }: NodeState): void {
    const incarnations = this.#leaves.get(name);
    if (incarnations === undefined) this.#leaves.set(name, new Set([incarnation]));
    else incarnations.add(incarnation);
  }

  #checkState(observer: SimNode<L>, state: NodeState): void {
    if ((state.status === NodeStatus.suspect) !== (state.suspicion !== undefined)) {
      fail(
        observer,
        `has ${state.name} with status ${state.status}, which does not match its suspicion timer`,
      );
    }
    const known = this.#known.get(observer)!;
    const before = known.get(state.name);
    if (before !== undefined) {
      if (before.status === state.status && before.incarnation === state.incarnation) return;
      this.#checkTransition(observer, before, state);
    }
    this.#checkAnnounced(observer, state);
    const { name, status, incarnation, address } = state;
    known.set(name, { status, incarnation, address });
  }

  /**
   * Checks that a node's incarnation and its leave were announced by the node itself. Other nodes may only declare the
   * node suspect or dead.
   */
  #checkAnnounced(observer: SimNode<L>, { name, status, incarnation }: NodeState): void {
    if (!this.#names.has(name)) {
      if (this.#unknownNamesMax === 0) {
        fail(observer, `knows ${name}, which no node of the cluster has as its name`);
      }
      return;
    }
    const limit = this.#announced.get(name) ?? 0;
    if (incarnation > limit) {
      fail(observer, `knows ${name}@${incarnation}, but ${name} has only announced ${limit}`);
    }
    if (status === NodeStatus.left && !this.#leaves.get(name)?.has(incarnation)) {
      fail(observer, `has ${name}@${incarnation} as left, but ${name} has not announced a leave`);
    }
  }

  #checkTransition(observer: SimNode<L>, before: Known, after: NodeState): void {
    const moved = before.address !== after.address && !before.address.equals(after.address);
    if (moved && before.status === NodeStatus.left) return;
    const rises = after.incarnation > before.incarnation;
    const sameButWorse = after.incarnation === before.incarnation &&
      severity(after.status) > severity(before.status);
    if (rises || sameButWorse) return;
    const text = `${before.status}@${before.incarnation} to ${after.status}@${after.incarnation}`;
    fail(observer, `changed ${after.name} from ${text}`);
  }

  #checkBounds(observer: SimNode<L>): void {
    const { memberlist, process } = observer;
    const nodes = this.#names.size + this.#unknownNamesMax;
    if (memberlist.nodeCount > nodes) fail(observer, `knows ${memberlist.nodeCount} nodes`);
    if (process.armedCount > FIXED_TIMERS_MAX + 2 * nodes) {
      fail(observer, `has armed ${process.armedCount} timers`);
    }
    const { pings, broadcasts } = memberlist.sizes;
    if (pings > PINGS_MAX || broadcasts > 2 * nodes) {
      fail(observer, `has ${pings} pings in progress and ${broadcasts} membership broadcasts`);
    }
    const score = memberlist.healthScore;
    if (!(score >= 0 && score <= 7)) fail(observer, `has a health score of ${score}`);
  }

  #onEvent(observer: SimNode<L>, event: SimEvent): void {
    let joined = this.#joined.get(observer);
    // After each start, the first event of a node is its own join. The node then reports every other member as new, so
    // the set starts empty.
    if (joined === undefined || (event.type === "join" && event.subject === observer.name)) {
      joined = new Set();
      this.#joined.set(observer, joined);
    }
    const hasJoined = joined.has(event.subject);
    if (event.type === "join") {
      if (hasJoined) fail(observer, `got two join events of ${event.subject}`);
      joined.add(event.subject);
    } else if (event.type === "leave" || event.type === "update") {
      if (!hasJoined) {
        fail(observer, `got an event ${event.type} of ${event.subject}, which had not joined`);
      }
      if (event.type === "leave") joined.delete(event.subject);
    }
  }
}

/** Reports that a node breaks a rule, with the end of the node's log. */
export function fail<L extends SimLife>({ name, process, logger }: SimNode<L>, text: string): never {
  const log = logger.lines.slice(-8).join("\n");
  throw new AssertionError(`${name} at ${process.nowMs()} ms: ${text}\n${log}`);
}

function severity(status: NodeStatus): number {
  if (status === NodeStatus.alive) return 0;
  return status === NodeStatus.suspect ? 1 : 2;
}
