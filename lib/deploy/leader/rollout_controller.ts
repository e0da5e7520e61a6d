/** Does what next_step.ts says, from the wait for the lease to the retention. */
import { formatGoDuration } from "../../base/go_duration.ts";
import type { Random } from "../../base/ports.ts";
import { sleep, waitAtMost } from "../../support/timing.ts";
import type { BatchLease } from "../leases/batch_lease.ts";
import { type EventOrder, isAlone } from "../peers/cluster.ts";
import { receiversOf } from "./file_plan.ts";
import type { FileDistribution } from "../files/file_distribution.ts";
import type { OrderedEvent } from "../model/entry.ts";
import type { RetainedValues } from "../retained/retained_values.ts";
import type { RolloutState } from "./rollout_state.ts";
import type { Fleet } from "./fleet.ts";
import type { RolloutLease, RolloutLeaseParts } from "../leases/rollout_lease.ts";
import { canStart, nextStep, type Step } from "./next_step.ts";
import { WaitDeadline } from "./wait_deadline.ts";
import { planRollout } from "./planner.ts";
import { isRollback } from "../model/request.ts";
import { prepareRetention } from "./retention.ts";
import type { SavedRollout } from "./saved_rollout.ts";

/** How often the leader looks at the fleet, if no host has news. */
const LOOK_MS = 250;
/** If the transfer of its files has taken longer than this, a roll-out makes its plan anew. */
const PLAN_MS = 5_000;
/** After its own restart, the leader waits this long for the cluster. */
const REJOIN_MS = 60_000;

export interface ControllerParts extends RolloutLeaseParts {
  readonly random: Random;
  readonly order: Pick<EventOrder, "take" | "time">;
  readonly retained: Pick<RetainedValues, "keep" | "table">;
}

/** The parts of one roll-out. */
export interface RolloutContext {
  readonly state: RolloutState;
  readonly fleet: Fleet;
  readonly lease: RolloutLease;
  readonly batchLease: BatchLease;
  readonly sending: FileDistribution;
  isStopped(): boolean;
  /** Starts no further host. */
  stop(why: string): void;
}

export class RolloutController {
  readonly deadline: WaitDeadline;
  readonly #parts: ControllerParts;
  readonly #context: RolloutContext;
  #event: OrderedEvent | undefined = undefined;
  #news = Promise.withResolvers<void>();
  /** When it first had its lease. */
  #firstTurnMs: number | undefined = undefined;
  #isFailure = false;

  constructor(parts: ControllerParts, context: RolloutContext) {
    this.#parts = parts;
    this.#context = context;
    this.deadline = new WaitDeadline(parts.clock, context.state.settings.waitMs);
  }

  /** The roll-out in the order of its name; undefined until it has its lease. */
  get event(): OrderedEvent | undefined {
    return this.#event;
  }

  /** True if failures have ended the roll-out, and it has kept its lease for `-auto-rollback`. */
  get mustRollBack(): boolean {
    return this.#isFailure && this.#context.state.plan.fallback !== undefined;
  }

  /** Makes the next decision at once. */
  wake(): void {
    this.#news.resolve();
  }

  /**
   * Sends the files, waits for the lease, and leads the roll-out to its end.
   * @throws {Error} that tells the user why the roll-out has ended.
   */
  async begin(): Promise<void> {
    const { clock } = this.#parts;
    const { state, fleet, sending, isStopped } = this.#context;
    const beganMs = clock.nowMs();
    // The files travel before the lease, so that other roll-outs do not wait for them.
    await sending.deliver(receiversOf(state.plan, fleet.facts), isStopped);
    // A rollback has stopped other roll-outs, whose last hosts can have started since its plan.
    const isOutdated = isRollback(state.settings) || clock.nowMs() - beganMs > PLAN_MS;
    if (await this.#takeTurn(isOutdated)) await this.#lead();
  }

  /** Continues after the leader's own restart. @param awayMs how long that has taken. */
  async resume({ event, results, skipped, batchClaims, atMs }: SavedRollout, awayMs: number): Promise<void> {
    const { clock, roster } = this.#parts;
    const { state, fleet, lease, batchLease, isStopped, stop } = this.#context;
    const trackers = new Map(state.trackers.map((target) => [target.member, target]));
    this.#event = event;
    lease.assume(state.plan.targets);
    batchLease.reclaim(batchClaims);
    state.skip(event, skipped);
    for (const result of results) state.add(result);
    for (const result of results) trackers.get(result.member)?.restore(event, result);
    const endMs = clock.nowMs() +
      (trackers.size + state.plan.outside.length > 1 || batchClaims.length > 0 ? REJOIN_MS : 0);
    this.deadline.text = "Waiting for this agent to join its cluster again";
    while (isAlone(roster) && clock.nowMs() < endMs && !isStopped()) await sleep(clock, LOOK_MS);
    await lease.confirm();
    if (fleet.facts.values().some(({ lastStamp = 0 }) => lastStamp > event.place.stamp)) {
      stop("Another deployment has begun while the leader was away");
    } else if (awayMs > state.settings.restartMs) {
      stop(`The leader has not returned within ${formatGoDuration(state.settings.restartMs)}`);
    } else if (lease.loss === "") lease.keep(event.place.stamp);
    void trackers.get(roster.localMember().name)?.resume(event, Math.max(0, clock.wallMs() - atMs));
    await this.#lead();
  }

  /**
   * Waits for the lease of all targets. Only then the roll-out takes its place, so that it comes after those that it has
   * waited for. @param isOutdated true if the plan must be made anew. @returns false if it was stopped before.
   */
  async #takeTurn(isOutdated: boolean): Promise<boolean> {
    const { order, retained } = this.#parts;
    const { state, fleet, lease, isStopped } = this.#context;
    while (!isStopped()) {
      const { targets } = state.plan;
      const hasWaited = await this.#acquire();
      if (isStopped()) break;
      if (hasWaited || isOutdated) await this.#planAgain();
      isOutdated = false;
      const leased = new Set(targets);
      if (hasWaited || !state.plan.targets.every((member) => leased.has(member))) continue;
      const { name, payload } = state.settings;
      const stamps = Array.from(fleet.facts.values(), ({ lastStamp }) => lastStamp);
      const place = order.take(name, [...stamps, retained.table.get(name)?.place.stamp]);
      this.#event = { name, payload, lTime: `${order.time}`, place };
      this.#firstTurnMs ??= this.#parts.clock.nowMs();
      lease.keep(place.stamp);
      this.deadline.reset();
      return true;
    }
    return false;
  }

  /** Gets the lease, or else waits until the roll-out in its way has ended. @returns true in the second case. */
  async #acquire(): Promise<boolean> {
    const { state, lease, isStopped } = this.#context;
    let obstacle = await lease.acquire(state.plan.targets, canStart(state.look()));
    if (obstacle === undefined) return false;
    while (obstacle !== undefined && !isStopped()) {
      const fault = this.deadline.forTurn(obstacle.holder);
      if (fault !== "") throw new Error(fault);
      await this.#pause();
      obstacle = await lease.retry(obstacle, canStart(state.look()));
    }
    return true;
  }

  async #planAgain(): Promise<void> {
    const { state, fleet } = this.#context;
    const leadingMs = this.#firstTurnMs === undefined ? 0 : this.#parts.clock.nowMs() - this.#firstTurnMs;
    state.applyPlan(await planRollout(this.#parts, fleet, state.settings, state.plan.id, leadingMs));
    if (state.plan.targets.length === 0) {
      throw new Error("No target is left after the wait. Check the members");
    }
  }

  /** The main loop: it decides on a step and takes it, until the roll-out is over. */
  async #lead(): Promise<void> {
    for (;;) {
      await this.#context.lease.confirmAfterPause();
      this.#news = Promise.withResolvers();
      const step = this.#decide();
      if (step.action !== "claim" && (step.action !== "wait" || step.shortage === undefined)) {
        this.deadline.reset();
      }
      if (await this.#take(step) === "over") return;
    }
  }

  /** Asks the rules for the next step. After the loss of the lease, it stops the roll-out first. */
  #decide(): Step {
    const { state, lease, batchLease, isStopped, stop } = this.#context;
    // Without the lease, another roll-out may be at work on the finished hosts.
    if (lease.isAcquired && lease.loss === "") { for (const target of state.trackers) target.watch(); }
    batchLease.keep();
    const step = nextStep({
      ...state.look(),
      isStopped: isStopped(),
      isWanted: lease.isWanted,
      batchLease: batchLease.state,
    });
    if (lease.loss === "" || isStopped() || step.action === "resign" || step.action === "end") return step;
    stop(`It has lost its turn, because ${lease.loss}`);
    return this.#decide();
  }

  async #take(step: Step): Promise<"over" | void> {
    const { state, lease, batchLease, stop } = this.#context;
    switch (step.action) {
      case "skip":
        return state.skip(this.#event!, step.hosts);
      case "start": {
        const hosts = new Set(step.hosts);
        // The members hear of the version before any host can fail with it, so that a rollback takes back no other one.
        if (!isRollback(state.settings)) lease.onBegun();
        this.deadline.onStarted();
        for (const target of state.trackers) if (hosts.has(target.member)) void target.start(this.#event!);
        return await this.#idle();
      }
      case "wait":
        this.#giveUpIf(step.shortage && this.deadline.forSpare(step.shortage));
        return await this.#idle();
      case "claim": {
        const holder = await batchLease.take(step.claims, step.canStart);
        if (batchLease.state.claims.length > 0) return;
        this.#giveUpIf(holder && this.deadline.forTurn(holder));
        return await this.#pause();
      }
      case "pass":
        return await batchLease.release();
      case "yield":
        await Promise.all([batchLease.release(), lease.release()]);
        await this.#pause();
        return await this.#takeTurn(true) ? undefined : "over";
      case "resign":
        return stop(
          `It has lost its turn, because a newer deployment has replaced its version on ${step.host}`,
        );
      case "end":
        return await this.#end(step);
      case "retain":
        return await this.#retain();
    }
  }

  /**
   * Stops the roll-out because a wait has taken too long. If hosts have failed, they count as the cause, so that
   * `-auto-rollback` applies.
   * @param fault "" or undefined to go on.
   */
  #giveUpIf(fault: string | undefined): void {
    if (!fault) return;
    this.#isFailure = this.#context.state.outcome.hasFailure;
    this.#context.stop(fault);
  }

  /** Waits for the hosts that have started. The leases end earlier, so that a repair need not wait for a handler that hangs. */
  async #end({ isFailure, isBusy }: Extract<Step, { action: "end" }>): Promise<"over" | void> {
    const { state, lease, batchLease } = this.#context;
    this.#isFailure ||= isFailure && lease.loss === "";
    const needsLease = state.trackers.some((target) => target.needsLease);
    if (!isBusy || this.mustRollBack && !needsLease) return "over";
    if (!needsLease) await Promise.all([batchLease.release(), lease.release()]);
    await this.#idle();
  }

  /** Retains the payload if the last answers of all targets still allow it. */
  async #retain(): Promise<"over" | void> {
    const { state, lease } = this.#context;
    // A rollback also includes the hosts that have caught up with the bad version meanwhile.
    if (isRollback(state.settings)) {
      await this.#planAgain();
      if (!state.plan.wayBack!.retains) {
        throw new Error(state.plan.warnings.at(-1) ?? "The retained value has changed meanwhile");
      }
      if (await lease.acquire(state.plan.targets, true) !== undefined) {
        return await this.#takeTurn(true) ? undefined : "over";
      }
    }
    await lease.confirm();
    let step = this.#decide();
    if (step.action === "skip") {
      state.skip(this.#event!, step.hosts);
      step = this.#decide();
    }
    if (step.action !== "retain") return;
    await prepareRetention(this.#parts, state, this.#event!);
    await lease.confirmAfterPause();
    if (this.#decide().action !== "retain") return;
    await this.#parts.retained.keep(this.#event!);
    return "over";
  }

  /** Waits for news of a host, or for the next look. */
  #idle(): Promise<void> {
    return waitAtMost(this.#parts.clock, this.#news.promise, LOOK_MS);
  }

  /** The pause is random, because two leaders that have refused each other must not try again in step. */
  #pause(): Promise<void> {
    return sleep(this.#parts.clock, LOOK_MS + this.#parts.random.below(2 * LOOK_MS));
  }
}
