/**
 * Represents a _run_: one deployment on this host, from the request to the result. Only this module moves a run from
 * one phase to the next (see phases.ts).
 */
import { assert } from "../../base/assert.ts";
import type { EventHandler } from "../../handlers/event_handler.ts";
import type { Admission, HandlerFiles, RunEnd, RunWatcher, ScriptRun } from "../../handlers/script_queue.ts";
import { versionIn } from "../../retained/entry.ts";
import { waitAtMost } from "../../support/timing.ts";
import { HandlerCopyProvider } from "../file_sets/handler_copy_provider.ts";
import { AGENT_ENDED, type Failure, failureOf } from "../model/failure.ts";
import { PHASES, type Result, type RunPhase } from "../model/phases.ts";
import type { RunRequest } from "../model/run_request.ts";
import type { RecordedRun, Restart } from "../records/record.ts";
import { deploys } from "./handler_scope.ts";
import type { Host } from "./host.ts";
import { withoutCheck } from "./lost_services.ts";
import { Preparation } from "./preparation.ts";
import { PreparedCopies } from "./prepared_copies.ts";
import { RunOutput } from "./run_output.ts";
import { type Installs, RunRecord } from "./run_record.ts";
import { type DeploymentState, runVerdict } from "./verdict.ts";

/** The part of the deployer that a run depends on. */
export interface RunOwner {
  deploymentStateOf(run: Run): DeploymentState;
  runsAheadOf(request: RunRequest): readonly Run[];
  readonly installs: Installs;
  beforeHandlers(request: RunRequest): void;
}

/** Which targets a run drains, and which it checks. */
export type Scope = Pick<Restart, "drains" | "checks">;

/** One handler of a run. */
interface HandlerTask {
  readonly handler: EventHandler;
  /** `saving` while the handler's start is being written to disk, then `ready`. Plain events skip both states. */
  state: "queued" | "saving" | "ready" | "started" | "ended";
  readonly end: PromiseWithResolvers<RunEnd>;
  result?: RunEnd;
  files?: HandlerFiles;
}

export class Run {
  readonly request: RunRequest;
  scope: Scope;
  /** On the monotonic clock. */
  readonly openedMs: number;
  readonly output = new RunOutput();
  readonly files: HandlerCopyProvider;
  readonly prepared: PreparedCopies;
  /** The services that returned to DNS before the run ended. */
  readonly returned = new Set<string>();
  readonly #host: Host;
  readonly #owner: RunOwner;
  readonly #record: RunRecord;
  readonly #tasks: HandlerTask[] = [];
  readonly #interrupted = Promise.withResolvers<void>();
  readonly #scripts = new AbortController();
  #phase: RunPhase;
  #restart: Restart | undefined;
  #failure: Failure | undefined = undefined;
  #interruption: Failure | undefined = undefined;
  #preparation: Preparation | undefined = undefined;
  /** True if the run failed during preparation. The health checks then say nothing about the run's version. */
  hasKeptVersion = false;
  isConditionQueued = false;
  #hasBegun = false;
  #isOlder = false;
  #isClosed = false;

  /** @param recorded the saved state, if the run is resuming after a restart. */
  constructor(host: Host, owner: RunOwner, request: RunRequest, recorded?: RecordedRun) {
    this.#host = host;
    this.#owner = owner;
    this.request = request;
    this.openedMs = host.clock.nowMs();
    this.files = new HandlerCopyProvider(host.files, request, () => host.handlers.startAll());
    this.prepared = new PreparedCopies(() => host.handlers.configured);
    this.#record = new RunRecord(host, owner.installs, request, recorded);
    this.#phase = recorded === undefined ? "starting" : "restarting";
    this.#restart = recorded?.restart;
    this.scope = recorded?.restart ?? { drains: [], checks: [] };
    if (recorded !== undefined) this.output.restore(recorded.output);
  }

  get phase(): RunPhase {
    return this.#phase;
  }

  /** Defined while a restart is expected, and after it. */
  get restart(): Restart | undefined {
    return this.#restart;
  }

  /** Why the run failed. During the `checking` phase, describes the health check that the run is waiting for. */
  get failure(): Failure | undefined {
    return this.#failure;
  }

  /** Why the run must end early. */
  get interruption(): Failure | undefined {
    return this.#interruption;
  }

  /** Aborts the scripts of the run. */
  get signal(): AbortSignal {
    return this.#scripts.signal;
  }

  /** The run's ID in the record. Undefined until a handler that installs the version has started. */
  get id(): number | undefined {
    return this.#record.run?.id;
  }

  /** True if a handler was skipped because a newer deployment exists. */
  get isOlder(): boolean {
    return this.#isOlder;
  }

  /** True if the run failed before its handlers started. */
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

  /** True while a handler is running or about to start. */
  get hasRunningHandler(): boolean {
    return this.#tasks.some(({ state }) => state !== "queued" && state !== "ended");
  }

  /** True while an `only_if` or `prepare` command is waiting for an earlier run of its handler. */
  get isPreparationQueued(): boolean {
    return this.isConditionQueued || this.#phase === "preparing" && this.#preparation?.isQueued === true;
  }

  /** The environment variables added to all of the run's commands. Empty for a plain event. */
  get env(): Readonly<Record<string, string>> {
    const { trigger, intent, secrets } = this.request;
    if (trigger === "event") return {};
    const isRepeat = intent === "repair" && !secrets?.uploaded.length;
    return { SERF_TRIGGER: intent === "rollback" ? intent : trigger, ...isRepeat && { SERF_REPEAT: "1" } };
  }

  /** Moves to the next phase, and updates the record if `PHASES` defines a result for that phase. */
  enter(phase: RunPhase): void {
    const { result } = PHASES[phase];
    if (result !== undefined) this.#write(result);
    this.#move(phase);
  }

  /**
   * Records the result immediately, but waits for `settle` before entering the final phase, which the leader sees.
   * @param failure undefined if the run succeeded.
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

  /** Call this before the handlers start, if any of them may restart the agent or the host. */
  expectRestart(restart: Restart): void {
    this.#restart = restart;
  }

  /** Sets the failing health check that is reported to the leader. @param failure undefined if all checks pass. */
  waitForCheck(failure: Failure | undefined): void {
    this.#failure = failure;
  }

  /** Records the checks that the run did not wait for. Call this before {@linkcode end}. */
  markUnverified(unverified: NonNullable<RecordedRun["unverified"]>): void {
    this.#record.change((run) => ({ ...run, unverified }));
  }

  /** Stores the output of a health check's `explain` command. */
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

  /** Adds a handler to the run. @returns the callbacks for the handler's queue. */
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
   * Waits for all handlers to finish. Afterwards, {@linkcode restart} holds the restart that they requested, if any.
   * @returns one handler's failure, or undefined if none failed.
   */
  async handled(): Promise<Failure | undefined> {
    const ends = await Promise.all(this.#tasks.map(({ end }) => end.promise));
    // Put the output of failed handlers last, where the user will see it.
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
   * Records a run that failed before these handlers started. For a catch-up, also advances their cursors, because the
   * host would otherwise retry immediately.
   */
  recordNotBegun(handlers: readonly EventHandler[]): void {
    this.hasKeptVersion = true;
    if (this.request.trigger === "rollout") {
      return this.#record.addNotBegun(this.#owner.deploymentStateOf(this), this.files.recorded);
    }
    this.#begin(handlers);
    this.#record.markNotBegun();
  }

  /** Records that these handlers need not run for this deployment. */
  markSkipped(handlers: readonly EventHandler[]): void {
    this.#hasBegun = true;
    this.#record.markSkipped(handlers, this.#owner.deploymentStateOf(this));
  }

  /** Waits for `forMs`, or until the run is interrupted. */
  wait(forMs: number): Promise<void> {
    return waitAtMost(this.#host.clock, this.#interrupted.promise, forMs);
  }

  /** @returns undefined if `work` takes longer than `limitMs`, or if the run is interrupted. */
  async resultOf<T>(work: Promise<T>, limitMs: number): Promise<T | undefined> {
    let result: T | undefined;
    const ended = work.then((value) => {
      result = value;
    });
    await waitAtMost(this.#host.clock, Promise.race([ended, this.#interrupted.promise]), limitMs);
    return result;
  }

  /** Stops the run and kills its scripts. */
  kill(why: Failure): void {
    this.#interrupt(why);
    this.#scripts.abort(new Error(why.text));
    for (const task of this.#tasks) if (task.state !== "started") this.#skip(task, why.text);
  }

  /** Stops the run in favor of a newer one. Lets a running `prepare` command finish, because it may be a migration. */
  replace(why: Failure): void {
    if (this.#phase === "preparing") this.#interrupt(why);
    else this.kill(why);
  }

  /**
   * Call this when the agent shuts down. If the handlers have just requested this restart, the record must say so.
   * Otherwise, the next process would treat the run as failed.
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

  /** Updates the run's recorded state. Does nothing if the run is not recorded. */
  #write(state: Result, failure?: Failure): void {
    if (this.#isClosed) return;
    const lostServices = state === "failed" ? withoutCheck(this.#host.services, this.scope.checks) : [];
    this.#record.change(({ restart: _, ...run }) => ({
      ...run,
      ...lostServices.length > 0 && { lostServices },
      ...this.#restart && { restart: this.#restart },
      ...failure && { cause: failure.cause },
      ...failure?.isRefusal && { isRefused: true },
      ...failure?.awaited && { awaited: failure.awaited },
      state,
      failure: failure?.text ?? "",
      output: this.output.log,
      changedAtMs: Math.round(this.#host.clock.wallMs()),
    }));
  }

  /** Cancels everything that the run is waiting for. Only the first reason is kept. */
  #interrupt(why: Failure): void {
    this.#interruption ??= why;
    this.#interrupted.resolve();
    this.#preparation?.cancel();
  }

  /** Records the start of these handlers. */
  #begin(handlers: readonly EventHandler[]): void {
    this.#hasBegun = true;
    this.#record.begin(handlers, this.#owner.deploymentStateOf(this), this.#restart, this.files.recorded);
  }

  /** Records how the handlers without `retained` have fared so far. One that has not finished may never do so. */
  #noteOtherHandlers(): void {
    const { trigger, name } = this.request;
    const known = this.#record.run;
    if (known === undefined || trigger === "catch-up" || this.#isClosed) return;
    const failures = this.#tasks.filter(({ handler }) => !handler.retained && deploys(handler, name))
      .map(({ result }) => result?.failure ?? AGENT_ENDED.text);
    const text = failures.find((failure) => failure !== "" && failure !== AGENT_ENDED.text) ??
      failures.find(Boolean);
    if (text === known.otherFailure?.text) return;
    const otherFailure = text && { text: failureOf(text).text, version: versionIn(this.request).version };
    this.#record.change(({ otherFailure: _, ...run }) => ({ ...run, ...otherFailure && { otherFailure } }));
  }

  /** Provides a command's environment and files. */
  #withFiles(files: () => HandlerFiles | undefined): Pick<RunWatcher, "files" | "env"> {
    return {
      files,
      env: () => {
        const path = files()?.path;
        return { ...this.env, ...path !== undefined && { SERF_FILES: path } };
      },
    };
  }

  /** Called when this run is at the front of a handler's queue. Decides whether to start, skip or wait. */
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

  /** Applies the decision from verdict.ts, and records the start if the handler is to run. */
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
    this.#owner.beforeHandlers(this.request);
    this.#begin([task.handler]);
    this.#noteOtherHandlers();
    if (copy !== undefined && "failure" in copy) return this.#skip(task, copy.failure);
    if (copy !== undefined) task.files = copy;
    if (request.trigger !== "event") {
      void this.#saveStart(task);
      return "wait";
    }
    // A plain event's handler already waits until its cursor backup is on disk (see cursor_backup.ts), so the
    // record can be saved in the background.
    if (deployment.configured.some(({ retained }) => retained)) void this.#host.records.save();
    return "start";
  }

  /**
   * Saves the record, and then lets the handler start. A full disk fails the run only if it involves a restart, because
   * it could not resume afterwards. Other runs go ahead, since the handler may be the one that frees up space.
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
    this.#noteOtherHandlers();
    task.end.resolve(end);
  }
}
