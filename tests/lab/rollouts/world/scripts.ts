/** The scripts that the agent of a simulated host runs: its handlers, their conditions, and its checks. */
import type { RunningScript, ScriptOptions, ScriptResult } from "../../../../lib/platform/platform.ts";
import type { Application, Release } from "./application.ts";
import { CONDITION, type HandlerSpec, type HostSpec, kindOf, PREPARATION, servicesOf } from "./host_spec.ts";
import type { Program } from "./program.ts";
import type { SlowFilePorts } from "./slow_disk.ts";
import type { Spans } from "./spans.ts";
import type { Stage } from "./stage.ts";

const ACTIVE_KINDS = ["deploy", "configure", "reboot"];

/** Every shell gets the lowest free ID from here on, so IDs are reused all the time. */
const FIRST_PID = 100;

interface Shell extends RunningScript {
  readonly kill: AbortController;
  isReleased: boolean;
}

/** `aborted` by an agent, or `cut` by the end of the agent or a power failure. */
type Outcome = "running" | "ok" | "failed" | "aborted" | "cut";

/** One run of a handler that does something. */
export interface RunOn<Host> {
  readonly number: number;
  readonly host: Host;
  readonly handler: HandlerSpec;
  readonly name: string;
  readonly payload: string;
  /** What it has found in `SERF_FILES`. */
  readonly files: ReadonlyMap<string, Uint8Array> | undefined;
  readonly release: Release;
  readonly services: readonly string[];
  /** The host's disk and the agent's process. */
  readonly image: number;
  readonly agent: Program;
  readonly hadFullDisk: boolean;
  readonly wasListed: boolean;
  readonly startMs: number;
  endMs: number;
  /** The end of the restart that it has asked for; else as `endMs`. */
  backMs: number;
  outcome: Outcome;
}

/** What the scripts read and change on their host. */
interface Machine<Host> {
  readonly name: string;
  readonly spec: HostSpec;
  readonly application: Application;
  readonly agent: Program | undefined;
  readonly largeFiles: SlowFilePorts;
  readonly listed: ReadonlyMap<string, Spans>;
  readonly image: number;
  readonly hasFullDisk: boolean;
  readonly handlerFault: "fails" | "hangs" | undefined;
  readonly runs: RunOn<Host>[];
  readonly skips: { readonly payload: string; readonly atMs: number }[];
  needs(payload: string): boolean;
  canPrepare(): boolean;
  beforeRun(payload: string, files: RunOn<Host>["files"]): void;
  releaseOf(version: string): Release;
  look(): void;
}

type OnRestart = (what: "agent" | "host", agent: Program) => void;

export class Scripts<Host extends Machine<Host>> {
  /** Makes the id of the host's present boot. */
  boots = 0;
  readonly #stage: Stage;
  readonly #host: Host;
  readonly #onRestart: OnRestart;
  readonly #running = new Map<RunOn<Host>, (outcome: Outcome) => void>();
  /** The shells that can outlive their agent, by process ID. */
  readonly shells = new Map<number, Shell>();
  #spawned = 0;

  /** @param onRestart is called when a handler has asked for a restart. */
  constructor(stage: Stage, host: Host, onRestart: OnRestart) {
    this.#stage = stage;
    this.#host = host;
    this.#onRestart = onRestart;
  }

  get isRunning(): boolean {
    return this.#running.size > 0;
  }

  run(script: string, options: ScriptOptions): Promise<ScriptResult> {
    return this.#host.spec.isUnmanaged && options.beforeRelease
      ? this.#runInShell(script, options)
      : this.#run(script, options);
  }

  async #runInShell(script: string, options: ScriptOptions): Promise<ScriptResult> {
    let pid = FIRST_PID;
    while (this.shells.has(pid)) pid++;
    const kill = new AbortController();
    const shell = { identity: `${++this.#spawned}`, hasStartedAgent: false, kill, isReleased: false };
    this.shells.set(pid, shell);
    await options.beforeRelease!(pid);
    if (this.shells.get(pid) !== shell) return resultOf(1);
    shell.isReleased = true;
    options.abort?.addEventListener("abort", () => kill.abort());
    const result = options.abort?.aborted
      ? resultOf(1)
      : await this.#run(script, { ...options, abort: kill.signal });
    this.shells.delete(pid);
    return result;
  }

  #run(script: string, options: ScriptOptions): Promise<ScriptResult> {
    options.onReleased?.();
    const handler = this.#host.spec.handlers.find((each) => kindOf(each) === script.split(" ")[0]);
    if (handler !== undefined && ACTIVE_KINDS.includes(kindOf(handler))) {
      return this.#handle(handler, options);
    }
    if (script === CONDITION) return Promise.resolve(this.#testCondition(payloadOf(options)));
    if (script === PREPARATION) return Promise.resolve(resultOf(this.#host.canPrepare() ? 0 : 1));
    if (script.includes("boot_id")) print(options, `${this.boots}`.padStart(36, "0"));
    const fails = script.startsWith("check ") && !this.#host.application.answers(Number(script.slice(6)));
    return Promise.resolve(resultOf(fails ? 1 : 0));
  }

  /** Lets the handlers that hang fail. */
  endHangs(): void {
    for (const [run, end] of this.#running) if (run.release.handler === "hangs") end("failed");
  }

  /** The agent has ended. Its handlers end with it, unless the host is unmanaged and still has power. */
  cut(hasPower: boolean): void {
    for (const [pid, { isReleased }] of this.shells) if (!isReleased) this.shells.delete(pid);
    for (const [{ handler }, end] of this.#running) {
      if (!hasPower || !this.#host.spec.isUnmanaged || handler.restarts !== undefined) end("cut");
    }
  }

  #testCondition(payload: string): ScriptResult {
    if (this.#host.needs(payload)) return resultOf(0);
    this.#tell(`only_if skips ${payload}`);
    this.#host.skips.push({ payload, atMs: this.#stage.nowMs });
    return resultOf(99);
  }

  #handle(handler: HandlerSpec, options: ScriptOptions): Promise<ScriptResult> {
    this.#host.beforeRun(payloadOf(options), this.#filesOf(options));
    const run = this.#newRun(handler, options);
    const { runMs, handler: plan } = run.release;
    const { promise, resolve } = Promise.withResolvers<ScriptResult>();
    const end = (outcome: Outcome) => {
      if (!this.#running.delete(run)) return;
      this.#finish(run, outcome);
      resolve(resultOf(outcome !== "ok" ? 3 : plan === "needsNoRestart" && handler.restarts ? 99 : 0));
    };
    this.#host.runs.push(run);
    this.#running.set(run, end);
    this.#tell(`run #${run.number} begins: ${run.name} ${run.payload}`);
    print(options, `run #${run.number} of ${run.payload}`);
    options.abort?.addEventListener("abort", () => end("aborted"));
    if (plan !== "hangs") this.#stage.after(runMs, () => end(plan === "fails" ? "failed" : "ok"));
    return promise;
  }

  #newRun(handler: HandlerSpec, options: ScriptOptions): RunOn<Host> {
    const { env } = options;
    const payload = payloadOf(options);
    const services = servicesOf(this.#host.spec, handler);
    const fault = kindOf(handler) === "deploy" ? this.#host.handlerFault : undefined;
    this.#host.look();
    return {
      number: this.#stage.nextRunNumber(),
      host: this.#host,
      handler,
      name: env["SERF_USER_EVENT"]!,
      payload,
      files: this.#filesOf(options),
      release: { ...this.#host.releaseOf(payload), ...fault && { handler: fault } },
      services,
      image: this.#host.image,
      agent: this.#host.agent!,
      hadFullDisk: this.#host.hasFullDisk,
      wasListed: services.some((service) => this.#host.listed.get(service)!.isOn),
      startMs: this.#stage.nowMs,
      endMs: Infinity,
      backMs: Infinity,
      outcome: "running",
    };
  }

  #filesOf({ env }: ScriptOptions): RunOn<Host>["files"] {
    const directory = env["SERF_FILES"];
    return directory === undefined ? undefined : this.#host.largeFiles.disk.filesIn(directory);
  }

  #finish(run: RunOn<Host>, outcome: Outcome): void {
    const { handler, payload, release } = run;
    const restarts = outcome === "ok" && release.handler !== "needsNoRestart" ? handler.restarts : undefined;
    run.outcome = outcome;
    run.endMs = this.#stage.nowMs;
    if (restarts === undefined) run.backMs = run.endMs;
    this.#tell(`run #${run.number} ends: ${outcome}`);
    if (outcome !== "ok") return;
    if (kindOf(handler) === "deploy") this.#host.application.install(payload, handler.services);
    if (kindOf(handler) === "configure") this.#host.application.restart(handler.services);
    if (restarts !== undefined) this.#onRestart(restarts, run.agent);
  }

  #tell(text: string): void {
    this.#stage.tell(this.#host.name, text);
  }
}

function payloadOf({ input }: ScriptOptions): string {
  return new TextDecoder().decode(input).trim();
}

function print({ onOutput }: ScriptOptions, line: string): void {
  onOutput(new TextEncoder().encode(`${line}\n`));
}

function resultOf(exitCode: number): ScriptResult {
  return { failure: exitCode === 0 ? undefined : `exit status ${exitCode}`, inputFailure: undefined };
}
