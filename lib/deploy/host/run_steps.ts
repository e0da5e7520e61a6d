/**
 * Performs the steps of a deployment on this host: prepare, drain the services, run the handlers, wait for any agent
 * restart or host reboot that a handler requested, and wait for the health checks. Used for rollouts, and for catching
 * up on a missed deployment.
 */
import { formatGoDuration } from "../../base/go_duration.ts";
import { CRASHES_MAX } from "../../app_contract/process_line.ts";
import { isNormalStart, startingText } from "../../app_contract/worker_start.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import { UNVERIFIED_TEXT } from "../../handlers/prepare_failure.ts";
import type { UserEvent } from "../../serf/events.ts";
import type { Tags } from "../../checks/check_spec.ts";
import type { CheckResult } from "../../checks/service_checks.ts";
import { ALL } from "../../checks/targets.ts";
import { eventOf } from "../../retained/entry.ts";
import { checkTimeoutText, type Failure, failureOf, FIXED_TEXTS, lostServiceText } from "../model/failure.ts";
import type { RunLimits } from "../model/limits.ts";
import { begunRuns, isSameVersion, type Restart } from "../records/record.ts";
import { hasBooted, readBoot } from "./boot.ts";
import { countedChecks } from "./counted_checks.ts";
import type { Explanations } from "./explanations.ts";
import { checkedBy, deploys, drainedBy } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import { lostServices, serviceFailure, targetsToProve, withoutCheck } from "./lost_services.ts";
import type { Run } from "./run.ts";
import { CHECK_PAUSE_MS, ServiceReturns } from "./service_returns.ts";

/** The initial delay and the interval for running a failing check's `explain` command. */
const EXPLAIN_MS = 5_000;
/** Timeout for testing whether the agent can restart, and for running a skipped host's health checks. */
const TRIAL_MS = 60_000;
const FOREIGN_CHECK_ADVICE =
  "It also failed before the run. If it belongs to another application, set the handler's 'services' key";
const CRASH_ADVICE = "To keep waiting, for example while a dependency starts, set -check-timeout";
/** The check's error is truncated to this length, to leave room for the advice in the failure message. */
const FAULT_LENGTH_MAX = 360;

export interface StepPlan extends RunLimits {
  /** Finds the handlers to run. @param tags the health check tags that count for deployments. */
  find(tags: Tags): readonly EventHandler[];
  /** True if the services are already out of DNS, so the drain need not wait for in-flight requests. */
  readonly isUnused: boolean;
}

/** Each step returns its failure, or undefined. */
export class RunSteps {
  readonly #host: Host;
  readonly #explanations: Explanations;
  readonly #publishHolds: () => Promise<void>;
  readonly #run: Run;
  readonly #returns: ServiceReturns;
  /** The commands of the handlers that were skipped by `only_if`. */
  readonly #unneeded = new Set<string>();
  /** The checks that were already failing before the rollout. Set only if a handler does not list its services. */
  #failedBefore: readonly string[] = [];

  /** @param publishHolds takes the open runs' services out of DNS, and resolves once the change is sent. */
  constructor(host: Host, explanations: Explanations, run: Run, publishHolds: () => Promise<void>) {
    this.#host = host;
    this.#explanations = explanations;
    this.#publishHolds = publishHolds;
    this.#run = run;
    this.#returns = new ServiceReturns(host, run, publishHolds);
  }

  /** Leaves the run in the `skipped` phase if no handler needs to run. */
  async deploy(plan: StepPlan): Promise<Failure | undefined> {
    const run = this.#run;
    const tags = this.#host.services.deploymentTags;
    const find = () => plan.find(tags).filter(({ script }) => !this.#unneeded.has(script));
    const refusal = await this.#testConditions(find(), tags) ?? await this.#refusal(find()) ??
      run.interruption;
    const handlers = find();
    if (refusal !== undefined) {
      if (!isCutShort(refusal)) this.#recordAttempt(handlers);
      return refusal;
    }
    if (this.#unneeded.size > 0 && this.#count(handlers) === 0) return await this.#skip(plan.find(tags));
    this.#noteFailingChecks();
    const unready = await this.#getReady(handlers, tags) ?? this.#findUnverified(find());
    if (unready !== undefined) return unready;
    await this.#drain(handlers, plan.isUnused);
    const unneeded = plan.find(tags).filter(({ script }) => this.#unneeded.has(script));
    const handled = await this.#handle(handlers, find, plan, tags);
    // Advance the skipped handlers' cursors last. Otherwise, a handler with no cursor would inherit one and not run.
    if (run.id !== undefined && unneeded.length > 0) run.markSkipped(unneeded);
    const failure = handled ?? await this.#awaitRestart(plan.restartMs);
    if (failure?.cause === "killed") this.#recordAttempt(handlers);
    return await this.#check(failure, plan.checkMs);
  }

  /** Resumes a run after the agent has restarted. @param waitedMs the time since the run's handlers exited. */
  async resume(restart: Restart, waitedMs: number): Promise<Failure | undefined> {
    const isDone = restart.of === "agent" || hasBooted(restart.boot, await readBoot(this.#host.platform));
    const leftMs = Math.max(0, restart.restartMs - Math.max(0, waitedMs));
    return await this.#check(isDone ? undefined : await this.#awaitRestart(leftMs), restart.checkMs);
  }

  get #event(): UserEvent {
    const { request } = this.#run;
    return eventOf({ ...request, revision: request.revision! });
  }

  /** Records a catch-up that ended before its handlers started. Otherwise, the host would retry it immediately. */
  #recordAttempt(handlers: readonly EventHandler[]): void {
    if (this.#run.request.trigger === "catch-up" && this.#run.id === undefined) {
      this.#run.recordNotBegun(handlers);
    }
  }

  /** Counts the handlers that make this event a deployment. */
  #count(handlers: readonly EventHandler[]): number {
    return handlers.filter((handler) => deploys(handler, this.#run.request.name)).length;
  }

  /** Runs each handler's `only_if` command, and remembers which handlers to skip. */
  async #testConditions(handlers: readonly EventHandler[], tags: Tags): Promise<Failure | undefined> {
    const run = this.#run;
    for (const handler of handlers.filter(({ onlyIf }) => onlyIf !== undefined)) {
      // An earlier run that is still going on could change the answer.
      while (run.interruption === undefined && this.#host.handlers.isBusy(handler, run.request.name)) {
        run.isConditionQueued = true;
        await run.wait(CHECK_PAUSE_MS);
      }
      run.isConditionQueued = false;
      if (run.interruption !== undefined) return run.interruption;
      const watcher = {
        signal: run.signal,
        env: () => run.env,
        onOutput: (chunk: Uint8Array) => run.output.write(chunk, handler.onlyIf!),
      };
      const { failure, isNeeded } = await this.#host.handlers.testCondition({
        handler,
        event: this.#event,
        tags,
      }, watcher);
      if (failure !== "") return run.interruption ?? failureOf(failure);
      if (!isNeeded) this.#unneeded.add(handler.script);
    }
    return undefined;
  }

  /**
   * Ends a run whose handlers were all skipped. A condition such as "not installed yet" also skips a version that is
   * installed but broken. A rollout therefore fails instead if the last run failed and the services are still failing.
   */
  async #skip(handlers: readonly EventHandler[]): Promise<Failure | undefined> {
    const { records, services } = this.#host;
    const run = this.#run;
    const { name, trigger } = run.request;
    if (trigger === "rollout" && begunRuns(records.of(name)).at(-1)?.state === "failed") {
      await run.resultOf(services.rerunChecks(checkedBy(handlers)), TRIAL_MS);
      if (run.interruption !== undefined) return run.interruption;
      const fault = serviceFailure(this.#host, name, handlers);
      if (fault !== "") return failureOf(`only_if skipped it, but its last run failed and ${fault}`);
    }
    run.markSkipped(handlers);
    run.enter("skipped");
    return undefined;
  }

  /** Remembers which checks are already failing, except before a rollback or catch-up, when failures are expected. */
  #noteFailingChecks(): void {
    const { request: { trigger, intent }, scope } = this.#run;
    if (trigger !== "rollout" || intent === "rollback" || !scope.checks.includes(ALL)) return;
    const failing = countedChecks(this.#host.services, [ALL]).filter(({ status }) => status === "failing");
    this.#failedBefore = failing.map(({ name }) => name);
  }

  /**
   * Sets the run's scope, and looks for problems that are detectable before the drain.
   * @returns the problem, if any.
   */
  async #refusal(handlers: readonly EventHandler[]): Promise<Failure | undefined> {
    const { services, startFault } = this.#host;
    const run = this.#run;
    const { name } = run.request;
    run.scope = { drains: drainedBy(handlers), checks: targetsToProve(this.#host, name, handlers) };
    const lost = lostServices(this.#host, name, handlers);
    const unknown = withoutCheck(services, run.scope.checks).find((service) => !lost.includes(service));
    if (unknown !== undefined) {
      return failureOf(`the handler names the service '${unknown}', but no check has this tag`);
    }
    if (handlers.every(({ restarts }) => restarts === undefined)) return undefined;
    const fault = await run.resultOf(startFault(), TRIAL_MS);
    if (fault === undefined) {
      return run.interruption ??
        failureOf("timed out testing whether its agent can restart. Check its disk and DNS resolver");
    }
    return fault === "" ? undefined : failureOf(`its agent failed the restart test: ${fault}`);
  }

  /** Fetches the files and runs the `prepare` commands. If either step fails, the host keeps its current version. */
  async #getReady(handlers: readonly EventHandler[], tags: Tags): Promise<Failure | undefined> {
    const run = this.#run;
    const unfetched = await this.#fetch(handlers);
    // A catch-up that could not get its files is not recorded, so it goes back to waiting for them.
    if (unfetched?.cause === "other" && !unfetched.isRefusal && run.request.trigger === "catch-up") {
      return unfetched;
    }
    const failure = unfetched ?? await this.#prepare(handlers, tags);
    if (failure !== undefined && !isCutShort(failure)) run.recordNotBegun(handlers);
    return failure;
  }

  /** Verifies the signatures and runs the `prepare` commands, one handler at a time. */
  async #prepare(handlers: readonly EventHandler[], tags: Tags): Promise<Failure | undefined> {
    const preparing = handlers.filter(({ prepare, signers }) =>
      prepare !== undefined || signers !== undefined
    );
    if (preparing.length > 0) this.#run.enter("preparing");
    for (const handler of preparing) {
      const failure = await this.#run.prepare({ handler, event: this.#event, tags });
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  /**
   * Stops the run early if a reload or a tag change has added `signers` since the files were prepared. A catch-up is
   * not recorded, so it starts again with the new handlers.
   */
  #findUnverified(handlers: readonly EventHandler[]): Failure | undefined {
    const run = this.#run;
    if (!handlers.some((handler) => run.prepared.isUnverified(handler))) return undefined;
    if (run.request.trigger === "rollout") run.recordNotBegun(handlers);
    return { ...failureOf(UNVERIFIED_TEXT), isRefusal: true };
  }

  /** Waits until each handler with `files` has an intact copy. */
  async #fetch(handlers: readonly EventHandler[]): Promise<Failure | undefined> {
    const run = this.#run;
    const count = handlers.filter(({ files }) => files).length;
    if (count === 0) return undefined;
    run.enter("fetching");
    const prepared = run.files.prepare(count);
    for (;;) {
      const failure = await run.resultOf(prepared, CHECK_PAUSE_MS);
      run.waitForCheck(
        failure === undefined && run.files.fault !== "" ? failureOf(run.files.fault) : undefined,
      );
      if (run.interruption !== undefined) return run.interruption;
      if (failure === "") return undefined;
      if (failure !== undefined) return { ...failureOf(failure), isRefusal: run.files.isRefused };
    }
  }

  /** Takes the services out of DNS, and waits for the longest `drain` of the handlers. */
  async #drain(handlers: readonly EventHandler[], isUnused: boolean): Promise<void> {
    const run = this.#run;
    // The handlers may have changed since the scope was set. Drain only for the ones that were verified and prepared.
    run.scope = { ...run.scope, drains: drainedBy(handlers) };
    run.enter("draining");
    const sent = this.#publishHolds();
    if (isUnused || this.#host.services.namesOf(run.scope.drains).length === 0) return;
    await sent;
    await run.wait(Math.max(...handlers.map(({ drainMs = 0 }) => drainMs)));
  }

  /**
   * Queues the handlers, and waits for them to finish.
   * @param planned the handlers selected before the drain. A reload may have changed them since.
   */
  async #handle(
    planned: readonly EventHandler[],
    find: () => readonly EventHandler[],
    { checkMs, observeMs, restartMs }: RunLimits,
    tags: Tags,
  ): Promise<Failure | undefined> {
    const run = this.#run;
    const mayRestart = find().some(({ restarts }) => restarts !== undefined);
    const boot = mayRestart ? await readBoot(this.#host.platform) : undefined;
    const handlers = find();
    if (run.interruption !== undefined) return run.interruption;
    if (this.#count(handlers) < Math.max(1, this.#count(planned))) {
      return failureOf("the handler was removed by a reload or a tag change");
    }
    if (handlers.some(({ prepare }) => prepare && !planned.some((each) => each.prepare === prepare))) {
      return failureOf("a reload changed the handler's 'prepare' command");
    }
    const unverified = this.#findUnverified(handlers);
    if (unverified !== undefined) return unverified;
    const of = handlers.some(({ restarts }) => restarts === "host") ? "host" : "agent";
    if (boot !== undefined) run.expectRestart({ of, boot, ...run.scope, checkMs, observeMs, restartMs });
    run.enter("waiting");
    const event = this.#event;
    const runs = handlers.map((handler) => ({
      handler,
      event,
      watcher: this.#returns.watch(handler, run.watch(handler)),
      tags,
      isDeployment: true,
    }));
    for (const each of runs) this.#host.handlers.add(each);
    return await run.handled();
  }

  /** Waits for the restart that a handler requested. If the restart happens, this process exits while waiting. */
  async #awaitRestart(leftMs: number): Promise<Failure | undefined> {
    const run = this.#run;
    if (run.restart === undefined) return undefined;
    if (run.phase !== "restarting") run.enter("restarting");
    void this.#host.records.save();
    await run.wait(leftMs);
    return run.interruption ??
      failureOf(`the ${run.restart.of} did not restart within ${formatGoDuration(run.restart.restartMs)}`);
  }

  /**
   * Waits for the health checks to pass. If an earlier step failed, runs them just once, so that ending the drain does
   * not put a broken service back into DNS.
   * @param failure the failure of an earlier step, if any.
   */
  async #check(failure: Failure | undefined, checkMs: number): Promise<Failure | undefined> {
    const run = this.#run;
    run.enter(failure === undefined ? "checking" : "rechecking");
    if (failure === undefined) return await this.#verify(checkMs);
    await this.#host.services.rerunChecks(run.scope.drains);
    return failure;
  }

  /** Reruns the health checks until each has passed `threshold` times in a row. */
  async #verify(limitMs: number): Promise<Failure | undefined> {
    const { clock, services } = this.#host;
    const run = this.#run;
    const startMs = clock.nowMs();
    const endMs = startMs + limitMs;
    let explainMs = clock.nowMs() + EXPLAIN_MS;
    let fault = "a check has no result";
    let failed: CheckResult | undefined;
    let passes = 0;
    do {
      const beganMs = clock.nowMs();
      const results = await run.resultOf(
        services.rerunChecks(run.scope.checks),
        Math.max(CHECK_PAUSE_MS, endMs - beganMs),
      );
      if (run.interruption !== undefined) return run.interruption;
      if (results === undefined) break;
      const [lost] = withoutCheck(services, run.scope.checks);
      if ((results.length > 0 || lost !== undefined) && this.#isReplaced()) {
        return failureOf("another deployment started before its checks passed", "replaced");
      }
      const failing = results.filter(({ failure }) => failure !== "");
      const broken = failing.find(({ failure }) => !isNormalStart(failure, beganMs - startMs));
      failed = broken ?? failing[0];
      this.#explanations.blame(run, failed?.name);
      passes = failed === undefined && lost === undefined ? passes + 1 : 0;
      if (passes > 0 && results.every(({ threshold }) => passes >= threshold)) return undefined;
      this.#returns.count(results);
      if (lost !== undefined) fault = lostServiceText(lost);
      if (failed !== undefined) fault = faultOf(failed);
      const crashLoop = this.#findCrashLoop();
      if (crashLoop !== undefined) return crashLoop;
      const progress = failed !== undefined && broken === undefined ? startingText(failed.name) : fault;
      run.waitForCheck(passes === 0 ? failureOf(progress) : undefined);
      if (clock.nowMs() >= explainMs) {
        explainMs = clock.nowMs() + EXPLAIN_MS;
        void this.#explanations.fetch(run);
      }
      await run.wait(Math.max(0, beganMs + CHECK_PAUSE_MS - clock.nowMs()));
    } while (passes > 0 || clock.nowMs() < endMs);
    if (failed !== undefined && this.#failedBefore.includes(failed.name)) {
      fault = `${fault.slice(0, FAULT_LENGTH_MAX)}. ${FOREIGN_CHECK_ADVICE}`;
    }
    return failureOf(checkTimeoutText(formatGoDuration(limitMs), fault), "checks");
  }

  /** Giving up early helps only with a new version or secret. Any other run has nothing better to go back to. */
  #findCrashLoop(): Failure | undefined {
    const { request, env, scope } = this.#run;
    if (!request.hasDefaultTimeout || env["SERF_TRIGGER"] !== "rollout" || env["SERF_REPEAT"]) {
      return undefined;
    }
    const loop = this.#host.services.checks?.crashLoopOf(scope.checks, this.#returns.restartedMs);
    if (loop === undefined) return undefined;
    this.#explanations.settle(this.#run, loop.lines);
    const fault = `${faultOf(loop).slice(0, FAULT_LENGTH_MAX)}. ${CRASH_ADVICE}`;
    return failureOf(checkTimeoutText(`${CRASHES_MAX} crashes in a row`, fault), "checks");
  }

  /** True if a later run installed a different version, so the health checks would be testing that version instead. */
  #isReplaced(): boolean {
    const runs = begunRuns(this.#host.records.of(this.#run.request.name));
    const own = runs.find(({ id }) => id === this.#run.id);
    return own !== undefined && runs.some((other) => other.id > own.id && !isSameVersion(other, own));
  }
}

function faultOf({ name, failure }: Pick<CheckResult, "name" | "failure">): string {
  return `${FIXED_TEXTS.check} '${name}' fails: ${failure}`;
}

/**
 * True if a newer deployment or an agent shutdown interrupted the run. Neither says anything about the run's version.
 */
function isCutShort({ cause }: Failure): boolean {
  return cause === "replaced" || cause === "ended";
}
