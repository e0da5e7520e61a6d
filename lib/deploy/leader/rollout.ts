/**
 * Represents a rollout or rollback on the coordinating agent, and provides the API that clients use. While running, a
 * rollout holds leases (locks) that block conflicting rollouts. See rollout_controller.ts for the steps, and deploy.md
 * for an overview.
 */
import { errorText } from "../../base/error_text.ts";
import { FileChoice } from "../file_choice/file_choice.ts";
import type { CommandUpload } from "../file_sets/command_upload.ts";
import { checkRecipients, lostTargets, selectedNames } from "../fleet/member_selection.ts";
import { type LeaseId, LeaseSequence } from "../leases/lease.ts";
import { hasNothingToDo, type Outcome } from "../model/outcome.ts";
import {
  briefOf,
  type HostResult,
  type RolloutPlan,
  type RolloutProgress,
  type RolloutView,
  type SkippedHost,
} from "../model/progress.ts";
import { type RollbackRequest, type RolloutRequest, type Settings, settingsOf } from "../model/request.ts";
import type { Revision } from "../../retained/revision.ts";
import { newId } from "../peers/cluster.ts";
import { checkFiles, checkFilesExist, checkRollbackFiles } from "../file_choice/file_plan.ts";
import { Fleet } from "../fleet/fleet.ts";
import { findValueFault } from "./end_state.ts";
import { type HeldLeases, leasesOf } from "./held_leases.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { canPassFailedHost, shortageAtStart } from "./next_step.ts";
import { findTargets, planRollout } from "./planner.ts";
import { ReleaseRecorder } from "./release_recorder.ts";
import {
  planAutoRollback,
  planRequestedRollback,
  type StopOthers,
} from "../rollback_plan/rollback_settings.ts";
import { RolloutController } from "./rollout_controller.ts";
import { RolloutSetSender } from "./rollout_set_sender.ts";
import { RolloutState } from "./rollout_state.ts";
import { readRollout, type SavedRollout, saveRollout, withoutOutput } from "./saved_rollout.ts";
import { TargetTracker, type TrackedRollout } from "./target_tracker.ts";
import { wouldWaitText } from "./wait_deadline.ts";

export { selectedNames };

export interface RolloutListener {
  onStarted(rollout: Rollout): void;
  /** Called once the rollout is known to be a release, before the members are told. */
  onRelease(rollout: Rollout): void;
  /** Called before starting a run that restarts its target. */
  onRestart(rollout: Rollout, member: string): void;
  onEnded(rollout: Rollout): void;
}

export class Rollout {
  readonly #leader: LeaderContext;
  readonly #listener: RolloutListener;
  readonly #state: RolloutState;
  readonly #fleet: Fleet;
  readonly #leases: HeldLeases;
  readonly #controller: RolloutController;
  readonly #recorder: ReleaseRecorder;
  readonly #files: RolloutSetSender;
  /** The state saved for resuming after a restart. Undefined until the leader starts a run that may restart it. */
  #saved: SavedRollout | undefined = undefined;
  /** When the rollout was planned or, once it is over, when it ended. The age in its view counts from then. */
  #sinceMs: number;
  #requestedMs: number;
  /** The automatic rollback that this rollout's failure triggered. */
  #rollback: Rollout | undefined = undefined;
  #isStarted = false;
  #isStopped = false;
  #isDismissed = false;
  #fault = "";

  /**
   * Queries the members and plans a rollout, without starting it.
   * @param upload the files that the client supplied, possibly none.
   * @throws {Error} for an invalid request.
   */
  static async plan(
    leader: LeaderContext,
    listener: RolloutListener,
    request: RolloutRequest,
    upload?: CommandUpload,
  ): Promise<Rollout> {
    const { dryRun = false } = request;
    const choice = new FileChoice(leader, settingsOf(request), upload, request.keepFrom);
    const requested = await choice.select();
    const fleet = new Fleet(leader.cluster, requested);
    await findTargets(leader, fleet, requested);
    checkRecipients(fleet, requested);
    const settings = await choice.atStart(fleet, dryRun);
    // The file set is part of the version, so it affects which hosts are current.
    fleet.setFiles(settings.files);
    if (settings.files !== requested.files) await findTargets(leader, fleet, settings);
    const plan = await planRollout(leader, fleet, settings, newId(leader.cluster.random));
    if (dryRun) checkFilesExist(settings, plan, fleet.facts);
    const checked = checkFiles(settings, plan, fleet);
    const rollout = new Rollout(leader, listener, settings, checked, fleet);
    rollout.#files.choice = choice;
    const shortage = dryRun && shortageAtStart(rollout.#state.collectEvidence());
    if (shortage) {
      rollout.#state.applyPlan({ ...checked, warnings: [...checked.warnings, wouldWaitText(shortage)] });
    }
    return rollout;
  }

  /**
   * Like {@linkcode plan}, but for a rollback. Also stops conflicting rollouts.
   * @throws {Error} if the request is invalid or the records are ambiguous.
   */
  static async planRollback(
    leader: LeaderContext,
    listener: RolloutListener,
    request: RollbackRequest,
    stop: StopOthers,
  ): Promise<Rollout> {
    const planBack = (back: Settings) => Rollout.#planBack(leader, listener, back);
    const rollback = await planRequestedRollback(leader, request, stop, planBack);
    // Record the marks first, so that the next rollback finds them even if this one ends early or deploys nothing.
    if (!request.dryRun) await rollback.#recorder.recordRollback(rollback.plan);
    const { plan } = rollback;
    const ending = { settings: rollback.#state.settings, fleet: rollback.#fleet, isRetained: false };
    const valueFault = hasNothingToDo(plan) && await findValueFault(leader, ending);
    if (valueFault) rollback.#state.applyPlan({ ...plan, wayBack: { ...plan.wayBack!, valueFault } });
    return rollback;
  }

  /**
   * Resumes the rollout that restarted this agent.
   * @param text the saved rollout, as stored in the deployment records.
   */
  static resume(leader: LeaderContext, listener: RolloutListener, text: string): void {
    const saved = readRollout(leader, text);
    if (saved === undefined) return void saveRollout(leader, undefined);
    const { settings, plan, leaseId } = saved;
    const fleet = new Fleet(leader.cluster, settings);
    const sequence = new LeaseSequence(saved.leaseSequence ?? 0);
    const leases = leasesOf(leader, settings, fleet, leaseId || plan.id, sequence);
    const rollout = new Rollout(leader, listener, settings, plan, fleet, leases);
    rollout.#saved = saved;
    rollout.#recorder.restore(saved.release, saved.event.revision);
    rollout.#isStopped = saved.isStopped;
    rollout.#fault = saved.fault;
    rollout.#drive(() => rollout.#controller.resume(saved, leader.awayMs(settings.name)));
  }

  /** @param held the leases that an automatic rollback takes over. */
  static async #planBack(
    leader: LeaderContext,
    listener: RolloutListener,
    settings: Settings,
    held?: HeldLeases,
  ): Promise<Rollout> {
    const fleet = new Fleet(leader.cluster, settings);
    await findTargets(leader, fleet, settings);
    const plan = await planRollout(leader, fleet, settings, newId(leader.cluster.random));
    await checkRollbackFiles(leader, settings, plan, fleet.facts);
    held?.lease.transferToRollback(fleet, settings.version);
    return new Rollout(leader, listener, settings, plan, fleet, held);
  }

  private constructor(
    leader: LeaderContext,
    listener: RolloutListener,
    settings: Settings,
    plan: RolloutPlan,
    fleet: Fleet,
    leases = leasesOf(leader, settings, fleet, plan.id),
  ) {
    const isStopped = () => this.#isEnding;
    const recorder = new ReleaseRecorder(leader, fleet, settings, () => listener.onRelease(this));
    const tracked: TrackedRollout = {
      fleet,
      get settings() {
        return state.settings;
      },
      lease: leases.lease,
      isStopped,
      isDismissed: () => this.#isDismissed,
      intent: () => recorder.intentOf(state.plan),
      sendsFor: (member) => leader.files.secrets.sendsFor(settings.name, [member]),
      prepare: (member, restarts) => this.#prepare(member, restarts),
      onChanged: (result) => {
        if (result !== undefined) this.#onResult(result);
        this.#controller.wake();
      },
    };
    const state: RolloutState = new RolloutState(
      settings,
      plan,
      fleet,
      (member, role) => new TargetTracker(leader.cluster, tracked, member, role),
    );
    state.applyPlan(plan);
    this.#leader = leader;
    this.#listener = listener;
    this.#state = state;
    this.#fleet = fleet;
    this.#leases = leases;
    this.#recorder = recorder;
    this.#files = new RolloutSetSender(leader, state, fleet);
    this.#controller = new RolloutController(leader, {
      lease: leases.lease,
      batchLease: leases.batchLease,
      files: this.#files,
      recorder,
      state,
      fleet,
      isStopped,
      stop: (why) => this.stop(why),
    });
    this.#sinceMs = this.#requestedMs = leader.cluster.clock.nowMs();
  }

  get name(): string {
    return this.#state.settings.name;
  }

  get plan(): RolloutPlan {
    return this.#state.plan;
  }

  get outcome(): Outcome {
    return this.#state.outcome;
  }

  get isOver(): boolean {
    return this.#state.end !== undefined;
  }

  /** The id in its leases. An automatic rollback reuses the id of the rollout whose leases it took over. */
  get leaseOwnerId(): number {
    return this.#leases.lease.ownerId;
  }

  /** The rollout's stamp, but only if it is not stopped and one of its hosts is waiting for an earlier run. */
  get waitingStamp(): number | undefined {
    const isWaiting = !this.#isStopped && this.#state.trackers.some(({ phase }) => phase === "waiting");
    return isWaiting ? this.#controller.event?.revision.stamp : undefined;
  }

  /** The ID of the automatic rollback that this rollout's failure triggered. */
  get rollbackId(): number | undefined {
    return this.#rollback?.plan.id;
  }

  /** The release's revision. Undefined for a repair or a rollback. */
  get release(): Revision | undefined {
    return this.#recorder.release?.revision;
  }

  /** Like {@linkcode release}, but undefined once the rollout is stopped. */
  get runningRelease(): Revision | undefined {
    return this.#isStopped ? undefined : this.release;
  }

  holdsLease({ kind, ownerId }: LeaseId): boolean {
    const { lease, batchLease } = this.#leases;
    if (ownerId !== this.leaseOwnerId) return false;
    return kind === "rollout" ? lease.isAcquired : batchLease.state.claims.length > 0;
  }

  /** When its command first contacted this agent, on the monotonic clock. */
  get requestedMs(): number {
    return this.#requestedMs;
  }

  /** Starts the planned rollout. Further calls do nothing. @param requestedMs see {@linkcode requestedMs}. */
  start(requestedMs = this.#requestedMs): void {
    if (!this.#isStarted) this.#requestedMs = requestedMs;
    this.#drive(() => this.#controller.begin());
  }

  /**
   * Prevents the rollout from starting more hosts or retaining its version.
   * @param why the reason for the client to show, or "" if the client itself requested the stop.
   */
  stop(why = ""): void {
    if (this.#isStopped || this.isOver) return;
    this.#isStopped = true;
    this.#fault = why;
    this.#controller.wake();
    if (this.#saved !== undefined) void this.#save(this.#saved);
  }

  /**
   * Like {@linkcode stop}, but the rollout also stops waiting for restarting hosts, and no longer holds its leases for
   * them.
   */
  dismiss(why: string): void {
    this.#isDismissed = true;
    this.stop(why);
  }

  onHostEnded(member: string): void {
    this.#state.trackers.find((target) => target.member === member)?.onEnded();
  }

  /** Called when the client disconnects. Stops the rollout, unless this agent's restart may be the cause. */
  abandon(): void {
    if (this.#saved === undefined) this.stop("The command that started this rollout exited");
  }

  /** @param known the number of results that the caller has. */
  progress(known: number): RolloutProgress {
    const transfer = this.#files.view;
    return {
      ...this.#state.progress(known, this.#controller.deadline.text),
      ...transfer && { sending: transfer },
    };
  }

  /** See {@linkcode RolloutState.view}. */
  view(known?: number): RolloutView {
    const ageMs = Math.round(this.#leader.cluster.clock.nowMs() - this.#sinceMs);
    const hasLease = !this.isOver && this.#leases.lease.isAcquired;
    const transfer = this.#files.view;
    return {
      ...this.#state.view(known, this.#controller.deadline.text),
      ...transfer && { sending: transfer },
      from: this.#leader.cluster.self,
      ageMs,
      hasLease,
      ...this.#rollback && { autoRollback: briefOf(this.#rollback.view()) },
    };
  }

  /**
   * True if no more hosts may start. A leader leaves the cluster before it reboots, but that does not end its rollout.
   */
  get #isEnding(): boolean {
    const { state } = this.#leader.cluster.roster;
    return this.#isStopped || state === "shutdown" || state !== "alive" && this.#saved === undefined;
  }

  /** Runs the controller, at most once, and ends the rollout afterwards. */
  #drive(lead: () => Promise<void>): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#listener.onStarted(this);
    void lead().catch((error) => {
      this.#fault = errorText(error);
    }).then(() => this.#end());
  }

  /**
   * Collects the remaining results, releases the leases, and publishes the outcome. If an automatic rollback follows,
   * it takes over the leases instead.
   */
  async #end(): Promise<void> {
    const { cluster, retained } = this.#leader;
    const { roster, clock } = cluster;
    const { lease, batchLease } = this.#leases;
    const { event, deadline, isFailure, mustRollBack } = this.#controller;
    const state = this.#state;
    for (const target of state.trackers) target.abandon();
    await Promise.all(state.trackers.map(({ reported }) => reported));
    await this.#controller.confirmRollback();
    const retagged = await lostTargets(cluster, this.#fleet, state.settings, state.plan.targets).catch(
      () => [],
    );
    await this.#recorder.keepSendsOn(state.settings, state.outcome, retagged);
    const isRetained = event !== undefined && retained.table.valueOf(event.name)?.revision === event.revision;
    const valueFault = await this.#checkEndState(isRetained);
    const rollsBack = mustRollBack && !this.#isDismissed && roster.state === "alive";
    const rollback = rollsBack ? await this.#planOwnRollback() : undefined;
    if (rollback === undefined) await Promise.all([lease.giveBack(), batchLease.giveBack()]);
    if (this.#saved !== undefined && roster.state !== "shutdown") await saveRollout(this.#leader, undefined);

    const hasChangedTags = state.outcome.hasFailure && retagged.length > 0;
    const canPassFailure = isFailure && state.plan.wayBack && canPassFailedHost(state.collectEvidence());
    deadline.reset();
    this.#files.end();
    this.#rollback = rollback;
    state.end = {
      isRetained: isRetained || state.settings.isRetainedAlready === true,
      retainFault: this.#fault,
      skipped: state.skipped,
      ...hasChangedTags && { hasChangedTags },
      ...canPassFailure && { canPassFailure },
      ...rollback && { rollbackId: rollback.plan.id },
      ...valueFault && { valueFault },
    };
    this.#sinceMs = clock.nowMs();
    // A leader that is shutting down cannot know how its rollout will end.
    if (roster.state === "alive") {
      void this.#recorder.recordEnd(state.plan, state.outcome, isFailure);
      void this.#recorder.recordResult(state.plan.targets, this.view(), event?.revision);
    }
    this.#listener.onEnded(this);
    rollback?.start(this.#requestedMs);
  }

  /** See end_state.ts. A rollout that has failed or was stopped needs no check. */
  async #checkEndState(isRetained: boolean): Promise<string | undefined> {
    const { settings, trackers, plan } = this.#state;
    const isDone = this.#fault === "" && trackers.every(({ phase }) => phase === "ok" || phase === "skipped");
    if (!isDone || this.#leader.cluster.roster.state === "shutdown") return undefined;
    // The exit code is not 0 anyway, and a member that doesn't answer would delay it.
    if (isRetained && plan.silent.length > 0) return undefined;
    const obstacle = this.#controller.retentionObstacle;
    return await findValueFault(this.#leader, { settings, fleet: this.#fleet, isRetained, obstacle });
  }

  /** Plans the automatic rollback. Returns undefined if planning fails or the rollout is dismissed in the meantime. */
  async #planOwnRollback(): Promise<Rollout | undefined> {
    try {
      // A rollout that was resumed from an old file has no release.
      const revision = this.#recorder.release?.revision ?? this.#controller.event!.revision;
      const plan = (back: Settings) => Rollout.#planBack(this.#leader, this.#listener, back, this.#leases);
      const rollback = await planAutoRollback(this.#leader, this.#state.settings, this.plan, revision, plan);
      if (this.#isDismissed) return undefined;
      await rollback.#recorder.recordRollback(rollback.plan);
      return rollback;
    } catch (error) {
      this.#fault = `-auto-rollback made no changes. ${errorText(error)}`;
      return undefined;
    }
  }

  /**
   * Announces a host's run. If the run restarts the leader itself, saves the rollout first.
   * @returns why the run must not start, or "".
   */
  async #prepare(member: string, restarts: boolean): Promise<string> {
    const { lease, batchLease } = this.#leases;
    const { settings } = this.#state;
    batchLease.onStarted();
    if (restarts && member === this.#leader.cluster.self) {
      // After the restart, the agent would not know that the rollback still has to be recorded.
      await this.#controller.confirmRollback();
      const fault = await this.#save(this.#snapshot());
      if (fault !== "") {
        return `it is leading the rollout, which could not resume after the restart: ${fault}`;
      }
      await Promise.all([lease.extend(settings.restartMs), batchLease.extend(settings.restartMs)]);
    }
    if (restarts) this.#listener.onRestart(this, member);
    return "";
  }

  /** Another host can fail while the leader is waiting to restart. Save that failure, so it survives the restart. */
  #onResult(result: HostResult | SkippedHost): void {
    const saved = this.#saved;
    this.#state.add(result);
    if (saved === undefined || !("status" in result) || result.status !== "failed") return;
    if (result.member === this.#leader.cluster.self) return;
    void this.#save({ ...saved, results: [...saved.results, withoutOutput(result)] });
  }

  /** The state needed to resume after a restart. Command output is omitted. */
  #snapshot(): SavedRollout {
    const { settings, plan, results, skipped } = this.#state;
    return {
      settings,
      plan,
      skipped,
      event: this.#controller.event!,
      results: results.map(withoutOutput),
      ...this.#recorder.release && { release: this.#recorder.release },
      leaseId: this.leaseOwnerId,
      leaseSequence: this.#leases.sequence.last,
      batchClaims: this.#leases.batchLease.state.claims,
      atMs: this.#leader.cluster.clock.wallMs(),
      isStopped: false,
      fault: "",
    };
  }

  #save(saved: SavedRollout): Promise<string> {
    this.#saved = { ...saved, isStopped: this.#isStopped, fault: this.#fault };
    return saveRollout(this.#leader, this.#saved);
  }
}
