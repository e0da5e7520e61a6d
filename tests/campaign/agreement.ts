/** Checks that all members agree after the end of the faults, and calculates the maximum time for that. */
import { Address } from "../../lib/base/address.ts";
import { AssertionError } from "../../lib/base/assert.ts";
import { pushPullIntervalMs, suspicionMinMs } from "../../lib/memberlist/formulas.ts";
import { NodeStatus } from "../../lib/memberlist/state/node_state.ts";
import { type ListedMember, MemberStatus } from "../../lib/serf/members/member.ts";
import { resolveSerfOptions, type SerfOptions } from "../../lib/serf/options.ts";
import type { FaultName, RunPlan } from "./plan.ts";
import type { CampaignWorld, Member } from "./world.ts";

/** Interval between two checks for agreement. */
const POLL_MS = 250;
/** Interval between two checks for parts of the cluster that cannot reconnect by themselves. */
const OPERATOR_INTERVAL_MS = 30_000;
/** If an event happens in one of k rounds on average, 12 k rounds are enough in all but one of 160 000 runs (e^-12). */
const CHANCE_ROUNDS = 12;

/** After these faults, parts of the cluster can lack each other's addresses. An operator then has to join the parts. */
const ISOLATING_FAULTS: readonly FaultName[] = [
  "crash",
  "restart",
  // It restarts members too.
  "tcp-only",
  "container",
  "outage",
  "power",
  "disk",
  "leave",
  "force-leave",
  "prune",
  "twin",
  "move",
  "hostile-packets",
];

/** Faults in which a member can broadcast a leave message about another member. */
const LEAVE_INTENT_FAULTS: readonly FaultName[] = [
  "leave",
  "force-leave",
  "prune",
  "twin",
  "hostile-packets",
];

/** Upper bounds in milliseconds, derived from the options. */
export interface AgreementBounds {
  /** Maximum time until a new state of one member has reached all members. */
  readonly spreadMs: number;
  /** Additional time until a restarted member has the events that were sent before it started. */
  readonly replayMs: number;
  /** Maximum time until all members have detected a crash. */
  readonly detectMs: number;
  /** Maximum time until all members agree, from any state of the cluster on. */
  readonly agreeMs: number;
}

/** The cluster when the faults end. */
export interface ClusterSize {
  /** The largest number of nodes in a member's table, dead nodes included. */
  readonly known: number;
  /** Number of running members. */
  readonly running: number;
  /** Number of addresses in the members' lists at which the listed member does not run. */
  readonly staleAddresses: number;
}

/**
 * The maximum time until all members agree is the sum of these steps:
 *
 * - Detection: all crashed members are declared dead. This can happen twice, because a member that moved must first be
 *   declared dead at its old address.
 * - Name reuse: the names of dead members become free for other addresses.
 * - Reconnection: all parts of the cluster find each other.
 * - Refutation: running members refute all leave messages about them.
 * - Dissemination: all members receive the result.
 *
 * Reconnection: in each reconnect interval, each failed member of the lists is contacted with a probability of at least
 * 1 - 1/e. The listed address is right with a probability of at least `1 / (staleAddresses + 1)`. Together, this is at
 * least `1 / (staleAddresses + 2)` per interval. If only one member lists the members of another part, it contacts them
 * one after the other. So there is one more interval for each running member.
 *
 * Refutation: a leave message can have the same Lamport time as the member's own join message. Members that have the
 * join message do not pass such a leave message on. So the member receives it only in a push/pull with a member that
 * has it.
 */
export function agreementBounds(
  plan: RunPlan,
  { known: size, running, staleAddresses }: ClusterSize,
): AgreementBounds {
  const options = optionsOf(plan);
  const { memberlist } = options;
  const { probeIntervalMs, suspicionMult, suspicionMaxTimeoutMult, awarenessMaxMultiplier } = memberlist;
  const suspicionMs = suspicionMaxTimeoutMult * suspicionMinMs(suspicionMult, size, probeIntervalMs);
  // A slow node has a high awareness score and probes less often. Each successful probe lowers the score by one.
  const recoveryMs = probeIntervalMs * awarenessMaxMultiplier * (awarenessMaxMultiplier + 1) / 2;
  const roundMs = size * probeIntervalMs;
  // Each round of push/pulls doubles the number of informed members. The last members are informed by push/pulls that
  // they start. A failed push/pull can delay the next one by its timeout.
  const rounds = 2 * Math.ceil(Math.log2(size)) + 4;
  const roundOfPushPullsMs = pushPullIntervalMs(memberlist.pushPullIntervalMs, size);
  const spreadMs = rounds * Math.max(memberlist.tcpTimeoutMs, roundOfPushPullsMs);
  const noticeMs = 2 * roundMs + recoveryMs + suspicionMs;
  // A name can be used at another address after its old entry has been removed.
  const forgetMs = memberlist.gossipToTheDeadMs + 2 * roundMs;
  const reconnectMs = (CHANCE_ROUNDS * (staleAddresses + 2) + running) * options.reconnectIntervalMs;
  const hasLeaveIntents = plan.faults.some((fault) => LEAVE_INTENT_FAULTS.includes(fault));
  const meetMs = hasLeaveIntents ? CHANCE_ROUNDS * Math.ceil(running / 2) * roundOfPushPullsMs : 0;
  const agreeMs = 2 * noticeMs + forgetMs + reconnectMs + OPERATOR_INTERVAL_MS + meetMs + spreadMs;
  // Other members' periodic push/pulls omit events that are in a log. A restarted member therefore gets earlier events
  // only when it picks a partner that has them, and up to half of the members may have skipped them.
  const replayMs = CHANCE_ROUNDS * 2 * roundOfPushPullsMs;
  return { spreadMs, replayMs, detectMs: noticeMs + spreadMs, agreeMs };
}

/** The plan's options with all defaults filled in. */
export function optionsOf(plan: RunPlan): SerfOptions {
  return resolveSerfOptions({ ...plan.serf, memberlist: { ...plan.memberlist, name: "any" } });
}

/** Runs a cluster without faults until its members agree. */
export class Agreement {
  readonly #world: CampaignWorld;

  constructor(world: CampaignWorld) {
    this.#world = world;
  }

  /** The bounds for the current state of the cluster. */
  get bounds(): AgreementBounds {
    const { plan, staying } = this.#world;
    const known = Math.max(plan.size, ...staying.map(({ memberlist }) => memberlist.nodeCount));
    return agreementBounds(plan, { known, running: staying.length, staleAddresses: this.#staleAddresses() });
  }

  #staleAddresses(): number {
    const { staying } = this.#world;
    const there = new Set(staying.map(({ name, address }) => `${name} ${address.ip.join()} ${address.port}`));
    const shown = staying.flatMap(({ life }) =>
      life.serf.members().map(({ name, ip, port }) => `${name} ${ip.join()} ${port}`)
    );
    return new Set(shown).difference(there).size;
  }

  /**
   * Runs until all running members agree. Every 30 s, an operator joins parts that cannot reconnect by
   * themselves, and repairs keyrings.
   *
   * @returns the time needed, as a fraction of the bound.
   * @throws {AssertionError} when the members do not agree within the bound.
   */
  agree(): number {
    const { cluster, plan } = this.#world;
    const limitMs = this.bounds.agreeMs;
    const startMs = cluster.world.clock.nowMs();
    for (let passedMs = 0; passedMs < limitMs; passedMs += OPERATOR_INTERVAL_MS) {
      const isDone = cluster.runUntil(
        () => this.isAgreed() && this.#areQueriesSent(),
        OPERATOR_INTERVAL_MS,
        POLL_MS,
      );
      if (this.#repairKeyrings()) continue;
      if (isDone) return (cluster.world.clock.nowMs() - startMs) / limitMs;
      this.#joinParts();
    }
    throw new AssertionError(
      `${plan.size} members do not agree after ${limitMs} ms:\n${this.describe()}`,
    );
  }

  /**
   * Runs until `predicate` holds.
   * @throws {AssertionError} with the text of `what` when it does not hold within `limitMs`.
   */
  require(what: () => string, limitMs: number, predicate: () => boolean): void {
    if (this.#world.cluster.runUntil(predicate, limitMs, POLL_MS)) return;
    throw new AssertionError(`after ${limitMs} ms ${what()}\n${this.describe()}`);
  }

  /**
   * True if at least one member runs, no member is leaving, and each member lists exactly the running members with
   * their addresses and tags. Addresses are compared, because a member will later report an old address as failed.
   */
  isAgreed(): boolean {
    const { cluster, staying } = this.#world;
    return staying.length > 0 && staying.length === cluster.running.length && cluster.converged() &&
      staying.every((observer) => staying.every((subject) => this.#isShown(observer, subject)));
  }

  /** Lists wrong views and the state of each node. */
  describe(): string {
    const { cluster, staying } = this.#world;
    const wrong = staying.flatMap((observer) =>
      cluster.nodes.filter((subject) => subject.running !== (observer.life.sight(subject.name) === "alive"))
        .map((subject) => `${observer.name} shows ${subject.name} as ${observer.life.sight(subject.name)}`)
    );
    const state = cluster.nodes.map((node) => `${node.name} ${node.running ? node.life.serf.state : "down"}`);
    return `${wrong.slice(0, 12).join("; ")}; ${cluster.describe()}\n${state.slice(0, 20).join(", ")}`;
  }

  #isShown(observer: Member, subject: Member): boolean {
    const shown = observer.life.serf.member(subject.name);
    if (shown === undefined) return this.#world.recordOf(observer).pruned.has(subject.name);
    if (shown.status !== MemberStatus.alive || !isAt(shown, subject)) return false;
    const own = subject.life.serf.localMember().tags;
    return shown.tags.size === own.size && [...own].every(([key, value]) => shown.tags.get(key) === value);
  }

  /**
   * True if no member has a query in its broadcast queue. A member keeps its queries in the queue while it is alone.
   * So the queue of a single running member is not checked.
   */
  #areQueriesSent(): boolean {
    const { staying } = this.#world;
    return staying.length < 2 || staying.every(({ life }) => life.serf.sizes.queryQueue === 0);
  }

  /**
   * Restarts members that have a wrong keyring. They start with the installed keys.
   *
   * A step of a key rotation can arrive late, from a member that was isolated. It then undoes newer steps. Some members
   * then encrypt with a key that others have removed.
   *
   * @returns true if a keyring was repaired.
   */
  #repairKeyrings(): boolean {
    const { staying, keys, plan } = this.#world;
    if (!plan.encrypted) return false;
    const rings = staying.map(({ memberlist }) => memberlist.keyring!);
    if (rings.every(({ primary }) => rings.every((ring) => ring.has(primary)))) return false;
    for (const member of staying.filter(({ memberlist }) => !keys.isCurrent(memberlist.keyring!))) {
      this.#world.count("keyrings repaired by the operator");
      this.#world.shutdown(member);
      this.#world.start(member);
    }
    return true;
  }

  /** Joins parts of the cluster that have no address of each other: they cannot reconnect by themselves. */
  #joinParts(): void {
    const parts = this.#parts();
    if (parts.length < 2) return;
    const { plan } = this.#world;
    const removesFailed = plan.serf.reconnectTimeoutMs !== undefined;
    if (!removesFailed && !plan.faults.some((fault) => ISOLATING_FAULTS.includes(fault))) {
      throw new AssertionError(
        `the cluster has parts that cannot reconnect, of these sizes: ${parts.map((part) => part.length)}`,
      );
    }
    for (const part of parts.slice(1)) {
      this.#world.count("joined by the operator");
      part[0]!.life.serf.join([parts[0]![0]!.address], false, () => {});
    }
  }

  /**
   * Groups of members that can reach each other. A member can reach the members that it lists as alive. It also
   * reconnects to the members that it lists as failed.
   */
  #parts(): Member[][] {
    const { staying } = this.#world;
    const partOf = new Map<Member, Member[]>();
    for (const member of staying) partOf.set(member, [member]);
    for (const from of staying) {
      for (const to of staying) {
        const a = partOf.get(from)!;
        const b = partOf.get(to)!;
        if (a === b || !canReach(from, to)) continue;
        for (const member of b) partOf.set(member, a);
        a.push(...b);
      }
    }
    return [...new Set(partOf.values())];
  }
}

function canReach(from: Member, to: Member): boolean {
  const node = from.memberlist.node(to.name);
  if (node !== undefined && node.status !== NodeStatus.left && node.address.equals(to.address)) {
    if (node.status !== NodeStatus.dead) return true;
  }
  const member = from.life.serf.member(to.name);
  if (member === undefined || member.status !== MemberStatus.failed) return false;
  return isAt(member, to);
}

function isAt({ ip, port }: ListedMember, { address }: Member): boolean {
  return Address.fromBytes(ip, port)?.equals(address) === true;
}
