/**
 * The cluster of a run: members with disks and keys, an operator that starts and stops members, and records for the
 * checks.
 */
import type { Address } from "../../lib/base/address.ts";
import { AssertionError } from "../../lib/base/assert.ts";
import { LogLevel } from "../../lib/base/ports.ts";
import type { SeededRandom } from "../../lib/base/seeded_random.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import { NodeStatus } from "../../lib/memberlist/state/node_state.ts";
import type { QueryEvent, SerfEvent } from "../../lib/serf/events.ts";
import type { LamportTime } from "../../lib/serf/lamport/lamport_clock.ts";
import { latestTime } from "./latest_time.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import type { SerfLife, SerfLifeOptions } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { SnapshotChecker } from "./snapshot_checker.ts";
import { FalsePositiveChecker } from "./false_positives.ts";
import { ClusterKeys } from "./keys.ts";
import { type RunPlan, runStream } from "./plan.ts";

/** A member of the cluster. */
export type Member = SimNode<SerfLife>;

/** Maximum number of names that hostile packets can add to a cluster without encryption. */
const INJECTED_NAMES_MAX = 400;

/** Allows user events and queries that are too long for a packet. */
const LONG_MESSAGES = { userEventBytesMax: 9_216, queryBytesMax: 9_216 };

/** Facts about a member since its last start, for the checks. */
export interface LifeRecord {
  readonly startMs: number;
  /**
   * The Lamport time of user events in the member's snapshot, or -1 without a snapshot. The member delivered events
   * up to this time before its restart, and must not deliver them again.
   */
  startEventTime: LamportTime;
  /** True while the member joins and ignores old events. */
  ignoresOld: boolean;
  /** In its last join, the member ignored user events up to this Lamport time. It is -1 if no events were ignored. */
  ignoredTime: LamportTime;
  /** The number of its cluster at the last check; 0 for none. */
  cluster: number;
  /**
   * Members that Serf has pruned although memberlist lists them as alive. Serf lists them again only after memberlist
   * has declared them dead and then alive. Bounded: the members.
   */
  readonly pruned: Set<string>;
}

/** The cluster, its operator and the records. Each part has its own random numbers, which depend on the plan's seed. */
export class CampaignWorld {
  readonly cluster: SerfCluster;
  readonly snapshots: SnapshotChecker;
  /** The disk of each member, by name. */
  readonly disks = new Map<string, SimDisk>();
  readonly keys: ClusterKeys;
  readonly falsePositives: FalsePositiveChecker;
  /** How often each event happened, by its name. Bounded: a few dozen names. */
  readonly counts = new Map<string, number>();
  /** Members that an operator has pruned at any time of the run. Bounded: the members. */
  readonly pruned = new Set<string>();
  /** Called when a member delivers a query. */
  onQuery: (member: Member, query: QueryEvent) => void = () => {};
  // Bounded: one per member.
  /** The numbered events that members have delivered in any of their lives. */
  readonly #delivered = new Set<string>();
  readonly #records = new Map<Member, LifeRecord>();
  // Bounded: the pending actions of the faults and of the workload.
  readonly #pending = new Set<Timer>();
  readonly #random: SeededRandom;
  #machines = 2000;

  constructor(readonly plan: RunPlan) {
    this.#random = this.random("operator");
    this.snapshots = new SnapshotChecker(plan.rejoinAfterLeave);
    this.keys = new ClusterKeys(this.random("key bytes"));
    const { seed, size, family } = plan;
    const options = { seed, size, family, logLevel: LogLevel.warn };
    this.cluster = new SerfCluster(options, (member) => this.#optionsOf(member));
    this.falsePositives = new FalsePositiveChecker(this.cluster, this.snapshots);
    for (const { name } of this.cluster.nodes) this.disks.set(name, new SimDisk());
    const { checker, serfChecker } = this.cluster;
    serfChecker!.forbidUnannouncedDepartures();
    if (plan.serf.maxQueueDepth !== undefined) serfChecker!.limitQueues(plan.serf.maxQueueDepth);
    checker!.also((member) => this.snapshots.check(member));
    checker!.also((member) => this.#noteMerge(member));
    if (!this.#hasInjectedNames) return;
    checker!.allowUnknownNames(INJECTED_NAMES_MAX);
    serfChecker!.allowUnknownNames(INJECTED_NAMES_MAX);
  }

  /** A random stream of the run. */
  random(stream: string): SeededRandom {
    return runStream(this.plan.seed, stream);
  }

  /** Counts an event of the run. */
  count(what: string, times = 1): void {
    this.counts.set(what, (this.counts.get(what) ?? 0) + times);
  }

  /** Runs `action` after `delayMs`. {@linkcode forgetPending} cancels it. */
  later(delayMs: number, action: () => void): void {
    const timer = new Timer(() => {
      this.#pending.delete(timer);
      action();
    });
    this.#pending.add(timer);
    this.cluster.world.clock.arm(timer, delayMs);
  }

  /** Cancels all pending actions. */
  forgetPending(): void {
    for (const timer of this.#pending) this.cluster.world.clock.disarm(timer);
    this.#pending.clear();
  }

  /** Running members that are not leaving. */
  get staying(): readonly Member[] {
    return this.cluster.running.filter(({ life }) => life.serf.state === "alive");
  }

  /** A random member of `members`; undefined when there is none. */
  pick(random: SeededRandom, members: readonly Member[]): Member | undefined {
    return members[random.below(Math.max(1, members.length))];
  }

  /** An address that no member has ever had. */
  freshAddress(): Address {
    return this.cluster.world.address(this.#machines++);
  }

  /** The record of a member since its last start. */
  recordOf(member: Member): LifeRecord {
    return this.#records.get(member)!;
  }

  /** Starts a member. It rejoins through its snapshot, or joins random members. */
  start(member: Member): void {
    member.start();
    this.falsePositives.onRestart(member);
    const needsJoin = !this.plan.snapshots || this.#random.below(3) === 0;
    if (needsJoin) this.join(member, 1 + this.#random.below(3), this.#random.below(4) === 0);
  }

  /** Joins a member through `count` random running members. Has no effect if no other member runs. */
  join(member: Member, count: number, ignoresOld = false): void {
    const others = this.cluster.running.filter((other) => other.name !== member.name);
    const via: Address[] = [];
    for (let i = 0; i < count && others.length > 0; i++) {
      via.push(others[this.#random.below(others.length)]!.address);
    }
    if (via.length === 0 || !member.running || member.life.serf.state !== "alive") return;
    const record = this.recordOf(member);
    if (ignoresOld) record.ignoresOld = true;
    member.life.serf.join(via, ignoresOld, () => {
      if (!ignoresOld) return;
      record.ignoresOld = false;
      record.ignoredTime = this.eventTime;
    });
  }

  /** The highest Lamport time of a user event that a running member has received. */
  get eventTime(): LamportTime {
    return latestTime(...this.cluster.running.map(({ life }) => life.serf.lamportTimes.event));
  }

  /** Makes a member leave, and shuts it down afterwards. @param onLeft called after the shutdown. */
  leave(member: Member, onLeft: () => void = () => {}): void {
    const life = member.life;
    this.cluster.serfChecker!.expectDeparture(member.name);
    this.snapshots.onLeave(member);
    const left = this.cluster.leave(member);
    const waitUntilLeft = () => {
      if (!member.running || member.life !== life) return;
      if (left.done) {
        this.shutdown(member);
        onLeft();
      } else this.later(100, waitUntilLeft);
    };
    this.later(100, waitUntilLeft);
  }

  /** Shuts a member down. Its snapshot must then be complete. */
  shutdown(member: Member): void {
    this.snapshots.check(member);
    member.shutdown();
    this.snapshots.check(member);
  }

  /**
   * A join that ignores old events can reach only other newcomers. If the member then meets the older cluster before it has
   * had any numbered event, this counts as its join: see "Two clusters merge" in event-rules.md.
   */
  #noteMerge(member: Member): void {
    const record = this.recordOf(member);
    const { serf: { events: { cluster }, lamportTimes }, userEvents } = member.life;
    const isMerge = cluster < record.cluster && record.ignoredTime >= 0n;
    if (isMerge && userEvents.every(({ id }) => id === undefined)) {
      record.ignoredTime = latestTime(record.ignoredTime, lamportTimes.event - 1n);
    }
    record.cluster = cluster;
  }

  /** The options of one start of a member. */
  #optionsOf(member: Member): SerfLifeOptions {
    const { plan } = this;
    const disk = plan.snapshots ? this.disks.get(member.name) : undefined;
    const isTwin = !this.cluster.nodes.includes(member);
    const storage = isTwin ? undefined : disk?.open();
    const startEventTime = storage === undefined ? -1n : this.snapshots.begin(member, disk!, storage);
    this.#records.set(member, {
      startMs: this.cluster.world.clock.nowMs(),
      startEventTime,
      ignoresOld: false,
      ignoredTime: -1n,
      cluster: 0,
      pruned: new Set(),
    });
    return {
      memberlist: plan.memberlist,
      options: { ...LONG_MESSAGES, ...plan.serf, tags: new Map([["life", `${member.lives}`]]) },
      keyring: plan.encrypted ? this.keys.keyringOf(member.name) : undefined,
      saveKeys: (keys, done) => {
        this.keys.save(member.name, keys);
        done();
      },
      storage,
      onQuery: (query) => this.onQuery(member, query),
      onEvent: (event) => {
        this.#checkNotDelivered(member, event);
        this.#recordPruned(member, event);
        this.#recordForged(event);
        this.snapshots.onEvent(member, event);
        this.falsePositives.onEvent(member, event);
      },
      onQuit: () => this.#onQuit(member),
    };
  }

  /** Throws if a member delivers an event again after a restart. The snapshot must prevent that. */
  #checkNotDelivered(member: Member, event: SerfEvent): void {
    if (event.type !== "user") return;
    // A numbered event can be new although its Lamport time is low, for example after a partition.
    // A twin has the name of a member, but is another process.
    const key = `${member.name} ${this.cluster.nodes.includes(member)} ${event.id?.log} ${event.id?.number}`;
    const isKnown = event.id === undefined || this.#delivered.has(key);
    this.#delivered.add(key);
    if (!isKnown || event.lTime > this.recordOf(member).startEventTime) return;
    throw new AssertionError(
      `${member.name} delivered ${event.name} of Lamport time ${event.lTime} again`,
    );
  }

  /**
   * Records members that Serf removes although memberlist lists them as alive. Only a prune is allowed to cause that.
   */
  #recordPruned(member: Member, event: SerfEvent): void {
    const { pruned } = this.recordOf(member);
    if (event.type !== "member-join" && event.type !== "member-reap") return;
    for (const { name } of event.members) {
      pruned.delete(name);
      if (event.type === "member-join") continue;
      const status = member.memberlist.node(name)?.status;
      if (status !== NodeStatus.alive && status !== NodeStatus.suspect) continue;
      if (!this.pruned.has(name) && !this.#hasInjectedNames) {
        throw new AssertionError(`${member.name} removed ${name}, which is alive and was not pruned`);
      }
      pruned.add(name);
      this.count("pruned while alive");
    }
  }

  #recordForged(event: SerfEvent): void {
    if (!this.#hasInjectedNames || event.type !== "member-join") return;
    for (const { name } of event.members) {
      if (!this.disks.has(name)) this.snapshots.expectLeave(name);
    }
  }

  /** True if hostile packets can add names. Members accept such packets only without encryption. */
  get #hasInjectedNames(): boolean {
    return this.plan.faults.includes("hostile-packets") && !this.plan.encrypted;
  }

  /** A member that loses the vote about its name shuts down, as the agent does. */
  #onQuit(member: Member): void {
    this.count("lost name conflict");
    this.later(0, () => {
      if (member.running && member.life.quit) this.shutdown(member);
    });
  }
}
