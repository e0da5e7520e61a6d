/** Writes one run into the record of its name. */
import type { Clock } from "../../base/ports.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import { withMarks } from "./marks.ts";
import { nextRun, type RecordedRun } from "./record.ts";
import type { Records } from "./records.ts";
import { failedAttempt, isCopyOf, markFor, type Occasion, type Situation } from "./verdict.ts";

export interface RecordWriter {
  readonly clock: Clock;
  readonly records: Pick<Records, "of" | "put" | "save">;
  /** False for a handler whose run says nothing about the version of the host, such as a logger. */
  installs(handler: EventHandler, occasion: Occasion): boolean;
}

export class RunRecord {
  readonly #host: RecordWriter;
  readonly #occasion: Occasion;
  #run: RecordedRun | undefined;

  /** @param run for a run that continues after a restart. */
  constructor(host: RecordWriter, occasion: Occasion, run?: RecordedRun) {
    this.#host = host;
    this.#occasion = occasion;
    this.#run = run;
  }

  /** Undefined until a handler that installs has started. */
  get run(): RecordedRun | undefined {
    return this.#run;
  }

  /** Marks handlers that need not run. If a repeated catch-up needs none, its failed attempt counts as a success. */
  excuse(handlers: readonly EventHandler[], situation: Situation): void {
    const failed = this.#run === undefined && this.#occasion.way === "catch-up"
      ? failedAttempt(situation)
      : undefined;
    if (failed !== undefined) {
      const { cause: _, ...run } = failed;
      this.#run = { ...run, state: "ok", failure: "" };
    }
    this.#mark(handlers, situation);
  }

  /** Raises the marks of these handlers, so that they do not run for this deployment again. */
  #mark(handlers: readonly EventHandler[], situation: Situation): void {
    let { record } = situation;
    for (const handler of handlers) {
      const mark = markFor(this.#occasion, handler, situation);
      if (mark !== undefined) record = withMarks(record, [handler], mark);
    }
    this.#host.records.put(record, this.#run);
  }

  /** Records that these handlers start. @param restart what the next process needs if one of them restarts. */
  begin(
    handlers: readonly EventHandler[],
    situation: Situation,
    restart: RecordedRun["restart"],
    files: RecordedRun["files"],
  ): void {
    if (handlers.some((handler) => this.#host.installs(handler, this.#occasion))) {
      const run = this.#run ?? { ...this.#newRun(situation), ...restart && { restart } };
      this.#run = { ...run, hasRetained: run.hasRetained || handlers.some(({ retained }) => retained) };
    }
    if (this.#run !== undefined && files !== undefined) this.#run = { ...this.#run, files };
    this.#mark(handlers, situation);
  }

  /** Changes the recorded run. It does nothing if there is none, or if a later attempt has taken over its entry. */
  change(change: (run: RecordedRun) => RecordedRun): void {
    if (this.#run === undefined) return;
    const { records } = this.#host;
    const record = records.of(this.#occasion.name);
    const { id, retries } = this.#run;
    if (record.runs.some((run) => run.id === id && run.retries !== retries)) return;
    this.#run = change(this.#run);
    records.put(record, this.#run);
  }

  #newRun(situation: Situation): RecordedRun {
    const { record, value, wallMs } = situation;
    const { way, payload, by, from } = this.#occasion;
    const place = this.#occasion.place ?? (isCopyOf(this.#occasion, value) ? value!.place : undefined);
    const failed = way === "catch-up" ? failedAttempt(situation) : undefined;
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
