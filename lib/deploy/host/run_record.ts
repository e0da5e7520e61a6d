/** Saves a deployment's progress and result in this host's records. */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { isOrdered } from "../../retained/revision.ts";
import type { RunRequest } from "../model/run_request.ts";
import { withCursors } from "../records/handler_cursors.ts";
import { type NameRecord, nextRun, type RecordedFiles, type RecordedRun } from "../records/record.ts";
import { deploys } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import { cursorFor, type DeploymentState, failedAttempt, isCopyOf } from "./verdict.ts";

/** Returns false for a handler that does not affect the host's version, such as a logger. */
export type Installs = (handler: EventHandler, request: RunRequest) => boolean;

export class RunRecord {
  /** Runs that were queued earlier, and that this run may overtake. Each gets its ID when its first handler starts. */
  runsAhead: readonly { readonly id: number | undefined }[] = [];
  readonly #host: Host;
  readonly #installs: Installs;
  readonly #request: RunRequest;
  #run: RecordedRun | undefined;
  /** True if the run shares its entry with an earlier attempt whose handler has started. */
  #hasBegunBefore = false;

  /** @param run the saved state, if the run is resuming after a restart. */
  constructor(host: Host, installs: Installs, request: RunRequest, run?: RecordedRun) {
    this.#host = host;
    this.#installs = installs;
    this.#request = request;
    this.#run = run;
  }

  /** Undefined until a handler that installs the version has started. */
  get run(): RecordedRun | undefined {
    return this.#run;
  }

  /**
   * Records that these handlers don't need to run. If a retried catch-up skips all its handlers, the failed attempt
   * becomes a success.
   */
  markSkipped(handlers: readonly EventHandler[], deployment: DeploymentState): void {
    const failed = this.#run === undefined && this.#request.trigger === "catch-up"
      ? failedAttempt(deployment)
      : undefined;
    if (failed !== undefined) {
      const { cause: _, hasNotBegun: __, ...run } = failed;
      this.#run = { ...run, state: "ok", failure: "" };
    }
    this.#advanceCursors(handlers, deployment);
  }

  /** Advances the cursors of these handlers, so that they do not run for this deployment again. */
  #advanceCursors(handlers: readonly EventHandler[], deployment: DeploymentState): void {
    let { record } = deployment;
    for (const handler of handlers) {
      const cursor = cursorFor(this.#request, handler, deployment);
      if (cursor !== undefined) record = withCursors(record, [handler], cursor);
    }
    this.#host.records.put(record, this.#run);
  }

  /** Records that these handlers are starting. @param restart the state needed to resume the run after a restart. */
  begin(
    handlers: readonly EventHandler[],
    deployment: DeploymentState,
    restart: RecordedRun["restart"],
    files: RecordedFiles,
  ): void {
    if (handlers.some((handler) => this.#installs(handler, this.#request))) {
      this.#moveAfterOlderRuns(deployment);
      const run = this.#run ??
        { ...this.#newRun(deployment, files.files?.id ?? ""), ...restart && { restart } };
      this.#run = { ...run, hasRetained: run.hasRetained || handlers.some(({ retained }) => retained) };
    }
    if (this.#run !== undefined) this.#run = { ...this.#run, ...files };
    this.#advanceCursors(handlers, deployment);
  }

  /**
   * Records a rollout that failed before its handlers started, without advancing any cursor. Replaces the last entry if
   * it is the same kind of failure, so that failed builds do not push the installed version out of the record.
   */
  addNotBegun(deployment: DeploymentState, files: RecordedFiles): void {
    const last = deployment.record.runs.at(-1);
    const isRepeated = last?.hasNotBegun === true && last.way === "rollout";
    this.#run = {
      ...this.#newRun(deployment, files.files?.id ?? ""),
      ...isRepeated && { id: last.id },
      ...files,
      hasNotBegun: true,
    };
    this.#host.records.put(deployment.record, this.#run);
  }

  /** Records that no handler actually started, even though {@linkcode begin} was called. */
  markNotBegun(): void {
    if (!this.#hasBegunBefore) this.change((run) => ({ ...run, hasNotBegun: true }));
  }

  /** Changes the recorded run. It does nothing if there is none, or if a later attempt has taken over its entry. */
  change(change: (run: RecordedRun) => RecordedRun): void {
    if (this.#run === undefined) return;
    const record = this.#host.records.of(this.#request.name);
    const { id, retries, atMs } = this.#run;
    const stored = record.runs.find((run) => run.id === id);
    if (stored !== undefined && stored.retries !== retries) return;
    // After a restart, run_sets_backup.ts may have restored the set, and the secrets may have been migrated.
    const { files, secrets } = stored?.atMs === atMs ? stored : {};
    this.#run = change({ ...this.#run, ...files && { files }, ...secrets && { secrets } });
    this.#host.records.put(record, this.#run);
  }

  /**
   * Keeps the record in order, because its last entry identifies the installed version. An older event that was waiting
   * in one handler's queue can be recorded after this run has started in another handler. This run follows the event in
   * that queue, so its entry must also move behind the event's entry.
   */
  #moveAfterOlderRuns({ record, wallMs }: DeploymentState): void {
    const run = this.#run;
    const last = record.runs.at(-1);
    if (run === undefined || last === undefined) return;
    // An event that doesn't coalesce has no revision, so only the queue order shows which run is older.
    const isOlder = run.revision === undefined || last.revision === undefined
      ? this.runsAhead.some(({ id }) => id === last.id)
      : isNewer(run.revision, last.revision);
    if (!isOlder) return;
    this.#host.records.drop(record.name, run.id);
    this.#run = { ...run, id: nextRun(record, wallMs).id };
  }

  /** @param files the ID of the run's file set, or "". */
  #newRun(deployment: DeploymentState, files: string): RecordedRun {
    const { record, value, wallMs } = deployment;
    const { trigger, payload, by, from } = this.#request;
    const revision = this.#request.revision ?? (isCopyOf(this.#request, value) ? value!.revision : undefined);
    const failed = trigger === "catch-up" && !this.#request.isForSecrets
      ? failedAttempt(deployment)
      : undefined;
    this.#hasBegunBefore = failed !== undefined && !failed.hasNotBegun;
    const hasOther = deployment.configured.some((handler) =>
      !handler.retained && deploys(handler, record.name)
    );
    const { otherFailure } = trigger === "catch-up" && hasOther && lastWithHandlers(record) || {};
    return {
      ...nextRun(record, wallMs),
      ...otherFailure && { otherFailure },
      way: trigger,
      payload,
      by,
      from,
      ...isOrdered(revision) && { revision: revision! },
      ...this.#host.history.reasonOf(this.#request, isOrdered(revision) ? revision : undefined, files),
      ...failed && { retries: failed.retries + 1 },
      // All attempts of a catch-up share one entry, so that retries do not push out earlier payloads.
      ...failed && failed === record.runs.at(-1) && { id: failed.id },
    };
  }
}

/** A catch-up that has not begun may have taken over the entry of a run with a failure to pass on. */
function lastWithHandlers({ runs }: NameRecord): RecordedRun | undefined {
  return runs.findLast(({ hasNotBegun, way }) => !hasNotBegun || way === "catch-up");
}
