/**
 * Manages one host during a rollout: starts the deployment there, waits for the result, and then monitors the host's
 * health.
 */
import { formatGoDuration } from "../../base/go_duration.ts";
import { sleep } from "../../support/timing.ts";
import type { RolloutLease } from "../leases/rollout_lease.ts";
import type { OrderedEvent } from "../model/entry.ts";
import { lostServiceText, relapseOf } from "../model/failure.ts";
import { DEFAULT_LIMITS } from "../model/limits.ts";
import { isAtWork, isOpen, type TargetPhase } from "../model/phases.ts";
import type { HostResult, RunningHost, SkippedHost } from "../model/progress.ts";
import { type HostFacts, OBSERVE, START, type StartIntent } from "../peers/calls.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Target, TargetProgress } from "./evidence.ts";
import type { Fleet } from "./fleet.ts";
import { HostCalls } from "./host_calls.ts";
import { healthOf, HIDDEN_MS_MIN, isReplaced, observationResult } from "./next_step.ts";
import { Observer } from "./observer.ts";
import { failed, OK, RemoteRun, type RolloutStatus, type RunOutcome, unknown } from "./remote_run.ts";

/** How often the leader polls its own member list. The first polls come sooner, because gossip is mostly fast. */
const POLL_MS_MIN = 5;
const POLL_MS_MAX = 100;
/** A host starts only if its last answer is younger than this. */
const FRESH_MS = 1_000;

const STRANDED_TEXT =
  "it has no earlier version, and the other hosts have different versions. Specify the version to restore";

/** The roll-out, as the tracker of one of its targets uses it. */
export interface TrackedRollout extends RolloutStatus {
  readonly fleet: Fleet;
  readonly lease: RolloutLease;
  /** What the host records as the reason of its run. */
  intent(): StartIntent;
  /** Called when a run starts. @returns why it must not, or "". */
  prepare(member: string, restarts: boolean): Promise<string>;
  /** Called when the phase has changed, and later with the result. */
  onChanged(result?: HostResult | SkippedHost): void;
}

/** What the plan of a rollback says of a host. */
export type RollbackRole = Pick<
  TargetProgress,
  "isUnaffected" | "wasFailing" | "wasBrokenByRollback" | "wasRunning" | "isStranded" | "destination"
>;

export class TargetTracker {
  readonly member: string;
  readonly #cluster: Cluster;
  readonly #rollout: TrackedRollout;
  readonly #role: RollbackRole;
  #phase: TargetPhase = "pending";
  #waitingFor = "";
  #run: RemoteRun | undefined = undefined;
  #stamp: number | undefined = undefined;
  #proves: readonly string[] = [];
  /** The services that it has had checks for before its run. */
  #expected: readonly string[] = [];
  /** True if it was not failing when the plan was made. */
  readonly #wasWell: boolean;
  /** The stamp of the roll-out when `only_if` skipped the host, if that was well. */
  #skipStamp: number | undefined = undefined;
  #isLeftFailing = false;
  /** The host's last answer before its start, and when it arrived. */
  #ready: { readonly facts: HostFacts; readonly atMs: number } | undefined = undefined;
  #beganMs = 0;
  #durationMs = 0;
  #reported = Promise.resolve();

  constructor(cluster: Cluster, rollout: TrackedRollout, member: string, role: RollbackRole = {}) {
    this.#cluster = cluster;
    this.#rollout = { ...rollout, settings: { ...rollout.settings, ...role.destination } };
    this.member = member;
    this.#role = role;
    this.#wasWell = rollout.fleet.facts.get(member)?.isFailing === false;
  }

  get phase(): TargetPhase {
    return this.#phase;
  }

  /** The stamp of the roll-out when it started the host, or found the payload there. */
  get stamp(): number | undefined {
    return this.#stamp;
  }

  /** Resolves when the last result has been given to `onChanged`. */
  get reported(): Promise<void> {
    return this.#reported;
  }

  get evidence(): Target {
    const stamp = this.#stamp;
    const progress = { phase: this.#phase, proves: this.#proves, ...stamp !== undefined && { stamp } };
    const host = this.#rollout.fleet.host(this.member, this.#expected);
    // Until the leader has seen the host serve, its application may still be about to register its check.
    const [lost] = isAtWork(this.#phase) ? [] : host.lost;
    const failure = host.failure || (lost === undefined ? "" : lostServiceText(lost));
    return { ...host, failure, ...this.#role, ...progress, isLeftFailing: this.#isLeftFailing };
  }

  /** True while another leader could not see that the host is at work: before its drain, and during a restart. */
  get needsLease(): boolean {
    const restarts = this.#rollout.fleet.facts.get(this.member)?.restarts || this.#phase === "restarting";
    return this.#phase === "starting" || isAtWork(this.#phase) && restarts && !this.#rollout.isDismissed();
  }

  get progress(): RunningHost {
    const { output = [], explanation = [] } = this.#run ?? {};
    return {
      member: this.member,
      step: this.#phase,
      failure: this.#waitingFor,
      // The observation counts from its own start.
      durationMs: this.#elapsedMs - this.#durationMs,
      lastLine: output.at(-1) ?? "",
      ...this.#phase === "checking" && explanation.length > 0 && { explanation },
    };
  }

  /**
   * Starts the run if the host has just answered. Otherwise it only asks the host and renews its lease, and the host is
   * pending again, so that the rules decide once more with that answer.
   */
  async start(event: OrderedEvent): Promise<void> {
    const { clock } = this.#cluster;
    const { lease, onChanged } = this.#rollout;
    const ready = this.#ready;
    this.#ready = undefined;
    this.#phase = "starting";
    this.#beganMs = clock.nowMs();
    if (ready !== undefined && clock.nowMs() - ready.atMs < FRESH_MS) {
      return await this.#deploy(event, ready.facts);
    }
    const facts = await new HostCalls(this.#cluster, this.member).retryWhileAlive(
      () => lease.renewAt(this.member),
      () => HIDDEN_MS_MIN,
    );
    if (this.#phase !== "starting") return;
    if (facts === undefined && this.evidence.presence !== "left" && !this.#rollout.isStopped()) {
      this.#durationMs = this.#elapsedMs;
      return this.#end(failed("it did not answer, so its deployment was not started"));
    }
    this.#ready = facts && { facts, atMs: clock.nowMs() };
    this.#phase = "pending";
    onChanged();
  }

  /** Follows the leader's own run after its restart. @param agoMs the time since it began. */
  async resume(event: OrderedEvent, agoMs: number): Promise<void> {
    this.#phase = "restarting";
    this.#beganMs = this.#cluster.clock.nowMs() - agoMs;
    await this.#finish(await this.#open(event).follow(true));
  }

  /** Restores the result that the host had before the leader restarted. */
  restore(event: OrderedEvent, { status, durationMs }: HostResult): void {
    this.#open(event);
    this.#phase = status;
    this.#durationMs = durationMs;
  }

  /** Starts no run on the host. One that has the payload already, such as a canary, is watched like a finished one. */
  skip(event: OrderedEvent, reason: SkippedHost["reason"]): void {
    this.#phase = "skipped";
    if (reason === "current") this.#open(event);
  }

  onEnded(): void {
    this.#run?.onEnded();
  }

  /**
   * Takes the success of a finished host back if it fails now. The same holds for one that needed no run. A host that
   * has no version to go to fails at once.
   */
  watch(): void {
    if (this.#phase === "pending" && this.#role.isStranded) return this.#end(failed(STRANDED_TEXT));
    const stamp = this.#stamp ?? this.#skipStamp;
    if (stamp === undefined || this.#phase !== "ok" && this.#phase !== "skipped") return;
    const target = { ...this.evidence, stamp };
    const health = healthOf(target);
    if (health.is === "failing" && !isReplaced(target, this.#rollout.settings.version)) {
      this.#end(this.#relapse(health.why));
    }
  }

  /** Stops following a host that has no result yet. */
  abandon(why: string): void {
    if (!isOpen(this.#phase)) return;
    if (this.#run === undefined) this.#phase = "pending";
    else this.#end(unknown(why));
  }

  get #elapsedMs(): number {
    return Math.round(this.#cluster.clock.nowMs() - this.#beganMs);
  }

  #open(event: OrderedEvent): RemoteRun {
    this.#stamp = event.revision.stamp;
    this.#expected = this.evidence.checks;
    this.#run = new RemoteRun(
      this.#cluster,
      this.#rollout,
      this.member,
      event,
      (phase, waitingFor) => this.#show(phase, waitingFor),
    );
    return this.#run;
  }

  /** Starts the run on the host, and follows it to its result. */
  async #deploy(event: OrderedEvent, { restarts, process, ...facts }: HostFacts): Promise<void> {
    const { calls, roster } = this.#cluster;
    const { lease, prepare, intent, settings: { by, observeMs, restartMs, ...settings } } = this.#rollout;
    const checkMs = settings.checkMs || facts.checkMs || DEFAULT_LIMITS.checkMs;
    const start = {
      ...event,
      ...intent(),
      payload: settings.payload,
      ...settings.files && { files: settings.files },
      process,
      by,
      from: roster.localMember().name,
      checkMs,
      observeMs,
      restartMs,
    };
    const run = this.#open(event);
    if (restarts) lease.expectRestart(this.member, true);
    const fault = await prepare(this.member, restarts);
    const outcome = fault === ""
      ? await run.follow(restarts, () => calls.ask(this.member, START, start))
      : failed(fault);
    if (restarts) lease.expectRestart(this.member, false);
    await this.#finish(outcome);
  }

  /** Reports how the run has ended. After a success, a host with checks is observed first. */
  async #finish(ran: RunOutcome): Promise<void> {
    // An operator can have ended a drain since the host's last answer. That service counts again.
    const hasCopies = Boolean(this.#cluster.roster.member(this.member)?.copies?.length);
    if (ran.status === "ok" && hasCopies && this.evidence.checks.length === 0) {
      await this.#rollout.fleet.ask(this.member);
    }
    if (!isOpen(this.#phase)) return;
    const isObserved = ran.status === "ok" && this.evidence.checks.length > 0;
    if (isObserved) this.#show("returning", "");
    const outcome = isObserved ? await this.#observe() : ran;
    if (!isOpen(this.#phase)) return;
    if (this.#phase !== "observing") this.#durationMs = this.#elapsedMs;
    if (outcome.status === "ok") this.#proves = this.evidence.checks;
    this.#end(outcome);
  }

  /** Watches the host until there is a verdict. A success needs an answer of the host from after the observation. */
  async #observe(): Promise<RunOutcome> {
    const { clock } = this.#cluster;
    const { fleet, settings: { observeMs } } = this.#rollout;
    const observer = new Observer(clock);
    let pauseMs = POLL_MS_MIN;
    await fleet.ask(this.member);
    for (let isConfirmed = observeMs === 0; isOpen(this.#phase);) {
      const outcome = this.#judge(observer);
      if (outcome !== undefined && (outcome !== OK || isConfirmed)) return outcome;
      isConfirmed = outcome === OK || observeMs === 0;
      if (outcome === undefined) await sleep(clock, pauseMs = Math.min(POLL_MS_MAX, 2 * pauseMs));
      else {
        const [relapse] = await Promise.all([this.#run!.askRelapse(), fleet.ask(this.member)]);
        if (relapse !== undefined) return relapse;
      }
    }
    return OK;
  }

  /** Judges the host by the present evidence. @returns undefined while the verdict is open. */
  #judge(observer: Observer): RunOutcome | undefined {
    const { fleet, settings, isStopped } = this.#rollout;
    const target = this.evidence;
    const health = healthOf(target);
    // The subject changes if the agent restarts or the drain of a service ends, because earlier results do not cover
    // that.
    const subject = `${fleet.facts.get(this.member)?.process} ${target.checks.toSorted()}`;
    if (observer.sample(health.is === "well", subject)) this.#onVisible(observer);
    if (health.is === "hidden") this.#waitingFor = `${health.why}; -wait limits this`;
    if (isReplaced(target, settings.version)) {
      return unknown("a newer deployment has replaced its version", "replaced");
    }
    const verdict = observationResult(target, observer, settings);
    if (verdict?.status === "ok") return OK;
    if (verdict !== undefined) {
      return verdict.status === "failed" ? this.#relapse(verdict.why) : unknown(verdict.why);
    }
    // Without -observe, a stop still waits for the moment in which gossip brings the tags.
    const isCut = isStopped() && (settings.observeMs > 0 || observer.hiddenMs >= HIDDEN_MS_MIN);
    return isCut ? unknown("the rollout was stopped during this host's observation period") : undefined;
  }

  /** The host is seen serving, for the first time or again. */
  #onVisible({ seenMs, hiddenMs }: Observer): void {
    const { calls } = this.#cluster;
    const { settings: { name, observeMs }, onChanged } = this.#rollout;
    if (seenMs >= observeMs) return;
    // The host runs its checks often only for -observe after its run, and forgets that at a restart.
    if (hiddenMs >= FRESH_MS || this.#phase === "observing") {
      void calls.ask(this.member, OBSERVE, { name, forMs: observeMs - seenMs });
    }
    if (this.#phase !== "observing") this.#durationMs = this.#elapsedMs;
    this.#show(
      "observing",
      `its checks must keep passing for ${formatGoDuration(observeMs)}; -observe sets this`,
    );
    onChanged();
  }

  #relapse(why: string): RunOutcome {
    return { status: "failed", failure: relapseOf(why) };
  }

  #show(phase: TargetPhase, waitingFor: string): void {
    if (!isOpen(this.#phase)) return;
    this.#phase = phase;
    this.#waitingFor = waitingFor;
  }

  /** The rules see the new phase at once. The result follows when the host has recorded and explained a failure. */
  #end({ status, failure }: RunOutcome): void {
    const { member } = this;
    const { onChanged } = this.#rollout;
    this.#phase = status;
    if (status === "skipped") {
      if (this.#wasWell) this.#skipStamp = this.#stamp;
      this.#stamp = undefined;
      return onChanged({ member, reason: "unneeded" });
    }
    const report = () => {
      const { output = [], explanation = [] } = this.#run ?? {};
      const details = failure && {
        cause: failure.cause,
        ...status === "failed" && (this.#run?.hasNotBegun ?? true) && { hasNotBegun: true },
        ...this.#run?.isSignatureRejected && { isSignatureRejected: true },
        ...explanation.length > 0 && { explanation },
      };
      onChanged({
        member,
        status,
        durationMs: this.#durationMs,
        failure: failure?.text ?? "",
        output,
        ...details,
      });
    };
    if (status !== "failed" || this.#run === undefined) return report();
    onChanged();
    void this.#noteLeftFailing();
    this.#reported = this.#run.recordFailure(failure!).then(report);
  }

  /** The last answer can be from before the run, and a run that has failed can still leave its services working. */
  async #noteLeftFailing(): Promise<void> {
    const facts = await this.#rollout.fleet.ask(this.member);
    this.#isLeftFailing = facts !== undefined && this.evidence.failure !== "";
  }
}
