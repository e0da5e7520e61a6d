/**
 * Keeps watching this host's health checks after a deployment finishes. Updates the deployment's result if a check
 * later fails or recovers.
 */
import { versionIn } from "../model/entry.ts";
import { causeOf, type Failure, relapseOf } from "../model/failure.ts";
import { identityOf, isCompatible } from "../model/version_identity.ts";
import { begunRuns, type NameRecord, type RecordedRun } from "../records/record.ts";
import { countedChecks, countedServices } from "./counted_checks.ts";
import type { Explanations } from "./explanations.ts";
import { checkedBy, drainedBy } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import type { HostState } from "./host_state.ts";
import { withoutCheck } from "./lost_services.ts";
import type { Run } from "./run.ts";

export class PostRunMonitor {
  readonly #host: Host;
  readonly #state: HostState;
  readonly #explanations: Explanations;
  /** When each successful run's observation period ends. Until then, a failing health check fails the run. */
  readonly #observedUntilMs = new WeakMap<Run, number>();

  constructor(host: Host, state: HostState, explanations: Explanations) {
    this.#host = host;
    this.#state = state;
    this.#explanations = explanations;
  }

  /** Runs a successful run's health checks more often for `forMs`, so that a failure is detected within that period. */
  observe(run: Run, forMs: number): void {
    this.#observedUntilMs.set(run, this.#host.clock.nowMs() + forMs);
    this.#host.services.observe(run.scope.checks, forMs);
  }

  /**
   * Marks a run under observation as failed if its health checks are failing. This keeps `-skip-current` from skipping
   * a host whose version crashed, and keeps rollbacks from returning to that version.
   */
  noteRelapses(): void {
    const { clock, records, services } = this.#host;
    const { runs } = this.#state;
    const busy = services.namesOf(runs.nonEventRuns.flatMap(({ scope }) => scope.checks));
    const isObserved = (run: Run) =>
      run.phase === "ok" && clock.nowMs() < (this.#observedUntilMs.get(run) ?? -Infinity);
    for (const run of runs.ended.filter(isObserved)) {
      const failure = services.failureOf(run.scope.checks);
      const isHidden = services.namesOf(run.scope.checks).some((service) => busy.includes(service));
      const isLast = begunRuns(records.of(run.request.name)).at(-1)?.id === run.id;
      if (failure !== "" && !isHidden && isLast) this.fail(run.request.name, relapseOf(failure));
    }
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
    if (last?.state !== "failed" || causeOf(last) !== "checks") return false;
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
