/**
 * Represents a _run_: one deployment on this host, from the request to the result. Only this module moves a run from
 * one phase to the next (see phases.ts).
 */
import { assert } from "../../base/assert.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { Admission, HandlerFiles, RunEnd, RunWatcher, ScriptRun } from "../../handlers/script_queue.ts";
import { waitAtMost } from "../../support/timing.ts";
import { HandlerCopyProvider } from "../file_sets/handler_copy_provider.ts";
import { AGENT_ENDED, type Failure, failureOf } from "../model/failure.ts";
import { PHASES, type Result, type RunPhase } from "../model/phases.ts";
import type { RunRequest } from "../model/run_request.ts";
import type { RecordedRun, Restart } from "../records/record.ts";
import type { Host } from "./host.ts";
import { withoutCheck } from "./lost_services.ts";
import { Preparation } from "./preparation.ts";
import { PreparedCopies } from "./prepared_copies.ts";
import { RunOutput } from "./run_output.ts";
import { type Installs, RunRecord } from "./run_record.ts";
import { type DeploymentState, runVerdict } from "./verdict.ts";

/** What a run asks of the deployer. */
export interface RunOwner {
  deploymentStateOf(run: Run): DeploymentState;
  runsAheadOf(request: RunRequest): readonly Run[];
  readonly installs: Installs;
}

/** Which targets a run drains, and which it checks. */
export type Scope = Pick<Restart, "drains" | "checks">;

/** One handler of a run. */
interface HandlerTask {
  readonly handler: EventHandler;
  /** `saving` while the record of its start goes to the disk, and `ready` afterwards. An event skips both. */
  state: "queued" | "saving" | "ready" | "started" | "ended";
  readonly end: PromiseWithResolvers<RunEnd>;
  result?: RunEnd;
  files?: HandlerFiles;
}

export class Run {
  readonly request: RunRequest;
  readonly output = new RunOutput();
  readonly files: HandlerCopyProvider;
  readonly prepared: PreparedCopies;
  /** The services that have left its drain before its end. */
  readonly returned = new Set<string>();
  readonly #host: Host;
  readonly #owner: RunOwner;
  readonly #record: RunRecord;
  readonly #tasks: HandlerTask[] = [];
  readonly #interrupted = Promise.withResolvers<void>();
  readonly #scripts = new AbortController();
  #phase: RunPhase;
  #scope: Scope;
  #restart: Restart | undefined;
  #failure: Failure | undefined = undefined;
  #interruption: Failure | undefined = undefined;
  #preparation: Preparation | undefined = undefined;
  /** True if it has failed while it got ready. The checks then say nothing about its version. */
  hasKeptVersion = false;
  #hasBegun = false;
  #isOlder = false;
  #isClosed = false;

  /** @param recorded for a run that continues after a restart. */
  constructor(host: Host, owner: RunOwner, request: RunRequest, recorded?: RecordedRun) {
    this.#host = host;
    this.#owner = owner;
    this.request = request;
    this.files = new HandlerCopyProvider(host.files, request, () => host.handlers.startAll());
    this.prepared = new PreparedCopies(() => host.handlers.configured);
    this.#record = new RunRecord(host, owner.installs, request, recorded);
    this.#phase = recorded === undefined ? "starting" : "restarting";
    this.#restart = recorded?.restart;
    this.#scope = recorded?.restart ?? { drains: [], checks: [] };
    if (recorded !== undefined) this.output.restore(recorded.output);
  }

  get phase(): RunPhase {
    return this.#phase;
  }

  get scope(): Scope {
    return this.#scope;
  }

  /** Defined while a restart is expected, and after it. */
  get restart(): Restart | undefined {
    return this.#restart;
  }

  /** Why it has failed. While it is checking, the check that it waits for. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /** Why it must end early. */
  get interruption(): Failure | undefined {
    return this.#interruption;
  }

  /** Aborts the scripts of the run. */
  get signal(): AbortSignal {
    return this.#scripts.signal;
  }

  /** The number of the run in the record; undefined until a handler that installs has started. */
  get id(): number | undefined {
    return this.#record.run?.id;
  }

  /** True if a handler was skipped, because it has run something newer. */
  get isOlder(): boolean {
    return this.#isOlder;
  }

  /** True if it has failed before its handlers. */
  get hasNotBegun(): boolean {
    return this.#record.run?.hasNotBegun === true;
  }

  /** True once its handlers have been added to their queues. */
  get isQueued(): boolean {
    return this.#tasks.length > 0;
  }

  get hasRetained(): boolean {
    return this.#tasks.some(({ handler }) => handler.retained);
  }

  /** True while a handler runs, or is about to. */
  get hasRunningHandler(): boolean {
    return this.#tasks.some(({ state }) => state !== "queued" && state !== "ended");
  }

  /** True while a command `prepare` waits for an earlier run of its handler. */
  get isPreparationQueued(): boolean {
    return this.#phase === "preparing" && this.#preparation?.isQueued === true;
  }

  /** The variables for all commands of the run. A plain event has none. */
  get env(): Readonly<Record<string, string>> {
    const { trigger, intent } = this.request;
    return trigger === "event" ? {} : { SERF_TRIGGER: intent === "rollback" ? intent : trigger };
  }

  /** Begins the next phase, and records it if the table of phases gives it a result. */
  enter(phase: RunPhase): void {
    const { result } = PHASES[phase];
    if (result !== undefined) this.#write(result);
    this.#move(phase);
  }

  /**
   * Records the result at once, but enters the last phase, which the leader sees, only after `settle`.
   * @param failure undefined for a success.
   */
  async end(failure: Failure | undefined, settle?: () => Promise<unknown>): Promise<void> {
    const phase = failure === undefined ? "ok" : "failed";
    this.#write(phase, failure);
    this.files.close();
    this.#record.runsAhead = [];
    if (settle !== undefined) await settle();
    this.#failure = failure;
    this.#move(phase);
  }

  /** Sets what the run drains and checks. */
  setScope(scope: Scope): void {
    this.#scope = scope;
  }

  /** Call it before the handlers start, if one of them may restart. */
  expectRestart(restart: Restart): void {
    this.#restart = restart;
  }

  /** Tells the leader which check fails for now. @param failure undefined if all pass. */
  waitForCheck(failure: Failure | undefined): void {
    this.#failure = failure;
  }

  /** Takes the output of `explain`. */
  explain(lines: readonly string[]): void {
    this.output.explanation = lines;
    if (!this.#isClosed) this.#record.change((run) => ({ ...run, output: this.output.log }));
  }

  /** Verifies the signature and runs `prepare`. If the handler takes files, a copy must be ready. */
  async prepare(run: ScriptRun): Promise<Failure | undefined> {
    if (this.#interruption !== undefined) return this.#interruption;
    const { prepare = "", files } = run.handler;
    const copy = files ? this.files.take() : undefined;
    assert(copy === undefined || copy !== "wait" && "path" in copy, "the files are fetched before prepare");
    if (copy !== undefined) this.prepared.add(run.handler, copy);
    this.#preparation = new Preparation(this.#host.handlers, run, {
      signal: this.#scripts.signal,
      ...this.#withFiles(() => copy),
      onOutput: (chunk) => this.output.write(chunk, prepare),
    });
    const { failure, lines, isSignatureRejected = false } = await this.#preparation.end;
    if (failure !== "") this.output.lastLines = lines();
    return this.#interruption ??
      (failure === "" ? undefined : { ...failureOf(failure), isRefusal: true, isSignatureRejected });
  }

  /** Adds a handler to the run. @returns what its queue needs. */
  watch(handler: EventHandler): RunWatcher {
    const task: HandlerTask = { handler, state: "queued", end: Promise.withResolvers() };
    this.#tasks.push(task);
    this.#record.runsAhead = this.#owner.runsAheadOf(this.request);
    return {
      signal: this.#scripts.signal,
      admit: () => this.#onNext(task),
      ...this.#withFiles(() => task.files),
      onOutput: (chunk) => this.output.write(chunk, handler.script),
      onEnd: (end) => this.#onEnd(task, end),
    };
  }

  /**
   * Waits for all handlers. Afterwards, {@linkcode restart} is what they have asked for.
   * @returns the failure of one.
   */
  async handled(): Promise<Failure | undefined> {
    const ends = await Promise.all(this.#tasks.map(({ end }) => end.promise));
    // The lines of a failure come last, where the user sees them.
    const sorted = ends.toSorted((a, b) => Number(a.failure !== "") - Number(b.failure !== ""));
    if (this.request.trigger !== "event") this.output.lastLines = sorted.flatMap(({ lines }) => lines());
    const asked = this.#tasks.flatMap(({ handler, result }) => result!.isRestarting ? handler.restarts! : []);
    const of = asked.includes("host") ? "host" : asked[0];
    this.#restart = of && this.#restart && { ...this.#restart, of };
    const { failure } = sorted.at(-1)!;
    const installing = this.#tasks.filter(({ handler }) => this.#owner.installs(handler, this.request));
    const hasNotBegun = installing.length > 0 && installing.every(({ result }) => result!.hasNotBegun);
    if (failure !== "" && hasNotBegun) this.#record.markNotBegun();
    return failure === "" ? undefined : failureOf(failure, this.#interruption?.cause);
  }

  /**
   * Records a run that fails before these handlers start. A catch-up also advances their cursors, because the host
   * would otherwise try it again at once.
   */
  recordNotBegun(handlers: readonly EventHandler[]): void {
    this.hasKeptVersion = true;
    if (this.request.trigger === "rollout") {
      return this.#record.addNotBegun(this.#owner.deploymentStateOf(this), this.files.set);
    }
    this.#begin(handlers);
    this.#record.markNotBegun();
  }

  /** Records that these handlers need not run for this deployment. */
  markSkipped(handlers: readonly EventHandler[]): void {
    this.#hasBegun = true;
    this.#record.markSkipped(handlers, this.#owner.deploymentStateOf(this));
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
  kill(why: Failure): void {
    this.#interrupt(why);
    this.#scripts.abort(new Error(why.text));
    for (const task of this.#tasks) if (task.state !== "started") this.#skip(task, why.text);
  }

  /** Ends the run for a newer one. A `prepare` that has started runs to its end, because it may be a migration. */
  replace(why: Failure): void {
    if (this.#phase === "preparing") this.#interrupt(why);
    else this.kill(why);
  }

  /**
   * Call it when the agent ends. If the handlers have just asked for this restart, the record must say so, or else the
   * next process would take the run for failed.
   */
  close(): void {
    const results = this.#tasks.map(({ result }) => result);
    const isRestarting = results.every((end) => end?.failure === "") &&
      results.some((end) => end?.isRestarting);
    if (this.#record.run?.state === "running") {
      this.#write(this.#restart && isRestarting ? "restarting" : "running");
    }
    this.#isClosed = true;
    this.#interrupt(AGENT_ENDED);
  }

  #move(phase: RunPhase): void {
    assert(PHASES[this.#phase].next.includes(phase), `a run can go from ${this.#phase} to ${phase}`);
    this.#phase = phase;
  }

  /** Changes the state of the run in the record. It does nothing for a run that has no record. */
  #write(state: Result, failure?: Failure): void {
    if (this.#isClosed) return;
    const lostServices = state === "failed" ? withoutCheck(this.#host.services, this.#scope.checks) : [];
    this.#record.change(({ restart: _, ...run }) => ({
      ...run,
      ...lostServices.length > 0 && { lostServices },
      ...this.#restart && { restart: this.#restart },
      ...failure && { cause: failure.cause },
      ...failure?.isRefusal && { isRefused: true },
      state,
      failure: failure?.text ?? "",
      output: this.output.log,
      changedAtMs: Math.round(this.#host.clock.wallMs()),
    }));
  }

  /** Ends all waits of the run. The first reason counts. */
  #interrupt(why: Failure): void {
    this.#interruption ??= why;
    this.#interrupted.resolve();
    this.#preparation?.cancel();
  }

  /** Records the start of these handlers. */
  #begin(handlers: readonly EventHandler[]): void {
    this.#hasBegun = true;
    this.#record.begin(handlers, this.#owner.deploymentStateOf(this), this.#restart, this.files.set);
  }

  /** Gives a command its environment, and records which process has the files. */
  #withFiles(files: () => HandlerFiles | undefined): Pick<RunWatcher, "files" | "env" | "onStart"> {
    return {
      files,
      env: () => {
        const path = files()?.path;
        return { ...this.env, ...path !== undefined && { SERF_FILES: path } };
      },
      onStart: (pid) => {
        const path = files()?.path;
        if (path !== undefined) this.#host.files.copyUsers.add(path, pid);
      },
    };
  }

  /** Tells the queue of a handler, in which this run is now the first, whether to start it, skip it, or wait. */
  #onNext(task: HandlerTask): Admission {
    if (this.#interruption !== undefined) return this.#skip(task, this.#interruption.text);
    const admission = task.state === "queued"
      ? this.#admit(task)
      : task.state === "saving"
      ? "wait"
      : "start";
    if (admission === "start") task.state = "started";
    const isFirst = this.#phase === "starting" || this.#phase === "waiting";
    if (isFirst && this.hasRunningHandler && this.#tasks.every(({ state }) => state !== "queued")) {
      this.#move("running");
    }
    return admission;
  }

  /** Asks for the verdict, and records the start. */
  #admit(task: HandlerTask): Admission {
    const request = { ...this.request, hasBegun: this.#hasBegun };
    const deployment = this.#owner.deploymentStateOf(this);
    const verdict = runVerdict(request, task.handler, deployment);
    if (verdict.action === "wait") return "wait";
    if (verdict.action === "skip") {
      this.#isOlder ||= verdict.isOlder;
      return this.#skip(
        task,
        request.trigger === "event" ? "" : "a newer event with this name has arrived",
      );
    }
    const copy = task.handler.files ? this.prepared.take(task.handler) ?? this.files.take() : undefined;
    if (copy === "wait") return "wait";
    this.#begin([task.handler]);
    if (copy !== undefined && "failure" in copy) return this.#skip(task, copy.failure);
    if (copy !== undefined) task.files = copy;
    if (request.trigger !== "event") {
      void this.#saveStart(task);
      return "wait";
    }
    // The handler of an event already waits until the note of this start (see older_agents.ts) is on the disk. So the
    // record is saved in the background.
    if (deployment.configured.some(({ retained }) => retained)) void this.#host.records.save();
    return "start";
  }

  /**
   * Saves the record, and then lets the handler start. If the disk is full, only a run that restarts fails, because it
   * could not continue. Any other handler may be the one that cleans the disk up.
   */
  async #saveStart(task: HandlerTask): Promise<void> {
    task.state = "saving";
    const fault = await this.#host.records.save();
    if (fault !== "" && this.#restart !== undefined) {
      this.#interrupt(failureOf(`its deployment record would be lost in the restart: ${fault}`));
    }
    if (task.state === "saving") task.state = "ready";
    this.#host.handlers.startAll();
  }

  #skip(task: HandlerTask, failure: string): Admission {
    this.#onEnd(task, { failure, lines: () => [], hasNotBegun: true });
    return "skip";
  }

  #onEnd(task: HandlerTask, end: RunEnd): void {
    task.state = "ended";
    task.result ??= end;
    task.end.resolve(end);
  }
}
