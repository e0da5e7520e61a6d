/** One roll-out or rollback that this agent leads, as its clients see it. conductor.ts drives it. See deploy.md. */
import { errorText } from "../../base/error_text.ts";
import { BatchLease } from "../leases/batch_lease.ts";
import { newId } from "../peers/cluster.ts";
import type { HostFiles } from "../files/host_files.ts";
import { identityOf } from "../model/identity.ts";
import { checkFiles, chooseFiles } from "./file_plan.ts";
import type { FileDistribution } from "../files/file_distribution.ts";
import { versionIn } from "../model/entry.ts";
import { RolloutState } from "./rollout_state.ts";
import { type ControllerParts, RolloutController } from "./rollout_controller.ts";
import { Fleet } from "./fleet.ts";
import { TargetTracker, type TrackerParts } from "./target_tracker.ts";
import { RolloutLease } from "../leases/rollout_lease.ts";
import type { Outcome } from "../model/outcome.ts";
import { planRollout } from "./planner.ts";
import type { RolloutPlan, RolloutProgress, RolloutView } from "../model/progress.ts";
import { type RollbackRequest, type RolloutRequest, type Settings, settingsOf } from "../model/request.ts";
import { chooseWayBack } from "./rollback_plan.ts";
import { readRollout, type SavedRollout, type SaveParts, saveRollout } from "./saved_rollout.ts";

export interface LeaderParts extends ControllerParts, SaveParts {
  readonly files: Pick<HostFiles, "send" | "search">;
  /** How long before the start of this agent its own run of this name has asked for the restart. */
  awayMs(name: string): number;
  onStarted(rollout: Rollout): void;
  /** Called before the run of a target that restarts. */
  onRestart(rollout: Rollout, member: string): void;
  onEnded(rollout: Rollout): void;
}

/** A rollback has none of these options. */
const FORWARD_OFF = { retain: false, skipCurrent: false, autoRollback: false };

interface Leases {
  readonly lease: RolloutLease;
  readonly batchLease: BatchLease;
}

export class Rollout {
  readonly #parts: LeaderParts;
  readonly #state: RolloutState;
  readonly #leases: Leases;
  readonly #controller: RolloutController;
  readonly #sending: FileDistribution;
  /** Defined from the moment at which the leader itself may restart. */
  #saved: SavedRollout | undefined = undefined;
  /** The start, and later the end. */
  #sinceMs: number;
  #isStarted = false;
  #isStopped = false;
  #isDismissed = false;
  #fault = "";

  /** Asks the members, and starts nothing. @throws {Error} for an invalid request. */
  static plan(parts: LeaderParts, request: RolloutRequest): Promise<Rollout> {
    return Rollout.#plan(parts, settingsOf(request));
  }

  /** Like {@linkcode plan}. @throws {Error} also if the records have no single way back. */
  static async planRollback(parts: LeaderParts, request: RollbackRequest): Promise<Rollout> {
    const settings = settingsOf({ ...request, payload: null, ...FORWARD_OFF });
    return await Rollout.#plan(parts, await chooseWayBack(parts, settings, request.version));
  }

  /** Continues the roll-out that has restarted this agent. @param text what {@linkcode LeaderParts.save} has got. */
  static resume(parts: LeaderParts, text: string): void {
    const saved = readRollout(parts, text);
    if (saved === undefined) return void saveRollout(parts, undefined);
    const { settings, plan, leaseId } = saved;
    const fleet = new Fleet(parts, settings);
    const rollout = new Rollout(
      parts,
      settings,
      plan,
      fleet,
      leasesOf(parts, settings, fleet, leaseId || plan.id),
    );
    rollout.#saved = saved;
    rollout.#isStopped = saved.isStopped;
    rollout.#fault = saved.fault;
    rollout.#conduct(() => rollout.#controller.resume(saved, parts.awayMs(settings.name)));
  }

  static async #plan(parts: LeaderParts, settings: Settings): Promise<Rollout> {
    const fleet = new Fleet(parts, settings);
    const plan = await planRollout(parts, fleet, settings, newId(parts.random));
    const files = await chooseFiles(parts.files.search, settings, plan, fleet.facts);
    // The set is a part of the version, so it changes which hosts are current. That needs a new plan.
    if (files !== settings.files) return await Rollout.#plan(parts, { ...settings, files });
    const checked = checkFiles(settings, plan, fleet.facts);
    return new Rollout(parts, settings, checked, fleet, leasesOf(parts, settings, fleet, plan.id));
  }

  private constructor(
    parts: LeaderParts,
    settings: Settings,
    plan: RolloutPlan,
    fleet: Fleet,
    leases: Leases,
  ) {
    const isStopped = () => this.#isEnding;
    const targetParts: TrackerParts = {
      ...parts,
      fleet,
      settings,
      lease: leases.lease,
      isStopped,
      isDismissed: () => this.#isDismissed,
      prepare: (member, restarts) => this.#prepare(member, restarts),
      onChanged: (result) => {
        if (result !== undefined) state.add(result);
        this.#controller.wake();
      },
    };
    const state = new RolloutState(
      settings,
      plan,
      fleet,
      (member, role) => new TargetTracker(targetParts, member, role),
    );
    state.applyPlan(plan);
    this.#parts = parts;
    this.#state = state;
    this.#leases = leases;
    this.#sending = parts.files.send(plan.id, settings);
    this.#controller = new RolloutController(parts, {
      ...leases,
      sending: this.#sending,
      state,
      fleet,
      isStopped,
      stop: (why) => this.stop(why),
    });
    this.#sinceMs = parts.clock.nowMs();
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

  get leaseId(): number {
    return this.#leases.lease.id;
  }

  /** Its stamp if it is not stopped, and one of its hosts waits for an earlier run; otherwise undefined. */
  get waitingStamp(): number | undefined {
    const isWaiting = !this.#isStopped && this.#state.trackers.some(({ phase }) => phase === "waiting");
    return isWaiting ? this.#controller.event?.place.stamp : undefined;
  }

  /** True if it has the lease with this id. That of a batch is negative. */
  ownsLease(id: number): boolean {
    const { lease, batchLease } = this.#leases;
    return id === lease.id ? lease.isAcquired : id === -lease.id && batchLease.state.claims.length > 0;
  }

  /** Idempotent. */
  start(): void {
    this.#conduct(() => this.#controller.begin());
  }

  /** Starts no further host, and retains nothing. @param why for the client, if it has not asked for that itself. */
  stop(why = ""): void {
    if (this.#isStopped || this.isOver) return;
    this.#isStopped = true;
    this.#fault = why;
    this.#controller.wake();
    if (this.#saved !== undefined) void this.#save(this.#saved);
  }

  /** Like {@linkcode stop}, but no longer waits for hosts that restart, or keeps other roll-outs waiting for them. */
  dismiss(why: string): void {
    this.#isDismissed = true;
    this.stop(why);
  }

  onHostEnded(member: string): void {
    this.#state.trackers.find((target) => target.member === member)?.onEnded();
  }

  /** The client is gone. That stops the roll-out, unless the restart of this agent may be the cause. */
  abandon(): void {
    if (this.#saved === undefined) this.stop("Its command has ended");
  }

  /** @param known the number of results that the caller has. */
  progress(known: number): RolloutProgress {
    const sending = this.#sending.view;
    return { ...this.#state.progress(known, this.#controller.deadline.text), ...sending && { sending } };
  }

  /** See {@linkcode RolloutState.view}. */
  view(known?: number): RolloutView {
    const ageMs = Math.round(this.#parts.clock.nowMs() - this.#sinceMs);
    const hasLease = !this.isOver && this.#leases.lease.isAcquired;
    const sending = this.#sending.view;
    return {
      ...this.#state.view(known, this.#controller.deadline.text),
      ...sending && { sending },
      from: selfOf(this.#parts),
      ageMs,
      hasLease,
    };
  }

  /** True if no further host may start. A leader that reboots leaves the cluster first, which does not end its roll-out. */
  get #isEnding(): boolean {
    const { state } = this.#parts.roster;
    return this.#isStopped || state === "shutdown" || state !== "alive" && this.#saved === undefined;
  }

  /** Runs the conductor, at most once, and ends the roll-out afterwards. */
  #conduct(lead: () => Promise<void>): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#parts.onStarted(this);
    void lead().catch((error) => {
      this.#fault = errorText(error);
    }).then(() => this.#end());
  }

  /**
   * Collects the last results, gives the leases back, and publishes the end. With `-auto-rollback`, it passes the
   * leases to the rollback instead.
   */
  async #end(): Promise<void> {
    const { roster, retained, clock, onEnded } = this.#parts;
    const { lease, batchLease } = this.#leases;
    const { event, deadline, mustRollBack } = this.#controller;
    const state = this.#state;
    for (const target of state.trackers) target.abandon("the roll-out has ended before its result");
    await Promise.all(state.trackers.map(({ reported }) => reported));
    const rollsBack = mustRollBack && !this.#isDismissed && roster.state === "alive";
    if (!rollsBack) await Promise.all([lease.release(), batchLease.release()]);
    if (this.#saved !== undefined && roster.state !== "shutdown") await saveRollout(this.#parts, undefined);
    const rollback = rollsBack ? this.#createRollback() : undefined;
    const isRetained = event !== undefined && retained.table.valueOf(event.name)?.place === event.place;
    deadline.reset();
    this.#sending.end();
    state.end = {
      isRetained,
      retainFault: this.#fault,
      skipped: state.skipped,
      ...rollback && { rollbackId: rollback.plan.id },
    };
    this.#sinceMs = clock.nowMs();
    onEnded(this);
    rollback?.start();
  }

  /** The rollback of `-auto-rollback`. It takes over the leases, and makes its real plan when it starts. */
  #createRollback(): Rollout {
    const { settings: before, plan: { fallback, ...plan } } = this.#state;
    const settings = { ...before, files: "", ...fallback!, ...FORWARD_OFF, takesBack: [identityOf(before)] };
    const fleet = new Fleet(this.#parts, settings);
    const from = [{
      version: before.version,
      by: before.by,
      from: selfOf(this.#parts),
      ageMs: this.view().ageMs,
    }];
    const wayBack = { from, to: versionIn(settings), retains: false, running: [] };
    this.#leases.lease.passOn(fleet, settings.version);
    return new Rollout(
      this.#parts,
      settings,
      { ...plan, id: newId(this.#parts.random), wayBack },
      fleet,
      this.#leases,
    );
  }

  /** Announces the run of a host. Before its own restart, the leader saves the roll-out. @returns why it must not start. */
  async #prepare(member: string, restarts: boolean): Promise<string> {
    const { lease, batchLease } = this.#leases;
    const { settings } = this.#state;
    batchLease.onStarted();
    if (restarts && member === selfOf(this.#parts)) {
      const fault = await this.#save(this.#snapshot());
      if (fault !== "") return `it leads the roll-out, which would not survive its restart: ${fault}`;
      await Promise.all([lease.extend(settings.restartMs), batchLease.extend(settings.restartMs)]);
    }
    if (restarts) this.#parts.onRestart(this, member);
    return "";
  }

  /** What the next process needs to continue. The outputs are left out. */
  #snapshot(): SavedRollout {
    const { settings, plan, results, skipped } = this.#state;
    return {
      settings,
      plan,
      skipped,
      event: this.#controller.event!,
      results: results.map(({ explanation: _, ...result }) => ({ ...result, output: [] })),
      leaseId: this.leaseId,
      batchClaims: this.#leases.batchLease.state.claims,
      atMs: this.#parts.clock.wallMs(),
      isStopped: false,
      fault: "",
    };
  }

  #save(saved: SavedRollout): Promise<string> {
    this.#saved = { ...saved, isStopped: this.#isStopped, fault: this.#fault };
    return saveRollout(this.#parts, this.#saved);
  }
}

function leasesOf(parts: LeaderParts, settings: Settings, fleet: Fleet, id: number): Leases {
  const rollout = { ...settings, id, from: selfOf(parts) };
  return { lease: new RolloutLease(parts, fleet, rollout), batchLease: new BatchLease(parts, rollout) };
}

function selfOf({ roster }: LeaderParts): string {
  return roster.localMember().name;
}
