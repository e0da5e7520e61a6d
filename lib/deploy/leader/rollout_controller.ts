/** Drives a rollout from start to finish by carrying out the steps that next_step.ts chooses. */
import { omit } from "../../base/collections.ts";
import { MemberStatus } from "../../serf/members/member.ts";
import { formatGoDuration } from "../../base/go_duration.ts";
import { isAlone } from "../../peers/roster.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import type { BatchLease } from "../leases/batch_lease.ts";
import type { RolloutLease } from "../leases/rollout_lease.ts";
import type { OrderedEvent } from "../../retained/entry.ts";
import { isRejected } from "../model/outcome.ts";
import type { RolloutPlan, SkippedHost } from "../model/progress.ts";
import { isRollback } from "../model/request.ts";
import type { Revision } from "../../retained/revision.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Fleet } from "../fleet/fleet.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { canStart, type LeaderStep, nextStep } from "./next_step.ts";
import { findTargets, planRollout } from "./planner.ts";
import type { ReleaseRecorder } from "./release_recorder.ts";
import { prepareRetention } from "./retention.ts";
import type { RolloutSetSender } from "./rollout_set_sender.ts";
import type { RolloutState } from "./rollout_state.ts";
import type { SavedRollout } from "./saved_rollout.ts";
import { lastHostText, WaitDeadline } from "./wait_deadline.ts";

/** How often the leader reconsiders its next step, unless a change on a host wakes it earlier. */
const POLL_MS = 250;
/** If the file transfer takes longer than this, the rollout is planned again. */
const PLAN_MS = 5_000;
/** After restarting, the leader waits at most this long to rejoin the cluster. */
const REJOIN_MS = 60_000;

/** The state and resources of the rollout that a controller drives. */
export interface RolloutContext {
  readonly state: RolloutState;
  readonly fleet: Fleet;
  readonly lease: RolloutLease;
  readonly batchLease: BatchLease;
  readonly recorder: ReleaseRecorder;
  readonly files: RolloutSetSender;
  isStopped(): boolean;
  /** Starts no more hosts. */
  stop(why: string): void;
}

export class RolloutController {
  readonly deadline: WaitDeadline;
  readonly #leader: LeaderContext;
  readonly #cluster: Cluster;
  readonly #context: RolloutContext;
  #event: OrderedEvent | undefined = undefined;
  #wakeUp = Promise.withResolvers<void>();
  /** The rollout's revision when it first acquired its lease. */
  #firstTurn: Revision | undefined = undefined;
  /** The hosts that are down, and that the rollout is waiting for. */
  #awaited: readonly string[] = [];
  #isFailure = false;
  #retentionError: string | undefined = undefined;

  constructor(leader: LeaderContext, context: RolloutContext) {
    this.#leader = leader;
    this.#cluster = leader.cluster;
    this.#context = context;
    this.deadline = new WaitDeadline(leader.cluster.clock, context.state.settings.waitMs);
  }

  /** The name, the payload and the revision of the rollout; undefined until it has its lease. */
  get event(): OrderedEvent | undefined {
    return this.#event;
  }

  /** True if failures ended the rollout. */
  get isFailure(): boolean {
    return this.#isFailure;
  }

  /** Why the version could not be retained by default. */
  get retentionObstacle(): string | undefined {
    return this.#retentionError ?? this.#context.state.plan.retentionObstacle;
  }

  /** True if failures ended the rollout, and it is keeping its lease for `-auto-rollback`. */
  get mustRollBack(): boolean {
    return this.#isFailure && this.#context.state.plan.fallback !== undefined;
  }

  /** Records a rollback that was postponed, unless the hosts rejected its signature. */
  async confirmRollback(): Promise<void> {
    const { state, recorder } = this.#context;
    const isDue = recorder.isPostponed && (state.hasChangedHost || !isRejected(state.results));
    if (isDue) await recorder.confirmRollback(state.plan, this.#firstTurn);
  }

  /** Wakes the main loop, so that it chooses the next step immediately. */
  wake(): void {
    this.#wakeUp.resolve();
  }

  /**
   * Sends the files, waits for the lease, and runs the rollout to completion.
   * @throws {Error} with a message that tells the user why the rollout ended.
   */
  async begin(): Promise<void> {
    const { clock } = this.#cluster;
    const { state, recorder, files, isStopped } = this.#context;
    const beganMs = clock.nowMs();
    recorder.begin(state.plan);
    // Send the files before acquiring the lease, so that the transfer does not block other rollouts.
    await files.deliver(isStopped);
    // A rollback stops other rollouts, but their last hosts may have started after the rollback was planned.
    const isOutdated = isRollback(state.settings) || clock.nowMs() - beganMs > PLAN_MS;
    if (await this.#waitForTurn(isOutdated)) await this.#lead();
  }

  /**
   * Continues after the leader's own restart.
   * @param awayMs how long the restart took.
   */
  async resume({ event, results, skipped, batchClaims, atMs }: SavedRollout, awayMs: number): Promise<void> {
    const { clock, roster, self } = this.#cluster;
    const { state, fleet, lease, batchLease, isStopped, stop } = this.#context;
    const trackers = new Map(state.trackers.map((target) => [target.member, target]));
    this.#event = event;
    this.#firstTurn = event.revision;
    lease.restore(state.plan.targets);
    batchLease.restore(batchClaims);
    state.skip(event, skipped);
    for (const result of results) state.add(result);
    for (const result of results) trackers.get(result.member)?.restore(event, result);
    const endMs = clock.nowMs() +
      (trackers.size + state.plan.outside.length > 1 || batchClaims.length > 0 ? REJOIN_MS : 0);
    this.deadline.text = "Waiting for this agent to join its cluster again";
    while (isAlone(roster) && clock.nowMs() < endMs && !isStopped()) await sleep(clock, POLL_MS);
    await lease.confirm();
    if (fleet.facts.values().some(({ lastStamp = 0 }) => lastStamp > event.revision.stamp)) {
      stop("Another deployment started while the leader was restarting");
    } else if (awayMs > state.settings.restartMs) {
      stop(`The leader did not come back within ${formatGoDuration(state.settings.restartMs)}`);
    } else if (lease.lossReason === "") lease.startRenewing(event.revision.stamp);
    void trackers.get(self)?.resume(event, Math.max(0, clock.wallMs() - atMs));
    await this.#lead();
  }

  /**
   * Waits until all targets grant the lease. Only then does the rollout get its revision, so that it is ordered after
   * the rollouts that it waited for.
   * @param isOutdated true if the plan must be recomputed.
   * @returns false if the rollout was stopped while waiting.
   */
  async #waitForTurn(isOutdated: boolean): Promise<boolean> {
    const { state, isStopped } = this.#context;
    while (!isStopped()) {
      const { targets } = state.plan;
      const hasWaited = await this.#acquireLease();
      if (isStopped()) break;
      if (hasWaited || isOutdated) await this.#planAgain();
      isOutdated = false;
      const leased = new Set(targets);
      if (hasWaited || !state.plan.targets.every((member) => leased.has(member))) continue;
      if (state.isUntouched && await this.#followFiles()) continue;
      if (isStopped()) break;
      await this.#beginTurn();
      return true;
    }
    return false;
  }

  /**
   * Plans again and resends the files if the choice of files has changed. The rollout holds its lease throughout, so
   * that a later rollout cannot overtake it. The targets already have most of the pieces.
   * @returns true if the files changed.
   */
  async #followFiles(): Promise<boolean> {
    const { state, fleet, lease, recorder, files, isStopped } = this.#context;
    try {
      if (!await files.chooseAgain(recorder)) return false;
    } catch (refusal) {
      await recorder.withdraw();
      throw refusal;
    }
    for (const each of [fleet, lease]) each.setFiles(state.settings.files);
    recorder.setFiles(state.settings);
    await this.#planAgain();
    await files.deliver(isStopped);
    return true;
  }

  /**
   * Assigns the rollout its revision, and tells the members to record its intent.
   * @throws {Error} if a later rollout overtook this one.
   */
  async #beginTurn(): Promise<void> {
    const { order } = this.#cluster;
    const { state, lease, recorder } = this.#context;
    const { name, payload } = state.settings;
    const overtaken = recorder.overtakenText(state.plan, this.#firstTurn !== undefined);
    if (overtaken !== "") throw new Error(overtaken);
    const revision = recorder.nextRevision();
    this.#event = { name, payload, lTime: `${order.time}`, revision };
    this.#firstTurn ??= revision;
    recorder.record(state.plan);
    if (recorder.request !== undefined) lease.setRequest(recorder.request);
    lease.startRenewing(revision.stamp);
    this.deadline.reset();
    if (isRollback(state.settings)) await recorder.sendMarks(state.plan, this.#firstTurn);
    else await recorder.recordSends(state.settings);
  }

  /** Acquires the lease, or waits for the rollout that holds it to end. Returns true if it had to wait. */
  async #acquireLease(): Promise<boolean> {
    const { state, lease, isStopped } = this.#context;
    let conflict = await lease.acquire(state.plan.targets, canStart(state.collectEvidence()));
    if (conflict === undefined) return false;
    while (conflict !== undefined && !isStopped()) {
      const fault = this.deadline.forTurn(conflict.holder, state.settings);
      if (fault !== "") throw new Error(fault);
      await this.#pause();
      conflict = await lease.retry(conflict, canStart(state.collectEvidence()));
    }
    return true;
  }

  async #planAgain(): Promise<void> {
    const { state, fleet } = this.#context;
    await findTargets(this.#leader, fleet, state.settings);
    const plan = await planRollout(this.#leader, fleet, state.settings, state.plan.id, this.#firstTurn);
    state.applyPlan(state.isUntouched || state.plan.isRepair ? plan : withIntentOf(state.plan, plan));
    if (state.plan.targets.length === 0) {
      throw new Error("No targets remain after the wait. Check 'serf members'");
    }
  }

  /** The main loop. Chooses and executes steps until the rollout is over. */
  async #lead(): Promise<void> {
    const { state, lease, recorder } = this.#context;
    for (;;) {
      if (recorder.isPostponed && state.hasChangedHost) await this.confirmRollback();
      await lease.confirmAfterPause();
      this.#wakeUp = Promise.withResolvers();
      const step = this.#withReturnedHosts(this.#decide());
      if (step.action !== "acquire-batch-lease" && (step.action !== "wait" || step.shortage === undefined)) {
        this.deadline.reset();
      }
      if (await this.#execute(step) === "over") return;
    }
  }

  /** Chooses the next step according to the safety rules. If the lease was lost, stops the rollout first. */
  #decide(): LeaderStep {
    const { state, lease, batchLease, isStopped, stop } = this.#context;
    // Watch finished hosts only while holding the lease. Otherwise, another rollout may be deploying to them.
    if (lease.isAcquired && lease.lossReason === "") { for (const target of state.trackers) target.watch(); }
    batchLease.renewIfDue();
    const step = nextStep({
      ...state.collectEvidence(),
      isStopped: isStopped(),
      isWanted: lease.isWanted,
      batchLease: batchLease.state,
    });
    if (lease.lossReason === "" || isStopped() || step.action === "resign" || step.action === "end") {
      return step;
    }
    stop(`This rollout lost its lease, because ${lease.lossReason}`);
    return this.#decide();
  }

  /** A host that returns while the rollout waits for it needs the version too, but the plan lists it as down. */
  #withReturnedHosts(step: LeaderStep): LeaderStep {
    const { state: { plan, settings }, fleet } = this.#context;
    const isNew = (member: string) => !fleet.members.all.some(({ name }) => name === member);
    // It may also have returned before the wait began. Only a new plan can tell whether `-tag` selects a new host.
    const away = step.action === "wait" && step.shortage && !isRollback(settings)
      ? [...plan.down, ...plan.left, ...step.shortage.unselected.filter(isNew)]
      : [];
    const hasReturned = [...this.#awaited, ...away].some((member) =>
      this.#cluster.roster.member(member)?.status === MemberStatus.alive &&
      !fleet.facts.get(member)?.isLeaving
    );
    if (hasReturned || step.action === "start") this.#awaited = [];
    else if (step.action === "wait") this.#awaited = step.shortage?.absent ?? [];
    return hasReturned && step.action !== "end" && step.action !== "resign" ? { action: "yield" } : step;
  }

  async #execute(step: LeaderStep): Promise<"over" | void> {
    const { state, lease, batchLease, stop } = this.#context;
    switch (step.action) {
      case "skip":
        return await this.#skip(step.hosts);
      case "start": {
        const hosts = new Set(step.hosts);
        // Announce the version before it can fail on any host, so that a rollback does not undo the wrong version.
        if (!isRollback(state.settings)) lease.onBegun();
        this.deadline.onStarted();
        for (const target of state.trackers) if (hosts.has(target.member)) void target.start(this.#event!);
        return await this.#idle();
      }
      case "wait":
        this.#giveUpIf(step.shortage && this.deadline.forSpare(step.shortage));
        return await this.#idle();
      case "give-up":
        return this.#giveUpIf(lastHostText(step.shortage));
      case "acquire-batch-lease": {
        const holder = await batchLease.acquire(step.claims, step.canStart);
        if (batchLease.state.claims.length > 0) return;
        this.#giveUpIf(holder && this.deadline.forTurn(holder, state.settings));
        return await this.#pause();
      }
      case "return-batch-lease":
        return await batchLease.giveBack();
      case "yield":
        await this.#returnLeases();
        await this.#pause();
        return await this.#waitForTurn(true) ? undefined : "over";
      case "resign":
        return stop(
          `This rollout lost its lease, because a newer deployment has replaced its version on ${step.host}`,
        );
      case "end":
        return await this.#end(step);
      case "retain":
        return await this.#retain();
    }
  }

  #skip(hosts: readonly SkippedHost[]): Promise<void> {
    const { state, recorder } = this.#context;
    state.skip(this.#event!, hosts);
    return recorder.recordCurrent(
      hosts.filter(({ reason }) => reason === "current").map(({ member }) => member),
    );
  }

  /**
   * Stops the rollout because it gave up waiting. If any hosts failed, they count as the cause, so that
   * `-auto-rollback` applies.
   * @param fault the reason to stop. If "" or undefined, the rollout continues.
   */
  #giveUpIf(fault: string | undefined): void {
    if (!fault) return;
    this.#isFailure = this.#context.state.outcome.hasFailure;
    this.#context.stop(fault);
  }

  /**
   * Waits for the hosts that have started. Releases the leases as soon as no host needs them, so that a hung handler
   * does not block a repair.
   */
  async #end({ isFailure, isBusy }: Extract<LeaderStep, { action: "end" }>): Promise<"over" | void> {
    const { state, lease } = this.#context;
    this.#isFailure ||= isFailure && lease.lossReason === "";
    const needsLease = state.trackers.some((target) => target.needsLease);
    // The next rollout must know of the success as soon as it has the lease.
    if (state.trackers.every(({ phase }) => phase === "ok" || phase === "skipped")) {
      await this.#context.recorder.confirmSends(state.settings);
    }
    if (!isBusy || this.mustRollBack && !needsLease) return "over";
    if (!needsLease) await this.#returnLeases();
    await this.#idle();
  }

  /** Releases the leases early, so that other rollouts can proceed. Normally, `Rollout` releases them at the end. */
  #returnLeases(): Promise<unknown> {
    const { lease, batchLease } = this.#context;
    return Promise.all([batchLease.giveBack(), lease.giveBack()]);
  }

  /** Retains the payload, if the targets' latest replies still allow it. */
  async #retain(): Promise<"over" | void> {
    const { state, lease, recorder } = this.#context;
    // A rollback must also cover hosts that caught up to the bad version in the meantime.
    if (isRollback(state.settings)) {
      await Promise.all(state.trackers.map(({ reported }) => reported));
      // Hosts that were already failing don't stop a rollback. But if they rejected the signature, new hosts would too.
      if (isRejected(state.results)) return "over";
      await this.confirmRollback();
      await this.#planAgain();
      if (!state.plan.wayBack!.retains) {
        throw new Error(state.plan.warnings.at(-1) ?? "The retained value changed in the meantime");
      }
      if (await lease.acquire(state.plan.targets, true) !== undefined) {
        return await this.#waitForTurn(true) ? undefined : "over";
      }
      await recorder.sendMarks(state.plan, this.#firstTurn!);
    }
    await lease.confirm();
    let step = this.#decide();
    if (step.action === "skip") {
      await this.#skip(step.hosts);
      step = this.#decide();
    }
    if (step.action !== "retain") return;
    await recorder.confirmSends(state.settings);
    const obstacle = await prepareRetention(this.#cluster, state, this.#event!);
    if (obstacle !== undefined && !state.plan.retainsByDefault) {
      throw new Error(`The version was not retained, because ${obstacle}`);
    }
    this.#retentionError = obstacle;
    if (obstacle !== undefined) return "over";
    await lease.confirmAfterPause();
    if (this.#decide().action !== "retain") return;
    await this.#leader.retained.keep(this.#event!);
    return "over";
  }

  /** Waits until {@linkcode wake} is called, or the next decision is due. */
  #idle(): Promise<void> {
    return waitAtMost(this.#cluster.clock, this.#wakeUp.promise, POLL_MS);
  }

  /** The delay is random, so that two leaders that blocked each other don't retry in lockstep. */
  #pause(): Promise<void> {
    return sleep(this.#cluster.clock, POLL_MS + this.#cluster.random.below(2 * POLL_MS));
  }
}

/**
 * Keeps a release a release. A later plan could take it for a repair, because the rollout's own runs have changed the
 * good versions by then.
 */
function withIntentOf({ isRepeat, fallback }: RolloutPlan, plan: RolloutPlan): RolloutPlan {
  const rest = omit(plan, ["isRepair", "isRepeat", "fallback"]);
  return { ...rest, ...isRepeat && { isRepeat }, ...fallback && { fallback } };
}
