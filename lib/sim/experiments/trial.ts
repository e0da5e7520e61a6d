/** Runs a scenario on a simulated cluster, and measures how quickly members receive events and detect failures. */
import { SeededRandom } from "../../base/seeded_random.ts";
import { LogLevel } from "../../base/ports.ts";
import { Timer } from "../../base/timer_heap.ts";
import { SerfCluster } from "../serf_cluster.ts";
import { Arrivals } from "./arrivals.ts";
import { Roles, type SimMember } from "./roles.ts";
import { FalsePositiveCounter } from "./false_positives.ts";
import { LoadMeter } from "./load.ts";
import { CHURN_DOWN_MS, EVENT_AT_MS, KILL_AT_MS, type Scenario } from "./scenario.ts";
import {
  type DeathReach,
  describeReach,
  type EventReach,
  type JoinReport,
  type Reach,
  round,
  type TrialReport,
} from "./trial_report.ts";

/**
 * The maximum size of a cluster in which all members start alone and join through the first one. In a larger cluster,
 * all members but one know each other from the start, and only the last member joins.
 */
const FORMING_NODES_MAX = 50;
/** Maximum time until all members have joined. */
const JOIN_LIMIT_MS = 150_000;
/** The time limit for the startup gossip of a large cluster to die down. */
const SETTLE_LIMIT_MS = 60_000;
/** Delay before a failed join is retried. */
const JOIN_RETRY_MS = 1_000;
/** Virtual time between two yields. The caller can do other work at each yield. */
const SLICE_MS = 100;
/** Interval between two measurements of the queue lengths. */
const SAMPLE_MS = 1_000;
const PAYLOAD = new Uint8Array(16);

export interface TrialProgress {
  readonly phase: "forming" | "joining" | "running";
  /** The virtual time since the start of the phase. */
  readonly doneMs: number;
  /** The duration of the `running` phase, or the time limit of any other phase. */
  readonly ofMs: number;
}

/** An event whose arrival at the members is measured. */
interface Tracked {
  readonly atMs: number;
  readonly subject: SimMember;
  readonly arrivals: Arrivals<SimMember["life"]>;
  readonly members: number;
}

/**
 * One simulation. The same scenario always gives the same report. The phases:
 *
 * - `forming`: in a small cluster, all members join. In a large cluster, all members but the last know each other from
 *   the start, without a join.
 * - `joining`: the last member of a large cluster joins.
 * - `running`: members fail, user events are sent, and everything is measured.
 */
export class Trial {
  readonly #scenario: Scenario;
  readonly #cluster: SerfCluster;
  readonly #random: SeededRandom;
  readonly #roles: Roles;
  readonly #falsePositives: FalsePositiveCounter;
  // One entry for each user event that was sent.
  readonly #events: Tracked[] = [];
  // One entry for each member that was killed.
  readonly #deaths: Tracked[] = [];
  #restarts = 0;
  #startMs = 0;

  constructor(scenario: Scenario) {
    this.#scenario = scenario;
    const { nodes, seed, profile } = scenario;
    const options = { seed, size: nodes, checked: false, traced: false, logLevel: LogLevel.error };
    // Measure the traffic without compression, which would otherwise take most of the CPU time.
    this.#cluster = new SerfCluster(options, () => ({ memberlist: { profile, compression: false } }));
    const { lossRatio, duplicateRatio, reorderRatio, latencyMs, jitterMs } = scenario;
    this.#cluster.world.faults.setEverywhere({
      lossRatio,
      duplicateRatio,
      reorderRatio,
      latencyMs,
      jitterMs,
    });
    this.#random = new SeededRandom(seed, "scenario");
    this.#roles = new Roles(this.#cluster.nodes, scenario, this.#random);
    this.#falsePositives = new FalsePositiveCounter(this.#roles, scenario.partitionMs);
  }

  /** Simulates the cluster in short steps. Yields the progress after each step, and returns the report. */
  *run(): Generator<TrialProgress, TrialReport> {
    const join = this.#scenario.nodes <= FORMING_NODES_MAX
      ? yield* this.#formAll()
      : yield* this.#formAllButOne();
    const { durationMs } = this.#scenario;
    const load = this.#begin();
    for (let doneMs = 0; doneMs < durationMs;) {
      const sliceMs = Math.min(SLICE_MS, durationMs - doneMs);
      this.#cluster.runFor(sliceMs);
      doneMs += sliceMs;
      if (doneMs % SAMPLE_MS === 0 || doneMs === durationMs) load.sample((doneMs - 1) % SAMPLE_MS + 1);
      yield { phase: "running", doneMs, ofMs: durationMs };
    }
    return this.#report(join, load);
  }

  *#formAll(): Generator<TrialProgress, JoinReport> {
    const cluster = this.#cluster;
    const { nodes } = cluster;
    // Contains the entry `a b` until member a has reported the join of member b. The entry `b a` is separate. At most
    // FORMING_NODES_MAX ** 2 entries.
    const unmet = new Set(nodes.flatMap((one) => nodes.map((other) => `${one.name} ${other.name}`)));
    let lastMs = 0;
    for (const node of nodes) {
      node.onEvent = ({ type, subject, atMs }) => {
        if (type === "member-join" && unmet.delete(`${node.name} ${subject}`)) lastMs = atMs;
      };
    }
    cluster.startAll();
    for (const node of nodes.slice(1)) this.#join(node, cluster.node(0));
    const formed = yield* this.#until("forming", () => unmet.size === 0, JOIN_LIMIT_MS);
    return { who: "all", ms: formed ? round(lastMs) : null, learntMs: null };
  }

  *#formAllButOne(): Generator<TrialProgress, JoinReport> {
    const cluster = this.#cluster;
    const { nodes } = cluster;
    const others = nodes.slice(0, -1);
    const last = nodes.at(-1)!;
    cluster.formAtOnce(others);
    const isQuiet = () => others.every(({ memberlist }) => memberlist.sizes.broadcasts === 0);
    yield* this.#until("forming", isQuiet, SETTLE_LIMIT_MS);
    cluster.clearEvents();
    const startMs = cluster.world.clock.nowMs();
    const known = new Arrivals(others, { type: "member-join", subject: last.name }, startMs);
    last.start();
    this.#join(last, others[this.#random.below(others.length)]!);
    const isKnown = () => last.memberlist.aliveCount === nodes.length && known.isComplete();
    const joined = yield* this.#until("joining", isKnown, JOIN_LIMIT_MS);
    if (!joined) return { who: "one", ms: null, learntMs: null };
    const learntMs = lastJoinMs(last) - startMs;
    return { who: "one", ms: round(Math.max(learntMs, known.timesMs.at(-1)!)), learntMs: round(learntMs) };
  }

  /** Joins `node` to the cluster and retries until it succeeds, as an agent with `-retry-join` does. */
  #join(node: SimMember, via: SimMember): void {
    const { lives } = node;
    node.life.join([via.address], (contacted) => {
      if (contacted > 0) return;
      this.#at(JOIN_RETRY_MS, () => {
        if (node.running && node.lives === lives) this.#join(node, via);
      });
    });
  }

  /** Simulates at most `ofMs` of virtual time. @returns true as soon as `isDone` returns true, otherwise false. */
  *#until(
    phase: TrialProgress["phase"],
    isDone: () => boolean,
    ofMs: number,
  ): Generator<TrialProgress, boolean> {
    for (let doneMs = 0; doneMs < ofMs; doneMs += SLICE_MS) {
      if (isDone()) return true;
      this.#cluster.runFor(SLICE_MS);
      yield { phase, doneMs, ofMs };
    }
    return isDone();
  }

  /** Starts the `running` phase by scheduling all faults and events. */
  #begin(): LoadMeter {
    const cluster = this.#cluster;
    const { events, durationMs, slowBlockedMs, slowRunningMs } = this.#scenario;
    cluster.clearEvents();
    this.#startMs = cluster.world.clock.nowMs();
    for (const node of cluster.nodes) {
      node.onEvent = ({ type, subject, atMs }) => {
        if (type === "member-failed") {
          this.#falsePositives.onFailed(node, cluster.named(subject), atMs - this.#startMs);
        }
      };
    }
    this.#partition();
    const schedule = { blockedMs: slowBlockedMs, runningMs: slowRunningMs };
    for (const node of this.#roles.slow) {
      // With random start times, the slow members are not all blocked at the same time.
      this.#at(this.#random.uniform() * (slowBlockedMs + slowRunningMs), () => node.beginSlow(schedule));
    }
    if (this.#roles.victims.length > 0) this.#at(KILL_AT_MS, () => this.#kill());
    const everyMs = (durationMs - EVENT_AT_MS) / Math.max(1, events);
    for (let i = 0; i < events; i++) {
      this.#at(EVENT_AT_MS + i * everyMs, () => this.#sendEvent(`event-${i + 1}`));
    }
    this.#roles.churned.forEach((node, i, { length }) => {
      this.#at((i + 0.5) * durationMs / length, () => this.#churn(node));
    });
    return new LoadMeter(cluster);
  }

  #at(delayMs: number, then: () => void): void {
    this.#cluster.world.clock.arm(new Timer(then), delayMs);
  }

  #partition(): void {
    const { minority } = this.#roles;
    const { nodes, world } = this.#cluster;
    if (minority.size === 0) return;
    const hosts = (inside: boolean) =>
      nodes.filter((node) => minority.has(node) === inside).map(({ host }) => host);
    world.faults.partition([hosts(true), hosts(false)]);
    this.#at(this.#scenario.partitionMs, () => world.faults.heal());
  }

  #kill(): void {
    const { victims } = this.#roles;
    for (const victim of victims) victim.crash();
    for (const victim of victims) this.#deaths.push(this.#track("member-failed", victim.name, victim));
  }

  #sendEvent(name: string): void {
    const origin = this.#roles.drawUnaffected();
    this.#events.push(this.#track("user", name, origin));
    origin.life.serf.userEvent(name, PAYLOAD, false);
  }

  #churn(node: SimMember): void {
    if (!node.running) return;
    node.crashAndRestart(CHURN_DOWN_MS, () => {
      this.#restarts++;
      this.#join(node, this.#roles.drawUnaffected());
    });
  }

  /**
   * Starts measuring how long an event takes to reach each member. Members that are killed or restarted are left out,
   * because they can miss the event.
   */
  #track(type: string, subject: string, about: SimMember): Tracked {
    const nowMs = this.#cluster.world.clock.nowMs();
    const observers = this.#cluster.running.filter((node) => this.#roles.isPermanent(node));
    return {
      atMs: nowMs - this.#startMs,
      subject: about,
      members: observers.length,
      arrivals: new Arrivals(observers, { type, subject }, nowMs),
    };
  }

  #report(join: JoinReport, load: LoadMeter): TrialReport {
    const { running } = this.#cluster;
    const able = running.filter((node) => !this.#roles.slow.has(node));
    return {
      scenario: this.#scenario,
      join,
      events: this.#events.map((event): EventReach => ({
        origin: event.subject.name,
        ...this.#reach(event),
      })),
      deaths: this.#deaths.map((death): DeathReach => {
        const reach = this.#reach(death);
        return { member: death.subject.name, ...reach, first: round(death.arrivals.timesMs[0]) };
      }),
      falsePositives: this.#falsePositives.counts,
      falsePositivesMs: this.#falsePositives.timesMs.map((ms) => round(ms)!),
      restarts: this.#restarts,
      traffic: load.traffic,
      queues: load.queues,
      agreement: {
        members: able.length,
        agree: able.filter(({ memberlist }) => memberlist.aliveCount === running.length).length,
      },
    };
  }

  #reach({ atMs, arrivals, members }: Tracked): Reach {
    arrivals.count();
    return describeReach(atMs, members, arrivals.timesMs);
  }
}

function lastJoinMs({ events }: SimMember): number {
  return events.findLast(({ type }) => type === "member-join")!.atMs;
}
