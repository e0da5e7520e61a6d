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
import { countedChecks, countedServices } from "./counted_checks.ts";
import type { Explanations } from "./explanations.ts";
import { checkedBy, drainedBy } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import type { HostState } from "./host_state.ts";
import { withoutCheck } from "./lost_services.ts";
import type { Run } from "./run.ts";
import { CHECK_PAUSE_MS } from "./service_returns.ts";

/** The state of a successful run's health checks. Times are monotonic. */
interface Watch {
  readonly limits: RunLimits;
  readonly endedMs: number;
  /** The checks that have not passed since the run. A run doesn't wait for a service that an operator has drained. */
  readonly starting: Set<string>;
  /** When each check that was starting first passed. Its observation period begins then. */
  readonly passedMs: Map<string, number>;
}

export class PostRunMonitor {
  readonly #host: Host;
  readonly #state: HostState;
  readonly #explanations: Explanations;
  readonly #watches = new WeakMap<Run, Watch>();

  constructor(host: Host, state: HostState, explanations: Explanations) {
    this.#host = host;
    this.#state = state;
    this.#explanations = explanations;
  }

  /** Starts watching a successful run. Its health checks run more often, so that a change is detected in time. */
  observe(run: Run, limits: RunLimits): void {
    const { clock, services } = this.#host;
    const { checks } = run.scope;
    const starting = new Set(services.checks?.notPassing(checks));
    this.#watches.set(run, { limits, endedMs: clock.nowMs(), starting, passedMs: new Map() });
    services.observe(checks, limits.observeMs + (starting.size > 0 ? limits.checkMs : 0));
  }

  /**
   * Marks a run under observation as failed if its health checks are failing. This keeps `-skip-current` from skipping
   * a host whose version crashed, and keeps rollbacks from returning to that version.
   * @returns how soon to call this again, even if no check changes.
   */
  noteRelapses(): number {
    const { clock, services } = this.#host;
    const busy = services.namesOf(this.#state.runs.nonEventRuns.flatMap(({ scope }) => scope.checks));
    let dueMs = Infinity;
    for (const { run, watch } of this.#watched) {
      if (services.namesOf(run.scope.checks).some((service) => busy.includes(service))) continue;
      // The phase becomes `ok` only after the result is saved.
      const failure = run.phase === "ok" ? this.#judge(run.scope.checks, watch) : undefined;
      if (failure !== undefined) this.fail(run.request.name, failure);
      else if (watch.starting.size > 0) dueMs = Math.min(dueMs, watch.endedMs + watch.limits.checkMs);
    }
    return Math.max(CHECK_PAUSE_MS, dueMs - clock.nowMs());
  }

  /**
   * Fails a run whose checks have not passed yet, because the wait is being cut short. Otherwise, a version that never
   * worked could become a rollback target. {@linkcode noteLateStart} reverses this if the checks pass after all.
   * @param name the event whose handlers are about to run again, or undefined if the agent is stopping.
   */
  stopWaiting(name?: string): void {
    const { clock, services } = this.#host;
    for (const { run: { request, scope }, watch } of this.#watched) {
      if (name !== undefined && name !== request.name) continue;
      const reason = services.failureOf(scope.checks, (check) => watch.starting.has(check));
      const waitedMs = Math.round((clock.nowMs() - watch.endedMs) / 1_000) * 1_000;
      if (reason === "" || watch.starting.size === 0) continue;
      const awaited = { checks: [...watch.starting], observeMs: watch.limits.observeMs };
      this.fail(request.name, { ...timeoutOf(waitedMs, reason), awaited });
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
    const { awaited, cause: _, ...run } = last;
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
    const starting = this.#watched.flatMap(({ watch }) => [...watch.starting]);
    const specs = this.#host.services.checks?.specs ?? [];
    return specs.flatMap(({ name, tags }) => starting.includes(name) ? [...tags.keys()] : []);
  }

  get #watched(): { run: Run; watch: Watch }[] {
    const { clock, records } = this.#host;
    return this.#state.runs.ended.flatMap((run) => {
      const watch = this.#watches.get(run);
      if (watch === undefined || run.phase === "failed" || isOver(watch, clock.nowMs())) return [];
      return begunRuns(records.of(run.request.name)).at(-1)?.id === run.id ? { run, watch } : [];
    });
  }

  /** A check that has passed fails the run at once. A check that is still starting gets `-check-timeout`. */
  #judge(targets: readonly string[], { limits, endedMs, starting, passedMs }: Watch): Failure | undefined {
    const { clock, services } = this.#host;
    const nowMs = clock.nowMs();
    for (const check of starting.difference(new Set(services.checks?.notPassing(targets)))) {
      starting.delete(check);
      passedMs.set(check, nowMs);
    }
    const isObserved = (check: string) =>
      !starting.has(check) && nowMs < (passedMs.get(check) ?? endedMs) + limits.observeMs;
    const relapse = services.failureOf(targets, isObserved);
    if (relapse !== "") return relapseOf(relapse);
    if (nowMs < endedMs + limits.checkMs) return undefined;
    const overdue = services.failureOf(targets, (check) => starting.has(check));
    starting.clear();
    return overdue === "" ? undefined : timeoutOf(limits.checkMs, overdue);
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
    const { cause: _, ...run } = last;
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
