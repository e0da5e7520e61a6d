/**
 * Keeps watching this host's health checks after a deployment finishes. Updates the deployment's result if a check
 * later fails or recovers.
 */
import { formatGoDuration } from "../../base/go_duration.ts";
import { versionIn } from "../../retained/entry.ts";
import { checkTimeoutText, type Failure, failureOf, relapseOf } from "../model/failure.ts";
import type { RunLimits } from "../model/limits.ts";
import { identityOf, isCompatible } from "../model/version_identity.ts";
import { begunRuns, type NameRecord, type RecordedRun } from "../records/record.ts";
import { countedChecks, countedServices, drainedChecks } from "./counted_checks.ts";
import type { Explanations } from "./explanations.ts";
import { checkedBy, drainedBy } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import type { HostState } from "./host_state.ts";
import { withoutCheck } from "./lost_services.ts";
import type { Run } from "./run.ts";
import { CHECK_PAUSE_MS } from "./service_returns.ts";

/** The state of a successful run's health checks. Times are monotonic. */
interface Watch {
  /** The run's ID in the record. */
  readonly id: number;
  /** Undefined after a restart of the agent. */
  readonly run: Run | undefined;
  readonly targets: readonly string[];
  readonly limits: RunLimits;
  readonly endedMs: number;
  /**
   * The checks that have not passed since the run, because a run doesn't wait for a service that an operator has
   * drained. Each maps to the end of that drain, or to Infinity while the drain lasts.
   */
  readonly starting: Map<string, number>;
  /** When each check that was starting first passed. Its observation period begins then. */
  readonly passedMs: Map<string, number>;
}

export class PostRunMonitor {
  readonly #host: Host;
  readonly #state: HostState;
  readonly #explanations: Explanations;
  /** By event name. */
  readonly #watches = new Map<string, Watch>();

  constructor(host: Host, state: HostState, explanations: Explanations) {
    this.#host = host;
    this.#state = state;
    this.#explanations = explanations;
    for (const record of host.records.all) {
      const { id, state, unverified } = begunRuns(record).at(-1) ?? {};
      if (state !== "ok" || unverified === undefined) continue;
      const { checks, targets, ...limits } = unverified;
      this.#watch(record.name, { id: id!, run: undefined, targets, limits, endedMs: -Infinity }, checks);
    }
  }

  /** Starts watching a successful run. Its health checks run more often, so that a change is detected in time. */
  observe(run: Run, { checkMs, observeMs, restartMs }: RunLimits): void {
    const { clock, services } = this.#host;
    const { id, request: { name, trigger }, scope: { checks: targets } } = run;
    // Only a rollout has an observation period.
    const limits = { checkMs, observeMs: trigger === "rollout" ? observeMs : 0, restartMs };
    const checks = services.checks?.notPassing(targets) ?? [];
    services.observe(targets, observeMs + (checks.length > 0 ? checkMs : 0));
    if (id === undefined) return;
    this.#watch(name, { id, run, targets, limits, endedMs: clock.nowMs() }, checks);
    if (checks.length > 0) run.markUnverified({ checks, targets, ...limits });
  }

  /**
   * Marks a run under observation as failed if its health checks are failing. This keeps `-skip-current` from skipping
   * a host whose version crashed, and keeps rollbacks from returning to that version.
   * @returns how soon to call this again, even if no check changes.
   */
  noteRelapses(): number {
    const { services } = this.#host;
    const busy = services.namesOf(this.#state.runs.nonEventRuns.flatMap(({ scope }) => scope.checks));
    let dueMs = Infinity;
    for (const [name, watch] of this.#watched) {
      if (services.namesOf(watch.targets).some((service) => busy.includes(service))) continue;
      // The phase becomes `ok` only after the result is saved.
      const failure = (watch.run?.phase ?? "ok") === "ok" ? this.#judge(name, watch) : undefined;
      if (failure !== undefined) this.fail(name, failure);
      else if (watch.starting.size > 0) dueMs = CHECK_PAUSE_MS;
    }
    return dueMs;
  }

  /**
   * Fails a run whose checks have not passed yet, because the wait is being cut short. Otherwise, a version that never
   * worked could become a rollback target. {@linkcode noteLateStart} reverses this if the checks pass after all.
   * @param name the event whose handlers are about to run again, or undefined if the agent is stopping.
   */
  stopWaiting(name?: string): void {
    const { clock, services } = this.#host;
    for (const [watched, { targets, starting, limits: { observeMs } }] of this.#watched) {
      if (name !== undefined && name !== watched) continue;
      const reason = services.failureOf(targets, (check) => starting.has(check));
      const waitedMs = Math.round(Math.max(0, clock.nowMs() - Math.min(...starting.values())) / 1_000) *
        1_000;
      if (reason === "" || starting.size === 0) continue;
      this.fail(watched, {
        ...timeoutOf(waitedMs, reason),
        awaited: { checks: [...starting.keys()], observeMs },
      });
    }
  }

  /**
   * Marks the last run as successful if {@linkcode stopWaiting} failed it, and its checks have now passed for `-observe`.
   * @returns true while the host is still waiting for those checks to pass.
   */
  noteLateStart(record: NameRecord): boolean {
    const { clock, records, services } = this.#host;
    const last = begunRuns(record).at(-1);
    if (last?.cause !== "checks" || last.awaited === undefined) return false;
    const { awaited, cause: _, unverified: __, ...run } = last;
    // Look up the awaited checks by name, so that draining or removing one doesn't count as a pass.
    const all = services.checks?.report().serviceChecks ?? [];
    const late = all.filter(({ name }) => awaited.checks.includes(name));
    if (late.length < awaited.checks.length) return false;
    const counted = countedChecks(services, checkedBy(this.#state.handlersOf(record.name)));
    if ([...late, ...counted].some(({ status }) => status !== "passing")) return true;
    if (late.some(({ sinceMs }) => clock.wallMs() - sinceMs < awaited.observeMs)) return true;
    records.put(record, { ...run, state: "ok", failure: "" });
    void records.save();
    return false;
  }

  /** The services that still have time to pass their checks after a run. */
  get startingServices(): string[] {
    const starting = this.#watched.flatMap(([, watch]) => [...watch.starting.keys()]);
    const specs = this.#host.services.checks?.specs ?? [];
    return specs.flatMap(({ name, tags }) => starting.includes(name) ? [...tags.keys()] : []);
  }

  #watch(name: string, watch: Omit<Watch, "starting" | "passedMs">, starting: readonly string[]): void {
    this.#watches.set(name, {
      ...watch,
      starting: new Map(starting.map((check) => [check, Infinity])),
      passedMs: new Map(),
    });
  }

  /** The watches of the runs that are installed and have not failed. Also forgets the watches that are over. */
  get #watched(): [name: string, watch: Watch][] {
    const { clock, records } = this.#host;
    for (const [name, watch] of this.#watches) if (isOver(watch, clock.nowMs())) this.#watches.delete(name);
    return [...this.#watches].filter(([name, { id }]) => {
      const last = begunRuns(records.of(name)).at(-1);
      return last?.id === id && last.state !== "failed";
    });
  }

  /** A check that has passed fails the run at once. One that is still starting gets `-check-timeout` after its drain. */
  #judge(name: string, watch: Watch): Failure | undefined {
    const { clock, services } = this.#host;
    const { targets, limits, endedMs, starting, passedMs } = watch;
    const nowMs = clock.nowMs();
    if (starting.size > 0) this.#updateStarting(name, watch);
    const isObserved = (check: string) =>
      !starting.has(check) && nowMs < (passedMs.get(check) ?? endedMs) + limits.observeMs;
    const relapse = services.failureOf(targets, isObserved);
    if (relapse !== "") return relapseOf(relapse);
    const overdue = services.failureOf(
      targets,
      (check) => nowMs >= (starting.get(check) ?? Infinity) + limits.checkMs,
    );
    return overdue === "" ? undefined : timeoutOf(limits.checkMs, overdue);
  }

  /** Notes the checks that have passed or were removed, and the drains that have ended. */
  #updateStarting(name: string, { targets, limits, starting, passedMs }: Watch): void {
    const { clock, records, services } = this.#host;
    const notPassing = services.checks?.notPassing(targets) ?? [];
    const drained = drainedChecks(services, targets).map((check) => check.name);
    const count = starting.size;
    for (const [check, undrainedMs] of starting) {
      if (!notPassing.includes(check)) {
        starting.delete(check);
        passedMs.set(check, clock.nowMs());
      } else if (drained.includes(check)) starting.set(check, Infinity);
      else if (undrainedMs === Infinity) {
        starting.set(check, clock.nowMs());
        services.observe(targets, limits.checkMs + limits.observeMs);
      }
    }
    if (starting.size === count) return;
    const record = records.of(name);
    const { unverified, ...run } = begunRuns(record).at(-1)!;
    const rest = unverified && starting.size > 0 &&
      { unverified: { ...unverified, checks: [...starting.keys()] } };
    records.put(record, { ...run, ...rest });
    void records.save();
  }

  /** Changes the result of an event's last run from success to failure. */
  fail(name: string, failure: Failure): void {
    const { clock, records } = this.#host;
    const record = records.of(name);
    const last = begunRuns(record).at(-1);
    if (last?.state !== "ok") return;
    const run = last.revision && this.#state.runs.rolloutAt(last.revision);
    if (run?.phase === "ok") {
      void run.end(failure);
      void this.#explanations.fetch(run);
    } else {
      const changedAtMs = Math.round(clock.wallMs());
      records.put(record, {
        ...last,
        state: "failed",
        failure: failure.text,
        cause: failure.cause,
        ...failure.awaited && { awaited: failure.awaited },
        changedAtMs,
      });
    }
    void records.save();
  }

  /**
   * Reconsiders the last run if it failed only because its health checks did not pass in time. If they pass now, the
   * host may serve. A catch-up then counts as a success, and so does a rollback to the retained version, which has
   * nothing left to do here. Any other rollout stays failed, to match what its leader reported.
   * @returns true while the host is still waiting for those checks to pass.
   */
  notePass(record: NameRecord): boolean {
    const { records, services } = this.#host;
    const last = begunRuns(record).at(-1);
    if (last?.state !== "failed" || last.cause !== "checks") return false;
    const handlers = this.#state.retainedHandlersOf(record.name);
    const drained = countedServices(services, drainedBy(handlers));
    const canSucceed = last.way === "catch-up" ||
      last.intent === "rollback" && this.#isRetained(record.name, last);
    if (!canSucceed && (drained.length === 0 || records.hasServed(drained))) return false;
    const isPassing = withoutCheck(services, last.lostServices ?? []).length === 0 &&
      countedChecks(services, checkedBy(handlers)).every(({ status }) => status === "passing");
    if (handlers.length === 0 || !isPassing || this.#state.runs.revisionsOf(record.name).length > 0) {
      return handlers.length > 0;
    }
    const { cause: _, unverified: __, ...run } = last;
    if (canSucceed) records.put(record, { ...run, state: "ok", failure: "" });
    records.onServed(drained);
    void records.save();
    return false;
  }

  #isRetained(name: string, run: RecordedRun): boolean {
    const { retained, files } = this.#host;
    const value = retained.table.valueOf(name);
    if (value === undefined || run.payload === undefined) return false;
    const version = versionIn({ payload: run.payload }).version;
    const own = identityOf({ version, files: run.files?.id });
    return isCompatible(own, identityOf({ ...versionIn(value), ...files.retainedOf(name) }));
  }
}

function timeoutOf(waitedMs: number, reason: string): Failure {
  return failureOf(checkTimeoutText(formatGoDuration(waitedMs), reason), "checks");
}

function isOver({ limits, endedMs, starting, passedMs }: Watch, nowMs: number): boolean {
  return starting.size === 0 && nowMs >= Math.max(endedMs, ...passedMs.values()) + limits.observeMs;
}
