/** The steps of a roll-out or a catch-up on this host: drain, run the handlers, restart, and wait for the checks. */
import { formatGoDuration } from "../../base/go_duration.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { EventHandlers } from "../../handlers/event_handlers.ts";
import type { Tags } from "../../services/check_spec.ts";
import type { HostServices } from "../../services/host_services.ts";
import { ALL } from "../../services/targets.ts";
import type { RunLimits } from "../limits.ts";
import { eventOf } from "../retained/entry.ts";
import { type BootPlatform, hasBooted, readBoot } from "./boot.ts";
import { checkedBy, deploys, drainedBy } from "./own_handlers.ts";
import type { Restart } from "./record.ts";
import type { Records } from "./records.ts";
import type { Run } from "./run.ts";

/** The time from one run of the checks to the next. */
const CHECK_PAUSE_MS = 1_000;
/** The time for the trial of the next start. */
const TRIAL_MS = 60_000;

export interface StepParts {
  readonly platform: BootPlatform;
  readonly handlers: Pick<EventHandlers, "add">;
  readonly services: Pick<HostServices, "namesOf" | "deploymentTags" | "runAnew" | "observe">;
  readonly records: Pick<Records, "of" | "save">;
  /** Takes the services of the runs out of DNS. Resolves when that is sent. */
  publishHolds(): Promise<void>;
  /** Why the agent would not start again; "" if it would. */
  startFault(): Promise<string>;
}

export interface StepPlan extends RunLimits {
  /** Finds the handlers. @param tags those of the checks that count. */
  find(tags: Tags): readonly EventHandler[];
  /** True if the services are out of DNS already, so that no request runs. */
  readonly isUnused: boolean;
}

/** Each step returns why the run has failed, or "". */
export class RunSteps {
  readonly #parts: StepParts;
  readonly #run: Run;

  constructor(parts: StepParts, run: Run) {
    this.#parts = parts;
    this.#run = run;
  }

  async deploy(plan: StepPlan): Promise<string> {
    const run = this.#run;
    const tags = this.#parts.services.deploymentTags;
    const handlers = plan.find(tags);
    run.drains = drainedBy(handlers);
    run.checks = checkedBy(handlers);
    const refusal = await this.#refusal(handlers);
    // Without a record, the host would try to catch up again at once.
    if (refusal !== "" && run.occasion.way === "catch-up") run.begin(handlers);
    if (refusal !== "") return refusal;
    await this.#drain(handlers, plan.isUnused);
    const failure = await this.#handle(handlers, plan, tags) || await this.#awaitRestart(plan.restartMs);
    return await this.#check(failure, plan);
  }

  /** Continues a run in the process after the restart. @param waitedMs the time since its handlers have ended. */
  async resume(restart: Restart, waitedMs: number): Promise<string> {
    const run = this.#run;
    run.drains = restart.drains;
    run.checks = restart.checks;
    run.phase = "restarting";
    const isDone = restart.of === "agent" || hasBooted(restart.boot, await readBoot(this.#parts.platform));
    const failure = isDone
      ? ""
      : await this.#awaitRestart(Math.max(0, restart.restartMs - Math.max(0, waitedMs)));
    return await this.#check(failure, restart);
  }

  async #refusal(handlers: readonly EventHandler[]): Promise<string> {
    const { services, startFault } = this.#parts;
    const unknown = this.#run.checks.find((service) =>
      service !== ALL && services.namesOf([service]).length === 0
    );
    if (unknown !== undefined) return `the handler names the service '${unknown}', but no check has this tag`;
    if (handlers.every(({ restarts }) => restarts === undefined)) return "";
    const fault = await this.#run.resultOf(startFault(), TRIAL_MS);
    if (fault === undefined) {
      return this.#run.interruption || "the trial of its next start hangs. Check its disk and its resolver";
    }
    return fault && `its agent would not start again: ${fault}`;
  }

  async #drain(handlers: readonly EventHandler[], isUnused: boolean): Promise<void> {
    const run = this.#run;
    run.phase = "draining";
    const sent = this.#parts.publishHolds();
    if (isUnused || this.#parts.services.namesOf(run.drains).length === 0) return;
    await sent;
    await run.wait(Math.max(...handlers.map(({ drainMs = 0 }) => drainMs)));
  }

  /** @param planned the handlers before the drain. */
  async #handle(planned: readonly EventHandler[], plan: StepPlan, tags: Tags): Promise<string> {
    const run = this.#run;
    const { name, place } = run.occasion;
    const mayRestart = plan.find(tags).some(({ restarts }) => restarts !== undefined);
    const boot = mayRestart ? await readBoot(this.#parts.platform) : undefined;
    const handlers = plan.find(tags);
    const count = (all: readonly EventHandler[]) => all.filter((handler) => deploys(handler, name)).length;
    if (run.interruption !== "") return run.interruption;
    if (count(handlers) < Math.max(1, count(planned))) {
      return "a reload or a change of tags has removed the handler";
    }
    const { checkMs, observeMs, restartMs } = plan;
    const of = handlers.some(({ restarts }) => restarts === "host") ? "host" : "agent";
    run.restart = boot && { of, boot, drains: run.drains, checks: run.checks, checkMs, observeMs, restartMs };
    run.phase = "running";
    const event = eventOf({ ...run.occasion, place: place! });
    const runs = handlers.map((handler) => ({
      handler,
      event,
      watcher: run.watch(handler),
      tags,
      isDeployment: true,
    }));
    for (const each of runs) this.#parts.handlers.add(each);
    if (run.isQueued) run.phase = "waiting";
    return await run.handled();
  }

  /** If the restart comes, this process ends during the wait. */
  async #awaitRestart(leftMs: number): Promise<string> {
    const run = this.#run;
    if (run.restart === undefined) return "";
    if (run.phase !== "restarting") run.record("restarting");
    run.phase = "restarting";
    void this.#parts.records.save();
    await run.wait(leftMs);
    return run.interruption ||
      `the ${run.restart.of} has not restarted within ${formatGoDuration(run.restart.restartMs)}`;
  }

  async #check(failure: string, { checkMs, observeMs }: RunLimits): Promise<string> {
    const { services } = this.#parts;
    const run = this.#run;
    run.phase = "checking";
    if (failure !== "") {
      // The service may be down now. Its last result must not bring it back.
      await services.runAnew(run.drains);
      return failure;
    }
    run.record("checking");
    const fault = await this.#verify(checkMs);
    if (fault !== "") return fault;
    run.observedUntilMs = this.#parts.platform.clock.nowMs() + observeMs;
    services.observe(run.checks, observeMs);
    return "";
  }

  /** Each check must pass in new runs, as often in a row as its threshold says. */
  async #verify(limitMs: number): Promise<string> {
    const { clock } = this.#parts.platform;
    const run = this.#run;
    const endMs = clock.nowMs() + limitMs;
    let fault = "a check has no result";
    let passes = 0;
    do {
      const beganMs = clock.nowMs();
      const results = await run.resultOf(
        this.#parts.services.runAnew(run.checks),
        Math.max(CHECK_PAUSE_MS, endMs - beganMs),
      );
      if (run.interruption !== "") return run.interruption;
      if (results === undefined) break;
      if (results.length > 0 && this.#isReplaced()) {
        return "another deployment has begun before its checks passed";
      }
      const failed = results.find(({ failure }) => failure !== "");
      passes = failed === undefined ? passes + 1 : 0;
      if (results.every(({ threshold }) => passes >= threshold)) return "";
      if (failed !== undefined) fault = `the check '${failed.name}' fails: ${failed.failure}`;
      run.failure = failed === undefined ? "" : fault;
      await run.wait(Math.max(0, beganMs + CHECK_PAUSE_MS - clock.nowMs()));
    } while (passes > 0 || clock.nowMs() < endMs);
    return `after ${formatGoDuration(limitMs)}, ${fault}`;
  }

  /** The checks would then judge the other version. */
  #isReplaced(): boolean {
    const { id, occasion: { name, payload } } = this.#run;
    return this.#parts.records.of(name).runs.some((other) => other.id > id! && other.payload !== payload);
  }
}
