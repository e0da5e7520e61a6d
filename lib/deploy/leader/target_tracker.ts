/**
 * Manages one host during a rollout: starts the deployment there, waits for the result, and then monitors the host's
 * health.
 */
import { formatGoDuration } from "../../base/go_duration.ts";
import { sleep } from "../../support/timing.ts";
import type { RolloutLease } from "../leases/rollout_lease.ts";
import type { OrderedEvent } from "../../retained/entry.ts";
import { lostServiceText, relapseOf } from "../model/failure.ts";
import { DEFAULT_LIMITS } from "../model/limits.ts";
import { isAtWork, isOpen, type TargetPhase } from "../model/phases.ts";
import type { HostResult, RunningHost, SkippedHost } from "../model/progress.ts";
import { type HostFacts, OBSERVE, START, type StartIntent } from "../peers/calls.ts";
import type { Cluster } from "../peers/cluster.ts";
import type { Target, TargetProgress } from "../fleet/evidence.ts";
import type { Fleet } from "../fleet/fleet.ts";
import { hashesIn, isByName, type Send, shortHash } from "../model/sends.ts";
import { HostCalls } from "./host_calls.ts";
import { healthOf, HIDDEN_MS_MIN, isReplaced, observationResult } from "./next_step.ts";
import { Observer } from "./observer.ts";
import { failed, OK, RemoteRun, type RolloutStatus, type RunOutcome, unknown } from "./remote_run.ts";

/** As JSON. A longer request goes without the list of sends, which the host then has to ask for. */
const WITH_SENDS_LENGTH_MAX = 16_000;

/** How often the leader polls its own member list. The interval starts short, because gossip is usually fast. */
const POLL_MS_MIN = 5;
const POLL_MS_MAX = 100;
/** A host starts only if its latest reply is more recent than this. */
const FRESH_MS = 1_000;

/** The parts of a rollout that a target's tracker needs. */
export interface TrackedRollout extends RolloutStatus {
  readonly fleet: Fleet;
  readonly lease: RolloutLease;
  /** The reason for the run, which the host records. */
  intent(): StartIntent;
  /** See `LocalSecrets.sendsFor`. */
  sendsFor(member: string): Send[];
  /** Called just before a run starts. Returns why the run must not start, or "". */
  prepare(member: string, restarts: boolean): Promise<string>;
  /** Called when the phase changes, and again later with the result. */
  onChanged(result?: HostResult | SkippedHost): void;
}

/** A host's role in a rollback plan. */
export type RollbackRole = Pick<
  TargetProgress,
  "isUnaffected" | "wasFailing" | "wasBrokenByRollback" | "wasRunning" | "stranded" | "destination"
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
  /** The services that had health checks before the run. */
  #expected: readonly string[] = [];
  /** True if the host was not failing when the plan was made. */
  readonly #wasWell: boolean;
  /** The rollout's stamp when `only_if` skipped the host. Set only if the host was healthy at planning time. */
  #skipStamp: number | undefined = undefined;
  #isLeftFailing = false;
  /** The host's last reply before its run starts, and when that reply arrived. */
  #ready: { readonly facts: HostFacts; readonly atMs: number } | undefined = undefined;
  #beganMs = 0;
  #durationMs = 0;
  #reported = Promise.resolve();

  constructor(cluster: Cluster, rollout: TrackedRollout, member: string, role: RollbackRole = {}) {
    this.#cluster = cluster;
    this.#rollout = {
      ...rollout,
      get settings() {
        return { ...rollout.settings, ...role.destination };
      },
    };
    this.member = member;
    this.#role = role;
    this.#wasWell = rollout.fleet.facts.get(member)?.isFailing === false;
  }

  get phase(): TargetPhase {
    return this.#phase;
  }

  /** The rollout's stamp when it started the host, or found that the host already had the payload. */
  get stamp(): number | undefined {
    return this.#stamp;
  }

  /** Resolves once the latest result has been passed to `onChanged`. */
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

  /** True while other leaders cannot see that the host is deploying: before its drain, and during a restart. */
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
      // During the observation, report only the time since the observation began.
      durationMs: this.#elapsedMs - this.#durationMs,
      lastLine: output.at(-1) ?? "",
      ...this.#phase === "checking" && explanation.length > 0 && { explanation },
    };
  }

  /**
   * Starts the run if the host answered very recently. Otherwise, only refreshes the host's facts, renews the lease
   * there, and puts the host back in `pending`, so that the safety rules are applied again to the fresh reply.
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

  /**
   * Resumes tracking the leader's own run after its restart.
   * @param agoMs the time since the run began.
   */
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

  /** Skips the host. If it already has the payload, as a canary does, it is monitored like a finished host. */
  skip(event: OrderedEvent, reason: SkippedHost["reason"]): void {
    this.#phase = "skipped";
    if (reason === "current") this.#open(event);
  }

  onEnded(): void {
    this.#run?.onEnded();
  }

  /**
   * Marks a host as failed if it succeeded or needed no run, but is failing now. A host with no version to roll back to
   * fails immediately.
   */
  watch(): void {
    if (this.#phase === "pending" && this.#role.stranded) return this.#end(failed(this.#role.stranded));
    const stamp = this.#stamp ?? this.#skipStamp;
    if (stamp === undefined || this.#phase !== "ok" && this.#phase !== "skipped") return;
    const target = { ...this.evidence, stamp };
    const health = healthOf(target);
    if (health.is === "failing" && !isReplaced(target, this.#rollout.settings.version)) {
      this.#end(this.#relapse(health.why));
    }
  }

  /** Stops tracking a host that has no result yet. */
  abandon(): void {
    if (!isOpen(this.#phase)) return;
    if (this.#run === undefined) this.#phase = "pending";
    else this.#end(unknown("the rollout ended before this host reported a result"));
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

  /** Starts the run on the host, and tracks it until it has a result. */
  async #deploy(event: OrderedEvent, { restarts, process, ...facts }: HostFacts): Promise<void> {
    const { calls, self } = this.#cluster;
    const { lease, prepare, intent, settings: { by, observeMs, restartMs, ...settings } } = this.#rollout;
    const checkMs = settings.checkMs || facts.checkMs || DEFAULT_LIMITS.checkMs;
    const start = {
      ...event,
      ...intent(),
      payload: settings.payload,
      ...settings.files && { files: settings.files },
      ...settings.hasNoFiles && { hasNoFiles: true },
      secrets: {
        sends:
          settings.secrets?.sends.filter(({ to }) =>
            !isByName(to) || hashesIn(to).includes(shortHash(this.member))
          ) ?? [],
        uploaded: settings.secrets?.uploaded ?? [],
      },
      process,
      by,
      from: self,
      checkMs,
      ...!settings.checkMs && !facts.checkMs && { hasDefaultTimeout: true },
      observeMs,
      restartMs,
    };
    const withSends = { ...start, sends: this.#rollout.sendsFor(this.member) };
    const request = JSON.stringify(withSends).length <= WITH_SENDS_LENGTH_MAX ? withSends : start;
    const run = this.#open(event);
    if (restarts) lease.expectRestart(this.member, true);
    const fault = await prepare(this.member, restarts);
    const outcome = fault === ""
      ? await run.follow(restarts, () => calls.ask(this.member, START, request))
      : failed(fault);
    if (restarts) lease.expectRestart(this.member, false);
    if (!outcome.isFenced) return await this.#finish(outcome);
    if (!isOpen(this.#phase)) return;
    // The next attempt to start the host renews the lease, and so finds out why the host has refused.
    this.#phase = "pending";
    this.#run = this.#stamp = undefined;
    this.#rollout.onChanged();
  }

  /** Reports how the run ended. If it succeeded and the host has health checks, observes the host first. */
  async #finish(ran: RunOutcome): Promise<void> {
    // An operator may have ended a drain since the host's last reply, in which case that service counts again.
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

  /** Watches the host until there is a verdict. The host must confirm a success by replying after the observation. */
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

  /** Judges the host on the current evidence. Returns undefined if there is no verdict yet. */
  #judge(observer: Observer): RunOutcome | undefined {
    const { fleet, settings, isStopped } = this.#rollout;
    const target = this.evidence;
    const health = healthOf(target);
    // Start the observation over if the agent restarts or a service's drain ends, because the earlier samples don't
    // cover the new process or service.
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
    // With -observe=0, even a stopped rollout waits briefly for the host's tags to reappear in gossip.
    const isCut = isStopped() && (settings.observeMs > 0 || observer.hiddenMs >= HIDDEN_MS_MIN);
    return isCut ? unknown("the rollout was stopped during this host's observation period") : undefined;
  }

  /** Called when the host is first seen serving, and again after each interruption. */
  #onVisible({ seenMs, hiddenMs }: Observer): void {
    const { calls } = this.#cluster;
    const { settings: { name, observeMs }, onChanged } = this.#rollout;
    if (seenMs >= observeMs) return;
    // The host runs its checks frequently only for the -observe period after its run, and a restart cancels that.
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

  /**
   * Updates the phase immediately, so that the safety rules see it. A failure is reported later, once the host has
   * recorded and explained it.
   */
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

  /**
   * Asks whether the host is actually failing. Its last reply may predate the run, and a failed run can leave the
   * services working.
   */
  async #noteLeftFailing(): Promise<void> {
    const facts = await this.#rollout.fleet.ask(this.member);
    this.#isLeftFailing = facts !== undefined && this.evidence.failure !== "";
  }
}
