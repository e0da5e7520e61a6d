/** Checks the Serf invariants, which must hold under any injected fault. Runs alongside the memberlist checks. */
import { NodeStatus } from "../memberlist/state/node_state.ts";
import { MemberStatus } from "../serf/members/member.ts";
import type { SerfEvent } from "../serf/events.ts";
import type { LamportTime } from "../serf/lamport/lamport_clock.ts";
import { fail } from "./checkers.ts";
import type { SerfLife } from "./serf_life.ts";
import type { SimNode } from "./sim_node.ts";

/**
 * While the member lists of Serf and memberlist are unchanged, they are compared only once in this many checks. After a
 * change, the next check always compares them.
 */
const COMPARED_EVERY = 16;
/**
 * Maximum number of join and leave messages that a node stores about nodes that are not members: twice `GENERATION_MIN` in
 * `lib/serf/intents/intent_buffer.ts`. In a cluster of more than 2048 members, the maximum is twice the number of
 * members.
 */
const RECENT_INTENTS_MAX = 4096;
/** Maximum number of running queries: `RUNNING_MAX` in `lib/serf/queries/query_collector.ts`. */
const RUNNING_QUERIES_MAX = 4096;

/**
 * The state of a member according to the events so far. "absent": there was no event about the member, or the member
 * was reaped.
 */
type EventState = "absent" | "present" | "failed" | "left";

/** For each type of event: the states in which the event is allowed, and the state after the event. */
const TRANSITIONS: ReadonlyMap<string, { readonly from: readonly EventState[]; readonly to: EventState }> =
  new Map([
    ["member-join", { from: ["absent", "failed", "left"], to: "present" }],
    ["member-leave", { from: ["present", "failed"], to: "left" }],
    // `left` is allowed, because the observer may have missed that the member rejoined after leaving.
    ["member-failed", { from: ["present", "left"], to: "failed" }],
    ["member-update", { from: ["present"], to: "present" }],
    ["member-reap", { from: ["present", "failed", "left"], to: "absent" }],
  ]);

const STATE_OF: Readonly<Record<MemberStatus, EventState>> = {
  [MemberStatus.none]: "absent",
  [MemberStatus.alive]: "present",
  [MemberStatus.leaving]: "present",
  [MemberStatus.left]: "left",
  [MemberStatus.failed]: "failed",
};

/** What the checker has recorded about a node since the last start of the node. */
interface Seen {
  readonly life: number;
  checks: number;
  /** The version number of Serf's member table when it was last compared with memberlist's table. */
  revision: number;
  aliveCount: number;
  nodeCount: number;
  readonly times: { member: LamportTime; event: LamportTime; query: LamportTime };
  /** The state of each member according to the node's events, by the member's name. */
  readonly states: Map<string, EventState>;
  /** A key that identifies each user event and query that the node has delivered. */
  readonly delivered: Set<string>;
}

/**
 * Checks the rules of Serf on each node:
 *
 * - A node that is alive or suspect in memberlist is alive or leaving in Serf.
 * - A node that is dead or left in memberlist is failed or left in Serf.
 * - Exception to these two rules: Serf can have removed the node from its member table.
 * - In its own member table, a running node is alive until it leaves.
 * - The events about a member come in a valid order, and the member table agrees with them. For example, a member that
 *   failed does not fail again.
 * - Lamport clocks never decrease while the node runs.
 * - A node does not deliver a user event or a query twice while it runs.
 * - No queue, table or list exceeds its maximum length.
 */
export class SerfChecker {
  readonly #names: Set<string>;
  // What the checker has recorded about each node.
  readonly #seen = new Map<SimNode<SerfLife>, Seen>();
  /** The names of the members that are allowed to leave. Undefined if all members are allowed to leave. */
  #mayLeave: Set<string> | undefined = undefined;
  #unknownNamesMax = 0;
  #queueDepthMax = Infinity;

  constructor(nodes: readonly SimNode<SerfLife>[]) {
    this.#names = new Set(nodes.map(({ name }) => name));
  }

  /** Makes it an error if a member leaves without a previous call of {@linkcode expectDeparture}. */
  forbidUnannouncedDepartures(): void {
    this.#mayLeave ??= new Set();
  }

  /** Allows a member to leave, or to be removed with a force-leave. */
  expectDeparture(name: string): void {
    this.#mayLeave?.add(name);
  }

  /**
   * Allows each member table to contain up to `countMax` names that belong to no node. Hostile packets can add such
   * names.
   */
  allowUnknownNames(countMax: number): void {
    this.#unknownNamesMax = countMax;
  }

  /**
   * Makes it an error if a queue has more than twice `maxQueueDepth` messages. Serf must shorten such a queue at once.
   */
  limitQueues(maxQueueDepth: number): void {
    this.#queueDepthMax = 2 * maxQueueDepth;
  }

  /** Checks an event that a node delivers. @throws {AssertionError} if the event breaks a rule. */
  onEvent(observer: SimNode<SerfLife>, event: SerfEvent): void {
    const seen = this.#seenBy(observer);
    if (event.type === "user" || event.type === "query") {
      const what = event.type === "user" ? textOf(event.payload) : String(event.id);
      const number = event.type === "user" && event.id !== undefined
        ? ` ${event.id.log}/${event.id.number}`
        : "";
      const identity = `${event.type} ${event.name}${number} of Lamport time ${event.lTime}: ${what}`;
      if (seen.delivered.has(identity)) fail(observer, `delivered ${identity} twice`);
      seen.delivered.add(identity);
      return;
    }
    const { from, to } = TRANSITIONS.get(event.type)!;
    for (const { name } of event.members) {
      const before = seen.states.get(name) ?? "absent";
      if (!from.includes(before)) fail(observer, `${event.type} of ${name}, which was ${before}`);
      seen.states.set(name, to);
      const isUnannounced = to === "left" && this.#names.has(name) && this.#mayLeave?.has(name) === false;
      if (isUnannounced) fail(observer, `got an event that ${name} left, but no leave was announced`);
    }
  }

  /** Checks one node. @throws {AssertionError} if the node breaks a rule. */
  check(observer: SimNode<SerfLife>): void {
    const seen = this.#seenBy(observer);
    const { serf } = observer.life;
    const { memberlist, membersRevision } = serf;
    const isSame = seen.revision === membersRevision && seen.aliveCount === memberlist.aliveCount &&
      seen.nodeCount === memberlist.nodeCount;
    if (!isSame || seen.checks % COMPARED_EVERY === 0) {
      seen.revision = membersRevision;
      seen.aliveCount = memberlist.aliveCount;
      seen.nodeCount = memberlist.nodeCount;
      this.#checkAgainstMemberlist(observer);
      this.#checkEvents(observer, seen);
      this.#checkSizes(observer);
    }
    seen.checks++;
    this.#checkTimes(observer, seen);
    if (serf.state === "alive" && serf.localMember().status !== MemberStatus.alive) {
      fail(observer, `has itself with status ${serf.localMember().status}`);
    }
  }

  #seenBy(observer: SimNode<SerfLife>): Seen {
    let seen = this.#seen.get(observer);
    if (seen === undefined || seen.life !== observer.lives) {
      seen = {
        life: observer.lives,
        checks: 0,
        revision: -1,
        aliveCount: 0,
        nodeCount: 0,
        times: { member: 0n, event: 0n, query: 0n },
        states: new Map(),
        delivered: new Set(),
      };
      this.#seen.set(observer, seen);
    }
    return seen;
  }

  #checkAgainstMemberlist(observer: SimNode<SerfLife>): void {
    const { serf } = observer.life;
    for (const node of serf.memberlist.nodes) {
      const member = serf.member(node.name);
      if (member === undefined) continue;
      const isAlive = node.status === NodeStatus.alive || node.status === NodeStatus.suspect;
      const isAliveInSerf = member.status === MemberStatus.alive || member.status === MemberStatus.leaving;
      if (isAlive !== isAliveInSerf) {
        fail(observer, `${node.name}: memberlist says ${node.status}, Serf ${member.status}`);
      }
    }
  }

  #checkEvents(observer: SimNode<SerfLife>, { states }: Seen): void {
    const members = observer.life.serf.members();
    for (const { name, status } of members) {
      if (states.get(name) !== STATE_OF[status]) {
        fail(
          observer,
          `lists ${name} with status ${status}, but by its events it is ${states.get(name)}`,
        );
      }
    }
    const namesMax = this.#names.size + this.#unknownNamesMax;
    if (members.length > namesMax) fail(observer, `has ${members.length} members`);
  }

  #checkSizes(observer: SimNode<SerfLife>): void {
    const { members, recentIntents, intentQueue, eventQueue, queryQueue, runningQueries } =
      observer.life.serf.sizes;
    if (recentIntents > Math.max(RECENT_INTENTS_MAX, 2 * members)) {
      fail(observer, `has ${recentIntents} recent intents`);
    }
    const longest = Math.max(intentQueue, eventQueue, queryQueue);
    if (longest > this.#queueDepthMax) fail(observer, `has ${longest} messages in a queue`);
    if (runningQueries > RUNNING_QUERIES_MAX) fail(observer, `runs ${runningQueries} queries`);
  }

  #checkTimes(observer: SimNode<SerfLife>, { times }: Seen): void {
    const now = observer.life.serf.lamportTimes;
    if (now.member < times.member || now.event < times.event || now.query < times.query) {
      const text = (of: typeof now) => `${of.member}, ${of.event}, ${of.query}`;
      fail(observer, `its clocks went from ${text(times)} to ${text(now)}`);
    }
    times.member = now.member;
    times.event = now.event;
    times.query = now.query;
  }
}

function textOf(payload: Uint8Array | null): string {
  if (payload === null) return "";
  return payload.length > 64 ? `${payload.length} bytes ${payload.join()}` : payload.join();
}
