/** Writes one run into the record of its name. */
import type { Clock } from "../../base/ports.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import { withCursors } from "../records/handler_cursors.ts";
import { nextRun, type RecordedRun } from "../records/record.ts";
import type { Records } from "../records/records.ts";
import { cursorFor, type DeploymentState, failedAttempt, isCopyOf, type RunRequest } from "./verdict.ts";

export interface RecordWriter {
  readonly clock: Clock;
  readonly records: Pick<Records, "of" | "put" | "save">;
  /** False for a handler whose run says nothing about the version of the host, such as a logger. */
  installs(handler: EventHandler, runRequest: RunRequest): boolean;
}

export class RunRecord {
  readonly #host: RecordWriter;
  readonly #runRequest: RunRequest;
  #run: RecordedRun | undefined;

  /** @param run for a run that continues after a restart. */
  constructor(host: RecordWriter, runRequest: RunRequest, run?: RecordedRun) {
    this.#host = host;
    this.#runRequest = runRequest;
    this.#run = run;
  }

  /** Undefined until a handler that installs has started. */
  get run(): RecordedRun | undefined {
    return this.#run;
  }

  /** Marks handlers that need not run. If a repeated catch-up needs none, its failed attempt counts as a success. */
  markSkipped(handlers: readonly EventHandler[], deployment: DeploymentState): void {
    const failed = this.#run === undefined && this.#runRequest.trigger === "catch-up"
      ? failedAttempt(deployment)
      : undefined;
    if (failed !== undefined) {
      const { cause: _, ...run } = failed;
      this.#run = { ...run, state: "ok", failure: "" };
    }
    this.#advanceCursors(handlers, deployment);
  }

  /** Raises the marks of these handlers, so that they do not run for this deployment again. */
  #advanceCursors(handlers: readonly EventHandler[], deployment: DeploymentState): void {
    let { record } = deployment;
    for (const handler of handlers) {
      const mark = cursorFor(this.#runRequest, handler, deployment);
      if (mark !== undefined) record = withCursors(record, [handler], mark);
    }
    this.#host.records.put(record, this.#run);
  }

  /** Records that these handlers start. @param restart what the next process needs if one of them restarts. */
  begin(
    handlers: readonly EventHandler[],
    deployment: DeploymentState,
    restart: RecordedRun["restart"],
    files: RecordedRun["files"],
  ): void {
    if (handlers.some((handler) => this.#host.installs(handler, this.#runRequest))) {
      const run = this.#run ?? { ...this.#newRun(deployment), ...restart && { restart } };
      this.#run = { ...run, hasRetained: run.hasRetained || handlers.some(({ retained }) => retained) };
    }
    if (this.#run !== undefined && files !== undefined) this.#run = { ...this.#run, files };
    this.#advanceCursors(handlers, deployment);
  }

  /** Changes the recorded run. It does nothing if there is none, or if a later attempt has taken over its entry. */
  change(change: (run: RecordedRun) => RecordedRun): void {
    if (this.#run === undefined) return;
    const { records } = this.#host;
    const record = records.of(this.#runRequest.name);
    const { id, retries } = this.#run;
    if (record.runs.some((run) => run.id === id && run.retries !== retries)) return;
    this.#run = change(this.#run);
    records.put(record, this.#run);
  }

  #newRun(deployment: DeploymentState): RecordedRun {
    const { record, value, wallMs } = deployment;
    const { trigger: way, payload, by, from } = this.#runRequest;
    const place = this.#runRequest.place ?? (isCopyOf(this.#runRequest, value) ? value!.place : undefined);
    const failed = way === "catch-up" ? failedAttempt(deployment) : undefined;
    return {
      ...nextRun(record, wallMs),
      way,
      payload,
      by,
      from,
      ...place && place.stamp !== 0 && { place },
      ...failed && { retries: failed.retries + 1 },
      // The attempts of a catch-up share one entry, so that they leave room for the earlier payloads.
      ...failed && failed === record.runs.at(-1) && { id: failed.id },
    };
  }
}
