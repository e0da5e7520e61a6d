/** Saves a deployment's progress and result in this host's records. */
import type { EventHandler } from "../../handlers/event_handler.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { isOrdered } from "../model/revision.ts";
import type { RunRequest } from "../model/run_request.ts";
import { withCursors } from "../records/handler_cursors.ts";
import { nextRun, type RecordedRun } from "../records/record.ts";
import type { Records } from "../records/records.ts";
import type { Host } from "./host.ts";
import type { HostHistory } from "./host_history.ts";
import { cursorFor, type DeploymentState, failedAttempt, isCopyOf } from "./verdict.ts";

/** Returns false for a handler whose run says nothing about the version of the host, such as a logger. */
export type Installs = (handler: EventHandler, request: RunRequest) => boolean;

export class RunRecord {
  /** The runs that this one may overtake, because they were queued earlier. Each gets its ID when its first handler starts. */
  runsAhead: readonly { readonly id: number | undefined }[] = [];
  readonly #records: Records;
  readonly #history: HostHistory;
  readonly #installs: Installs;
  readonly #request: RunRequest;
  #run: RecordedRun | undefined;
  /** True if the run shares its entry with an earlier attempt whose handler has started. */
  #hasBegunBefore = false;

  /** @param run for a run that continues after a restart. */
  constructor({ records, history }: Host, installs: Installs, request: RunRequest, run?: RecordedRun) {
    this.#records = records;
    this.#history = history;
    this.#installs = installs;
    this.#request = request;
    this.#run = run;
  }

  /** Undefined until a handler that installs has started. */
  get run(): RecordedRun | undefined {
    return this.#run;
  }

  /**
   * Records that these handlers need not run. If a repeated catch-up needs none, its failed attempt counts as a
   * success.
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
    this.#records.put(record, this.#run);
  }

  /** Records that these handlers start. @param restart what the next process needs if one of them restarts. */
  begin(
    handlers: readonly EventHandler[],
    deployment: DeploymentState,
    restart: RecordedRun["restart"],
    files: RecordedRun["files"],
  ): void {
    if (handlers.some((handler) => this.#installs(handler, this.#request))) {
      this.#moveAfterOlderRuns(deployment);
      const run = this.#run ?? { ...this.#newRun(deployment, files?.id ?? ""), ...restart && { restart } };
      this.#run = { ...run, hasRetained: run.hasRetained || handlers.some(({ retained }) => retained) };
    }
    if (this.#run !== undefined && files !== undefined) this.#run = { ...this.#run, files };
    this.#advanceCursors(handlers, deployment);
  }

  /**
   * Records a roll-out that has failed before its handlers, and advances no cursor. It replaces such a roll-out at the
   * end of the record, so that failed builds do not push out the version that the host has.
   */
  addNotBegun(deployment: DeploymentState, files: RecordedRun["files"]): void {
    const last = deployment.record.runs.at(-1);
    const isRepeated = last?.hasNotBegun === true && last.way === "rollout";
    this.#run = {
      ...this.#newRun(deployment, files?.id ?? ""),
      ...isRepeated && { id: last.id },
      ...files && { files },
      hasNotBegun: true,
    };
    this.#records.put(deployment.record, this.#run);
  }

  /** Records that no handler has started after all, although {@linkcode begin} was called. */
  markNotBegun(): void {
    if (!this.#hasBegunBefore) this.change((run) => ({ ...run, hasNotBegun: true }));
  }

  /** Changes the recorded run. It does nothing if there is none, or if a later attempt has taken over its entry. */
  change(change: (run: RecordedRun) => RecordedRun): void {
    if (this.#run === undefined) return;
    const record = this.#records.of(this.#request.name);
    const { id, retries, atMs } = this.#run;
    const stored = record.runs.find((run) => run.id === id);
    if (stored !== undefined && stored.retries !== retries) return;
    // After a restart, run_notes.ts can have given the run its files again.
    const files = stored?.atMs === atMs ? stored.files : undefined;
    this.#run = change({ ...files && { files }, ...this.#run });
    this.#records.put(record, this.#run);
  }

  /**
   * The last entry of a record tells what the host has. But an older event can get its entry after this run has begun
   * in one handler, if it has waited in the queue of another one. This run then follows it there, and so does its entry.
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
    this.#records.drop(record.name, run.id);
    this.#run = { ...run, id: nextRun(record, wallMs).id };
  }

  /** @param files the id of the set that the run has got, or "". */
  #newRun(deployment: DeploymentState, files: string): RecordedRun {
    const { record, value, wallMs } = deployment;
    const { trigger, payload, by, from } = this.#request;
    const revision = this.#request.revision ?? (isCopyOf(this.#request, value) ? value!.revision : undefined);
    const failed = trigger === "catch-up" ? failedAttempt(deployment) : undefined;
    this.#hasBegunBefore = failed !== undefined && !failed.hasNotBegun;
    return {
      ...nextRun(record, wallMs),
      way: trigger,
      payload,
      by,
      from,
      ...isOrdered(revision) && { revision: revision! },
      ...this.#history.reasonOf(this.#request, isOrdered(revision) ? revision : undefined, files),
      ...failed && { retries: failed.retries + 1 },
      // The attempts of a catch-up share one entry, so that they leave room for the earlier payloads.
      ...failed && failed === record.runs.at(-1) && { id: failed.id },
    };
  }
}
