/** One deployment on this host, from its request to its result. It asks for the verdicts, and writes the record. */
import type { Clock } from "../../base/ports.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { RunEnd, RunWatcher, Turn } from "../../handlers/script_queue.ts";
import { waitAtMost } from "../../support/timing.ts";
import { withMarks } from "./marks.ts";
import { ENDED_TEXT, nextRun, type RecordedRun, type Restart } from "./record.ts";
import type { Records } from "./records.ts";
import { RunOutput } from "./run_output.ts";
import { failedAttempt, isCopyOf, markFor, type Occasion, type Situation, verdictOf } from "./verdict.ts";

const FAILURE_LENGTH_MAX = 512;
const LINES_MAX = 10;

export interface RunParts {
  readonly clock: Clock;
  readonly records: Pick<Records, "of" | "put" | "save">;
  situationOf(run: Run): Situation;
  /** False for a handler whose run says nothing about the version of the host, such as a logger. */
  installs(handler: EventHandler, occasion: Occasion): boolean;
  /** Lets the queues of the handlers ask again. */
  wake(): void;
}

export type Phase = "starting" | "draining" | "waiting" | RecordedRun["state"];

/** One handler of a run. */
interface Part {
  readonly handler: EventHandler;
  state: "queued" | "saving" | "ready" | "started";
  readonly end: PromiseWithResolvers<RunEnd>;
  result?: RunEnd;
}

export class Run {
  readonly occasion: Occasion;
  readonly output = new RunOutput();
  phase: Phase = "starting";
  /** Before the end, what the run waits for. */
  failure = "";
  /** The last lines of the handlers that have ended. Those of a failure come last, where the user sees them. */
  lines: readonly string[] = [];
  /** The services that it drains, and those that it checks. */
  drains: readonly string[] = [];
  checks: readonly string[] = [];
  /** Defined while a restart is expected, and after it. */
  restart: Restart | undefined;
  /** Until then, a failing check takes its success back. */
  observedUntilMs = -Infinity;
  /** True if a handler was skipped, because it has run something newer. */
  isOlder = false;
  /** Why the run must end early; "" if it need not. */
  interruption = "";
  readonly #host: RunParts;
  readonly #parts: Part[] = [];
  readonly #interrupted = Promise.withResolvers<void>();
  readonly #scripts = new AbortController();
  #recorded: RecordedRun | undefined;
  #hasBegun = false;
  #isClosed = false;

  /** @param recorded for a run that continues after a restart. */
  constructor(host: RunParts, occasion: Occasion, recorded?: RecordedRun) {
    this.#host = host;
    this.occasion = occasion;
    this.#recorded = recorded;
    this.restart = recorded?.restart;
    if (recorded !== undefined) this.output.write(new TextEncoder().encode(recorded.output), "");
  }

  /** The number of the run in the record; undefined until a handler that installs has started. */
  get id(): number | undefined {
    return this.#recorded?.id;
  }

  get hasRetained(): boolean {
    return this.#parts.some(({ handler }) => handler.retained);
  }

  /** True while a handler waits for its earlier runs. */
  get isQueued(): boolean {
    return this.#parts.some(({ state }) => state === "queued");
  }

  /** Makes a handler a part of the run. @returns what its queue needs. */
  watch(handler: EventHandler): RunWatcher {
    const part: Part = { handler, state: "queued", end: Promise.withResolvers() };
    this.#parts.push(part);
    return {
      signal: this.#scripts.signal,
      turn: () => this.#turn(part),
      onOutput: (chunk) => this.output.write(chunk, handler.script),
      onEnd: (end) => this.#onEnd(part, end),
    };
  }

  /** Waits for all handlers. @returns the failure of one, or "". */
  async handled(): Promise<string> {
    const ends = await Promise.all(this.#parts.map(({ end }) => end.promise));
    const sorted = ends.toSorted((a, b) => Number(a.failure !== "") - Number(b.failure !== ""));
    if (this.occasion.way !== "event") this.lines = sorted.flatMap(({ lines }) => lines()).slice(-LINES_MAX);
    const restarts = this.#parts.flatMap(({ handler }, index) =>
      ends[index]!.isRestarting ? handler.restarts! : []
    );
    const of = restarts.includes("host") ? "host" : restarts[0];
    this.restart = of && this.restart && { ...this.restart, of };
    return sorted.at(-1)!.failure;
  }

  /** Records the start of these handlers. */
  begin(handlers: readonly EventHandler[]): void {
    const situation = this.#host.situationOf(this);
    let { record } = situation;
    for (const handler of handlers) {
      const mark = markFor(this.occasion, handler, situation);
      if (mark !== undefined) record = withMarks(record, [handler], mark);
    }
    this.#hasBegun = true;
    if (!handlers.some((handler) => this.#host.installs(handler, this.occasion))) {
      return this.#host.records.put(record);
    }
    const run = this.#recorded ?? this.#newRecord(situation);
    this.#recorded = { ...run, hasRetained: run.hasRetained || handlers.some(({ retained }) => retained) };
    this.#host.records.put(record, this.#recorded);
  }

  /** Changes the record, if the run has one. */
  record(state: RecordedRun["state"], failure = ""): void {
    if (this.#recorded === undefined || this.#isClosed) return;
    const { clock, records } = this.#host;
    const { restart: _, ...run } = this.#recorded;
    this.#recorded = {
      ...run,
      ...this.restart && { restart: this.restart },
      state,
      failure: failure.slice(0, FAILURE_LENGTH_MAX),
      output: this.#parts.length === 0 ? run.output : this.output.text,
      changedAtMs: Math.round(clock.wallMs()),
    };
    records.put(records.of(this.occasion.name), this.#recorded);
  }

  /** Waits for this time, or until an interruption. */
  wait(forMs: number): Promise<void> {
    return waitAtMost(this.#host.clock, this.#interrupted.promise, forMs);
  }

  /** @returns undefined after `limitMs`, or after an interruption. */
  async resultOf<T>(work: Promise<T>, limitMs: number): Promise<T | undefined> {
    let result: T | undefined;
    const ended = work.then((value) => {
      result = value;
    });
    await waitAtMost(this.#host.clock, Promise.race([ended, this.#interrupted.promise]), limitMs);
    return result;
  }

  /** Ends the run with its scripts. */
  kill(why: string): void {
    this.#interrupt(why);
    this.#scripts.abort(new Error(why));
    for (const part of this.#parts) if (part.state !== "started") this.#skip(part, why);
  }

  /** The agent ends. The handlers can have ended just before, or it has waited for them. */
  close(): void {
    const results = this.#parts.map(({ result }) => result);
    const isRestarting = results.every((end) => end?.failure === "") &&
      results.some((end) => end?.isRestarting);
    if (this.#recorded?.state === "running") {
      this.record(this.restart && isRestarting ? "restarting" : "running");
    }
    this.#isClosed = true;
    this.#interrupt(ENDED_TEXT);
  }

  #interrupt(why: string): void {
    this.interruption ||= why;
    this.#interrupted.resolve();
  }

  #turn(part: Part): Turn {
    if (this.interruption !== "") return this.#skip(part, this.interruption);
    if (part.state === "queued") {
      const occasion = { ...this.occasion, hasBegun: this.#hasBegun };
      const situation = this.#host.situationOf(this);
      const verdict = verdictOf(occasion, part.handler, situation);
      if (verdict.action === "wait") return "wait";
      if (verdict.action === "skip") {
        this.isOlder ||= verdict.isOlder;
        return this.#skip(part, occasion.way === "event" ? "" : "a newer event with this name has arrived");
      }
      this.begin([part.handler]);
      // An event waits for its note in the file of positions, and must not wait for a second file.
      if (occasion.way !== "event") void this.#saveStart(part);
      else if (situation.configured.some(({ retained }) => retained)) void this.#host.records.save();
    }
    if (part.state === "saving") return "wait";
    part.state = "started";
    if (!this.isQueued) this.phase = "running";
    return "start";
  }

  /** A full disk stops only a handler that restarts. Any other may be the one that cleans it up. */
  async #saveStart(part: Part): Promise<void> {
    part.state = "saving";
    const fault = await this.#host.records.save();
    if (fault !== "" && this.restart !== undefined) {
      this.#interrupt(`its record would not survive the restart: ${fault}`);
    }
    part.state = "ready";
    this.#host.wake();
  }

  #skip(part: Part, failure: string): Turn {
    this.#onEnd(part, { failure, lines: () => [] });
    return "skip";
  }

  #onEnd(part: Part, end: RunEnd): void {
    part.result ??= end;
    part.end.resolve(end);
  }

  #newRecord(situation: Situation): RecordedRun {
    const { record, value, wallMs } = situation;
    const { way, payload, by, from } = this.occasion;
    const place = this.occasion.place ?? (isCopyOf(this.occasion, value) ? value!.place : undefined);
    const failed = way === "catch-up" ? failedAttempt(situation) : undefined;
    return {
      ...nextRun(record, wallMs),
      ...{ way, payload, by, from },
      ...place && place.stamp !== 0 && { place },
      ...this.restart && { restart: this.restart },
      ...failed && { retries: failed.retries + 1 },
      // Attempts replace each other, so that they leave room for the earlier payloads.
      ...failed && failed === record.runs.at(-1) && { id: failed.id },
    };
  }
}
