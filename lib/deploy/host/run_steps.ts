/**
 * Performs the steps of a deployment on this host: prepare, drain the services, run the handlers, wait for any agent
 * restart or host reboot that a handler requested, and wait for the health checks. Used for rollouts, and for catching
 * up on a missed deployment.
 */
import { formatGoDuration } from "../../base/go_duration.ts";
import { isNormalStart, startingText } from "../../base/worker_start.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import { UNVERIFIED_TEXT } from "../../handlers/prepare_failure.ts";
import type { UserEvent } from "../../serf/events.ts";
import type { Tags } from "../../checks/check_spec.ts";
import type { CheckResult } from "../../checks/service_checks.ts";
import { ALL } from "../../checks/targets.ts";
import { eventOf } from "../model/entry.ts";
import {
  checkTimeoutText,
  type Failure,
  failureOf,
  LEGACY_TEXTS,
  lostServiceText,
} from "../model/failure.ts";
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

/** The command `explain` of a failing check runs after this time, and then again at this interval. */
const EXPLAIN_MS = 5_000;
/** The time limit for the test of whether the agent would start again, and for the checks of a skipped host. */
const TRIAL_MS = 60_000;
const FOREIGN_CHECK_ADVICE =
  "It also failed before the run. If it belongs to another application, set the handler's 'services' key";
/** The check's error is truncated to this length, to leave room for the advice in the failure message. */
const FAULT_LENGTH_MAX = 360;

export interface StepPlan extends RunLimits {
  /** Finds the handlers. @param tags the tags of the checks that count. */
  find(tags: Tags): readonly EventHandler[];
  /** True if the services are already out of DNS, so that the drain need not wait for their last requests. */
  readonly isUnused: boolean;
}

/** Each step returns its failure, or undefined. */
export class RunSteps {
  readonly #host: Host;
  readonly #explanations: Explanations;
  readonly #publishHolds: () => Promise<void>;
  readonly #run: Run;
  readonly #returns: ServiceReturns;
  /** The handlers whose `only_if` has said that they need not run, by their commands. */
  readonly #unneeded = new Set<string>();
  /** The checks that failed before a roll-out whose handlers do not name their services. */
  #failedBefore: readonly string[] = [];

  /** @param publishHolds takes the services of the open runs out of DNS, and resolves when that is sent. */
  constructor(host: Host, explanations: Explanations, run: Run, publishHolds: () => Promise<void>) {
    this.#host = host;
    this.#explanations = explanations;
    this.#publishHolds = publishHolds;
    this.#run = run;
    this.#returns = new ServiceReturns(host, run, publishHolds);
  }

  /** If no handler needs to run, the run is in the phase `skipped` afterwards. */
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
    // Their cursors advance last, because a handler without a cursor would inherit them, and would not run.
    if (run.id !== undefined && unneeded.length > 0) run.markSkipped(unneeded);
    const failure = handled ?? await this.#awaitRestart(plan.restartMs);
    if (failure?.cause === "killed") this.#recordAttempt(handlers);
    return await this.#check(failure, plan.checkMs);
  }

  /** Continues a run in the process after the restart. @param waitedMs the time since its handlers have ended. */
  async resume(restart: Restart, waitedMs: number): Promise<Failure | undefined> {
    const isDone = restart.of === "agent" || hasBooted(restart.boot, await readBoot(this.#host.platform));
    const leftMs = Math.max(0, restart.restartMs - Math.max(0, waitedMs));
    return await this.#check(isDone ? undefined : await this.#awaitRestart(leftMs), restart.checkMs);
  }

  get #event(): UserEvent {
    const { request } = this.#run;
    return eventOf({ ...request, revision: request.revision! });
  }

  /**
   * Records a catch-up that has ended before its handlers started. Without a record, the host would try it again at
   * once.
   */
  #recordAttempt(handlers: readonly EventHandler[]): void {
    if (this.#run.request.trigger === "catch-up" && this.#run.id === undefined) {
      this.#run.recordNotBegun(handlers);
    }
  }

  /** How many of these handlers make a deployment. */
  #count(handlers: readonly EventHandler[]): number {
    return handlers.filter((handler) => deploys(handler, this.#run.request.name)).length;
  }

  /** Runs the `only_if` of each handler, and notes the handlers that need not run. */
  async #testConditions(handlers: readonly EventHandler[], tags: Tags): Promise<Failure | undefined> {
    const run = this.#run;
    for (const handler of handlers.filter(({ onlyIf }) => onlyIf !== undefined)) {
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
   * Ends a run that no handler needs. A condition such as "not installed yet" also declines a version that is installed
   * and broken, so a roll-out fails instead if the last run has failed, and the services still do.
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

  /** Before a rollback or a catch-up, failing checks are normal. */
  #noteFailingChecks(): void {
    const { request: { trigger, intent }, scope } = this.#run;
    if (trigger !== "rollout" || intent === "rollback" || !scope.checks.includes(ALL)) return;
    const failing = countedChecks(this.#host.services, [ALL]).filter(({ status }) => status === "failing");
    this.#failedBefore = failing.map(({ name }) => name);
  }

  /** Sets the scope of the run, and tests what can be known before the drain. @returns why the host must not begin. */
  async #refusal(handlers: readonly EventHandler[]): Promise<Failure | undefined> {
    const { services, startFault } = this.#host;
    const run = this.#run;
    const { name } = run.request;
    run.setScope({ drains: drainedBy(handlers), checks: targetsToProve(this.#host, name, handlers) });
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
    return fault === "" ? undefined : failureOf(`its agent would fail to restart: ${fault}`);
  }

  /** Fetches the files, and runs the commands `prepare`. After a failure, the host has not begun the version. */
  async #getReady(handlers: readonly EventHandler[], tags: Tags): Promise<Failure | undefined> {
    const run = this.#run;
    const unfetched = await this.#fetch(handlers);
    // A catch-up that lacks its files has no record, and waits for them again.
    if (unfetched?.cause === "other" && run.request.trigger === "catch-up") return unfetched;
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
      if (failure !== undefined) return failure === "" ? undefined : failureOf(failure);
    }
  }

  /** Takes the services out of DNS, and waits for the longest `drain` of the handlers. */
  async #drain(handlers: readonly EventHandler[], isUnused: boolean): Promise<void> {
    const run = this.#run;
    // The handlers may have changed since the scope was set. Drain only for the ones that were verified and prepared.
    run.setScope({ ...run.scope, drains: drainedBy(handlers) });
    run.enter("draining");
    const sent = this.#publishHolds();
    if (isUnused || this.#host.services.namesOf(run.scope.drains).length === 0) return;
    await sent;
    await run.wait(Math.max(...handlers.map(({ drainMs = 0 }) => drainMs)));
  }

  /**
   * Queues the handlers, and waits for their end.
   * @param planned the handlers before the drain. A reload can have changed them since.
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

  /** Waits for the restart that a handler has asked for. If it comes, this process ends during the wait. */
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
   * Waits for the checks. After a failure, it runs them only once, so that the end of the drain brings no broken
   * service into DNS.
   * @param failure the failure of an earlier step, if any.
   */
  async #check(failure: Failure | undefined, checkMs: number): Promise<Failure | undefined> {
    const run = this.#run;
    run.enter(failure === undefined ? "checking" : "rechecking");
    if (failure === undefined) return await this.#verify(checkMs);
    await this.#host.services.rerunChecks(run.scope.drains);
    return failure;
  }

  /** Waits until each check has passed in new runs, as often in a row as its threshold says. */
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
      passes = failed === undefined && lost === undefined ? passes + 1 : 0;
      if (passes > 0 && results.every(({ threshold }) => passes >= threshold)) return undefined;
      this.#returns.count(results);
      if (lost !== undefined) fault = lostServiceText(lost);
      if (failed !== undefined) fault = `${LEGACY_TEXTS.check} '${failed.name}' fails: ${failed.failure}`;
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

  /** True if a later run has installed another version, which the checks would judge instead. */
  #isReplaced(): boolean {
    const runs = begunRuns(this.#host.records.of(this.#run.request.name));
    const own = runs.find(({ id }) => id === this.#run.id);
    return own !== undefined && runs.some((other) => other.id > own.id && !isSameVersion(other, own));
  }
}

/** True if a newer deployment or the end of the agent has ended the run, which says nothing about its version. */
function isCutShort({ cause }: Failure): boolean {
  return cause === "replaced" || cause === "ended";
}
