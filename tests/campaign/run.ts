/**
 * One run of the campaign: a simulated cluster of the real engine, with the faults that the seed selects.
 *
 * ```
 * form       -> faults     work and faults; every checker runs after every event
 *            -> agreement  no faults; all members must agree and have all user events
 *            -> departures one member leaves, one crashes; all others must report both
 *            -> shutdown   the snapshots must match the events
 * ```
 * A run depends on its plan only, so the seed reproduces a failure.
 */
import { AssertionError } from "../../lib/base/assert.ts";
import { NodeStatus } from "../../lib/memberlist/state/node_state.ts";
import type { MemberSight } from "../../lib/sim/serf_life.ts";
import { Agreement, optionsOf } from "./agreement.ts";
import { FaultSchedule } from "./faults/schedule.ts";
import { repairNetwork } from "./faults/network.ts";
import { planOf, type PlanOverrides, type RunPlan } from "./plan.ts";
import { endDelays } from "./faults/process.ts";
import { type Missing, Workload } from "./workload.ts";
import { CampaignWorld, type Member } from "./world.ts";

/** The result of a run without a failure. */
export interface RunReport {
  readonly plan: RunPlan;
  /** A hash of all events. The same plan gives the same hash. */
  readonly hash: string;
  /** How often each event happened, by its name. */
  readonly counts: ReadonlyMap<string, number>;
  /** Time from the end of the faults until all members agree, as a fraction of the maximum time. */
  readonly agreementRatio: number;
  readonly checks: number;
  readonly virtualMs: number;
}

/** A run broke a rule, or it tested nothing. */
export class RunError extends Error {
  override readonly name = "RunError";

  /** @param isVacuous true if the run broke no rule, but tested nothing, for example because it had no faults. */
  constructor(readonly plan: RunPlan, message: string, readonly isVacuous: boolean, options?: ErrorOptions) {
    super(message, options);
  }
}

/** Time from the repair of a disk until its snapshot is complete. The snapshot retries after 30 s. */
const DISK_RECOVERY_MS = 32_000;
/** Maximum time until a snapshot has written its lines. */
const FLUSHED_MS = 600;
/** Interval between two checks that at least one member runs. */
const RESTART_CHECK_MS = 3_000;
/** Approximate number of actions of the workload during the faults. */
const WORK_ACTIONS = 25;

/**
 * @param corpus samples for the hostile packets. The same samples give the same run.
 * @throws {RunError} when the run breaks a rule or tests nothing.
 */
export function runSeed(
  seed: number,
  overrides: PlanOverrides = {},
  corpus: readonly Uint8Array[] = [],
): RunReport {
  const plan = planOf(seed, overrides);
  try {
    return new Run(plan, corpus).run();
  } catch (error) {
    if (error instanceof RunError || !(error instanceof Error)) throw error;
    throw new RunError(plan, error.message, false, { cause: error });
  }
}

/**
 * Waiting time after the faults. The death watch checks a lost connection for up to 2.5 s, and can still report a
 * running member as failed in this time.
 */
const DEATH_CHECK_MS = 2_600;

class Run {
  readonly #world: CampaignWorld;
  readonly #faults: FaultSchedule;
  readonly #workload: Workload;
  readonly #agreement: Agreement;

  constructor(plan: RunPlan, corpus: readonly Uint8Array[]) {
    this.#world = new CampaignWorld(plan);
    this.#faults = new FaultSchedule(this.#world, corpus);
    this.#workload = new Workload(this.#world);
    this.#agreement = new Agreement(this.#world);
  }

  run(): RunReport {
    const { plan, cluster, counts, falsePositives, snapshots } = this.#world;
    cluster.form();
    this.#runFaults();
    this.#settle();
    cluster.runFor(DEATH_CHECK_MS);
    const agreementRatio = this.#agreement.agree();
    falsePositives.beginAgreement();
    this.#countRefutations();
    this.#faults.countEffects();
    this.#requireEvents();
    this.#departures();
    this.#shutDown();
    this.#requireFaults();
    const { world, checker } = cluster;
    counts.set("failures confirmed", falsePositives.confirmed);
    counts.set("snapshots compared", snapshots.comparisons);
    counts.set("snapshots rewritten", snapshots.recoveries);
    counts.set("snapshots torn when read", snapshots.brokenReads);
    return {
      plan,
      hash: cluster.digest(),
      counts,
      agreementRatio,
      checks: checker!.checks,
      virtualMs: world.clock.nowMs(),
    };
  }

  #runFaults(): void {
    const { plan, cluster, falsePositives } = this.#world;
    falsePositives.beginFaults(plan.faults, plan.memberlist.tcpPings);
    this.#faults.begin(plan.chaosMs);
    this.#workload.begin(plan.chaosMs / WORK_ACTIONS);
    this.#keepOneRunning();
    cluster.runFor(plan.chaosMs);
  }

  /** Restarts the first member when no member runs, because faults need a running member. */
  #keepOneRunning(): void {
    const { cluster } = this.#world;
    if (cluster.running.length === 0) this.#world.start(cluster.node(0));
    this.#world.later(RESTART_CHECK_MS, () => this.#keepOneRunning());
  }

  /** Ends all faults. Lets leaving members finish. Restarts some of the stopped members, so that at least two run. */
  #settle(): void {
    const { cluster } = this.#world;
    const random = this.#world.random("settle");
    this.#workload.end();
    this.#faults.end();
    repairNetwork(this.#world);
    endDelays(this.#world);
    for (const member of cluster.nodes) {
      if (member.running && member.life.serf.state === "alive") continue;
      if (member.running) this.#shutDownWhenLeft(member);
      else if (random.below(3) > 0 || this.#world.staying.length < 2) this.#world.start(member);
    }
  }

  #shutDownWhenLeft(member: Member): void {
    const state = member.life.serf.state;
    if (state === "leaving") return this.#world.later(100, () => this.#shutDownWhenLeft(member));
    this.#world.shutdown(member);
    if (this.#world.staying.length < 2) this.#world.start(member);
  }

  /** Sends more events, and requires that all members receive every event that one member has. */
  #requireEvents(): void {
    const { staying } = this.#world;
    for (const member of staying.slice(0, 2)) this.#workload.send(member);
    this.#workload.ask(staying[staying.length - 1]!);
    const { spreadMs, replayMs } = this.#agreement.bounds;
    this.#requireArrival(() => this.#workload.missing().filter(({ isReplay }) => !isReplay), spreadMs);
    this.#requireArrival(() => this.#workload.missing(), spreadMs + replayMs);
  }

  #requireArrival(findMissing: () => Missing[], limitMs: number): void {
    const what = () => {
      const missing = findMissing();
      const { member, event } = missing[0]!;
      return `${member.name} lacks ${event.name} of Lamport time ${event.lTime} (${missing.length} missing in total)`;
    };
    this.#agreement.require(what, limitMs, () => findMissing().length === 0);
  }

  /** Counts refutations. No other check finds missing refutations, because a removed member joins again. */
  #countRefutations(): void {
    for (const { memberlist } of this.#world.staying) {
      this.#world.count("refutations", memberlist.counters.refutes);
    }
  }

  /** Without faults, all members must report a leaving member as left and a crashed member as failed. */
  #departures(): void {
    const { cluster } = this.#world;
    const { spreadMs, detectMs } = this.#agreement.bounds;
    // Members gossip to dead nodes for a while, and all leave messages could go to such nodes. So the run waits first.
    cluster.runFor(optionsOf(this.#world.plan).memberlist.gossipToTheDeadMs);
    const { staying } = this.#world;
    const { leaver, victim } = this.#chooseDepartures();
    if (staying.length < 3 || leaver === undefined || victim === undefined) return;
    this.#world.count("departures");
    this.#world.leave(leaver);
    const { name } = leaver;
    // At least one member must receive the leave message. Others can miss it.
    let isReceived = false;
    this.#agreement.require(() => `not all members report ${name} as left`, spreadMs + detectMs, () => {
      isReceived ||= staying.some((member) =>
        member !== leaver && member.memberlist.node(name)?.status === NodeStatus.left
      );
      return !leaver.running && cluster.running.every(({ life }) => isGone(life.sight(name)));
    });
    if (!isReceived) throw new AssertionError(`no member received the leave message of ${name}`);
    victim.crash();
    this.#agreement.require(
      () => `not all members report ${victim.name} as failed`,
      detectMs,
      () => cluster.running.every(({ life }) => ["failed", "unknown"].includes(life.sight(victim.name))),
    );
    this.#agreement.agree();
  }

  /**
   * Chooses two members that nobody has pruned, because Serf reports no events about pruned members. The leaver has not
   * pruned others, so that other members receive its leave message.
   */
  #chooseDepartures(): { readonly leaver: Member | undefined; readonly victim: Member | undefined } {
    const { staying } = this.#world;
    const records = staying.map((member) => this.#world.recordOf(member));
    const shown = staying.filter(({ name }) => records.every(({ pruned }) => !pruned.has(name)));
    const leaver = shown.find((member) => this.#world.recordOf(member).pruned.size === 0);
    return { leaver, victim: shown.find((member) => member !== leaver) };
  }

  #shutDown(): void {
    const { cluster, snapshots, plan } = this.#world;
    cluster.runFor(plan.faults.includes("disk") ? DISK_RECOVERY_MS : FLUSHED_MS);
    for (const member of cluster.running) {
      this.#world.shutdown(member);
      snapshots.check(member, true);
    }
  }

  /** Throws if the run had no faults, no user events or no checks. */
  #requireFaults(): void {
    const { plan, counts, cluster } = this.#world;
    const { counters } = cluster.world.network;
    counts.set("packets: lost", counters.packetsLost);
    counts.set("packets: duplicated", counters.packetsDuplicated);
    counts.set("packets: held back", counters.packetsHeldBack);
    counts.set("packets: cut", counters.packetsCut);
    counts.set("packets: delayed by a block", counters.packetsDelayed);
    counts.set("streams: broken", counters.exchangesBroken);
    counts.set(
      "disks: refused",
      [...this.#world.disks.values()].reduce((sum, { faults }) => sum + faults, 0),
    );
    const idle = plan.faults.filter((fault) => !counts.has(fault));
    if (plan.faults.length === 0) throw new RunError(plan, "there were no faults", true);
    if (idle.length > 0) {
      throw new RunError(plan, `these faults were never injected: ${idle.join(", ")}`, true);
    }
    if (!counts.has("user event")) throw new RunError(plan, "there were no user events", true);
    if (cluster.checker!.checks === 0) throw new AssertionError("nothing was checked");
  }
}

function isGone(sight: MemberSight): boolean {
  return sight === "left" || sight === "unknown";
}
