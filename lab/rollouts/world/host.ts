/** A simulated host: its agent, its application, the scripts that the agent runs, and what can happen to all three. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import type { ScriptOptions, ScriptResult } from "../../../lib/platform/platform.ts";
import type { SimNetwork } from "../../../lib/sim/sim_network.ts";
import type { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { decodeReply, encodeQuery } from "../../dns_client.ts";
import { MemoryFilePorts } from "../../files/memory_disk.ts";
import { Application, FIRST_VERSION, GOOD, type Release } from "./application.ts";
import { configOf, type HandlerSpec, type HostSpec, kindOf, servicesOf } from "./host_spec.ts";
import { type Computer, Program } from "./program.ts";
import { Spans } from "./spans.ts";
import type { Stage } from "./stage.ts";

const CONFIG_PATH = "/serf.json";
export const REBOOT_MS = 20_000;
const AGENT_RESTART_MS = 300;
const ACTIVE_KINDS = ["deploy", "configure", "reboot"];

/** One run of a handler that does something. */
export interface Run {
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
  /** `aborted` by the agent, or `cut` by the end of the agent. */
  outcome: "running" | "ok" | "failed" | "aborted" | "cut";
}

export class Host implements Computer {
  readonly name: string;
  readonly network: SimNetwork;
  readonly random: SeededRandom;
  readonly skewMs: number;
  readonly texts = new Map<string, string>();
  readonly disks = new Map<string, SimDisk>();
  readonly largeFiles = new MemoryFilePorts((directory) => this.texts.set(directory, ""));
  readonly application: Application;
  readonly runs: Run[] = [];
  /** When its agent ran. */
  readonly up = new Spans();
  /** When its agent was paused or away, unless a handler had asked for that. */
  readonly troubled = new Spans();
  /** For each service, when the host was in its own agent's DNS, and when an operator had drained it. */
  readonly listed = new Map<string, Spans>();
  readonly drained = new Map<string, Spans>();
  agent: Program | undefined;
  bootedMs = -3_600_000;
  /** Counts how often the host was built. */
  image = 0;
  builtMs = 0;
  /** When its configuration first changed. */
  reconfiguredMs = Infinity;
  hasFullDisk = false;
  /** True if each deployment fails, or hangs, on this host. */
  handlerFault: "fails" | "hangs" | undefined;
  /** True from a handler's request for a restart to the start of the next agent. */
  isRestarting = false;
  isTerminated = false;
  /** The possible times from the end of a handler to the restart that it has asked for. */
  restartDelaysMs = [60, 500, 4_000];
  readonly #stage: Stage;
  readonly #running = new Map<Run, (outcome: Run["outcome"]) => void>();
  #isOn = false;
  #boots = 0;
  #hasLogged = false;

  constructor(stage: Stage, public spec: HostSpec, readonly ip: string) {
    this.#stage = stage;
    this.name = spec.name;
    this.network = stage.network;
    this.random = new SeededRandom(stage.seed, spec.name);
    this.skewMs = spec.skewMs ?? 0;
    this.application = new Application(spec.copies, {
      nowMs: () => stage.nowMs,
      after: (delayMs, work) => stage.after(delayMs, work),
      releaseOf: (version) => this.releaseOf(version),
      onChanged: (service, answers) => this.#tell(`${service} ${answers ? "answers" : "is down"}`),
      onCrashed: () => spec.isSidecar && this.leave(),
    });
    for (const { service } of spec.copies) {
      this.listed.set(service, new Spans());
      this.drained.set(service, new Spans());
    }
  }

  get isUp(): boolean {
    return this.up.isOn;
  }

  get isBusy(): boolean {
    return this.#running.size > 0 || this.isRestarting;
  }

  get payloads(): string[] {
    return this.runs.map(({ payload }) => payload);
  }

  releaseOf(version: string): Release {
    const release = this.#stage.releases.get(version) ?? GOOD;
    return release.hosts?.includes(this.name) === false ? GOOD : release;
  }

  /** Boots the host if it is off, and starts its agent. */
  start(): void {
    if (this.isUp || this.isTerminated) return;
    if (!this.#isOn) this.application.restart();
    this.#isOn = true;
    this.#writeConfig();
    const agent = new Program(this, ["agent", `-config-file=${CONFIG_PATH}`], (line) => this.#onLog(line));
    this.agent = agent;
    this.up.set(true, this.#stage.nowMs);
    this.troubled.set(false, this.#stage.nowMs);
    this.isRestarting = false;
    for (const run of this.runs) {
      if (run.outcome === "ok") run.backMs = Math.min(run.backMs, this.#stage.nowMs);
    }
    this.#tell("the agent starts");
    void agent.ended.then(() => this.#onEnded(agent));
  }

  /** Changes the configuration, and lets the agent reload it. */
  reconfigure(change: Partial<Pick<HostSpec, "handlers" | "tags">>): void {
    this.spec = { ...this.spec, ...change };
    this.reconfiguredMs = Math.min(this.reconfiguredMs, this.#stage.nowMs);
    this.#writeConfig();
    this.agent?.signal("SIGHUP");
  }

  leave(): void {
    this.#trouble("the agent leaves");
    this.agent?.signal("SIGINT");
  }

  killAgent(): void {
    this.#trouble("the agent is killed");
    this.#kill();
  }

  pause(durationMs: number): void {
    const { agent } = this;
    this.#trouble(`the agent is paused for ${durationMs / 1_000} s`);
    agent?.pause(durationMs);
    this.#stage.after(durationMs, () => {
      if (agent?.process.alive && !agent.process.blocked) this.troubled.set(false, this.#stage.nowMs);
    });
  }

  /** What the agent has not synced can be lost. */
  cutPower(): void {
    this.#trouble("loses power");
    for (const disk of this.disks.values()) disk.cutPower(this.random);
    this.#powerOff();
  }

  terminate(): void {
    this.cutPower();
    this.#tell("is terminated");
    this.isTerminated = true;
    this.isRestarting = false;
  }

  /** Leaves the host off, with a new disk. */
  rebuild(): void {
    this.cutPower();
    this.#tell("gets a new disk");
    this.image++;
    this.builtMs = this.#stage.nowMs + 1;
    this.hasFullDisk = false;
    this.disks.clear();
    this.largeFiles.disk.files.clear();
    this.largeFiles.disk.capacityBytes = Infinity;
    this.application.install(FIRST_VERSION);
    this.application.stop();
    for (const spans of this.drained.values()) spans.set(false, this.#stage.nowMs);
  }

  setDiskFull(isFull: boolean): void {
    if (isFull !== this.hasFullDisk) this.#tell(isFull ? "the disk is full" : "the disk has room");
    this.hasFullDisk = isFull;
    for (const disk of this.disks.values()) disk.capacityBytes = isFull ? disk.content.length : Infinity;
    this.largeFiles.disk.capacityBytes = isFull ? 0 : Infinity;
  }

  /** Lets the handlers that hang fail. */
  endHangs(): void {
    for (const [run, end] of this.#running) if (run.release.handler === "hangs") end("failed");
  }

  /** The copies of a service in the DNS of this host's agent, such as `web1:8080`. */
  resolve(service: string): string[] {
    const reply = this.agent?.askDns(queryFor(service));
    const records = reply === undefined ? [] : decodeReply(reply).answers;
    return records.map(({ data }) => data as { target: string; port: number })
      .map(({ target, port }) => `${target.split(".")[0]}:${port}`).sort();
  }

  /** Notes whether the host is in its own DNS. An agent logs each change of a member, so it is asked only after a line. */
  look(): void {
    if (!this.#hasLogged) return;
    this.#hasLogged = false;
    for (const [service, spans] of this.listed) {
      const isListed = this.resolve(service).some((copy) => copy.startsWith(`${this.name}:`));
      if (spans.set(isListed, this.#stage.nowMs)) {
        this.#tell(`${service} ${isListed ? "enters" : "leaves"} DNS`);
      }
    }
  }

  runScript(script: string, options: ScriptOptions): Promise<ScriptResult> {
    const handler = this.spec.handlers.find((each) => kindOf(each) === script.split(" ")[0]);
    if (handler !== undefined && ACTIVE_KINDS.includes(kindOf(handler))) {
      return this.#handle(handler, options);
    }
    if (script.includes("boot_id")) print(options, `${this.#boots}`.padStart(36, "0"));
    const fails = script.startsWith("check ") && !this.application.answers(Number(script.slice(6)));
    return Promise.resolve(resultOf(fails ? 1 : 0));
  }

  #handle(handler: HandlerSpec, options: ScriptOptions): Promise<ScriptResult> {
    const run = this.#newRun(handler, options);
    const { runMs, handler: plan } = run.release;
    const { promise, resolve } = Promise.withResolvers<ScriptResult>();
    const end = (outcome: Run["outcome"]) => {
      if (!this.#running.delete(run)) return;
      this.#finish(run, outcome);
      resolve(resultOf(outcome !== "ok" ? 3 : plan === "needsNoRestart" && handler.restarts ? 99 : 0));
    };
    this.runs.push(run);
    this.#running.set(run, end);
    this.#tell(`run #${run.number} begins: ${run.name} ${run.payload}`);
    print(options, `run #${run.number} of ${run.payload}`);
    options.abort?.addEventListener("abort", () => end("aborted"));
    if (plan !== "hangs") this.#stage.after(runMs, () => end(plan === "fails" ? "failed" : "ok"));
    return promise;
  }

  #newRun(handler: HandlerSpec, { env, input }: ScriptOptions): Run {
    const payload = new TextDecoder().decode(input).trim();
    const services = servicesOf(this.spec, handler);
    const fault = kindOf(handler) === "deploy" ? this.handlerFault : undefined;
    this.look();
    return {
      number: this.#stage.nextRunNumber(),
      host: this,
      handler,
      name: env["SERF_USER_EVENT"]!,
      payload,
      files: env["SERF_FILES"] === undefined ? undefined : this.largeFiles.disk.filesIn(env["SERF_FILES"]),
      release: { ...this.releaseOf(payload), ...fault && { handler: fault } },
      services,
      image: this.image,
      agent: this.agent!,
      hadFullDisk: this.hasFullDisk,
      wasListed: services.some((service) => this.listed.get(service)!.isOn),
      startMs: this.#stage.nowMs,
      endMs: Infinity,
      backMs: Infinity,
      outcome: "running",
    };
  }

  #finish(run: Run, outcome: Run["outcome"]): void {
    const { handler, payload, release } = run;
    const restarts = outcome === "ok" && release.handler !== "needsNoRestart" ? handler.restarts : undefined;
    run.outcome = outcome;
    run.endMs = this.#stage.nowMs;
    if (restarts === undefined) run.backMs = run.endMs;
    this.#tell(`run #${run.number} ends: ${outcome}`);
    if (outcome !== "ok") return;
    if (kindOf(handler) === "deploy") this.application.install(payload, handler.services);
    if (kindOf(handler) === "configure") this.application.restart(handler.services);
    if (restarts !== undefined) void this.#restart(restarts, run.agent);
  }

  /** As systemd does it: the agent leaves before a reboot, and only stops before its own restart. */
  async #restart(what: "agent" | "host", agent: Program): Promise<void> {
    const delayMs = this.restartDelaysMs[this.random.below(this.restartDelaysMs.length)]!;
    this.isRestarting = true;
    this.#stage.after(delayMs, () => agent.signal(what === "host" ? "SIGINT" : "SIGTERM"));
    await agent.ended;
    if (this.agent !== agent) return;
    if (what === "host") this.#powerOff();
    this.#stage.after(
      what === "host" ? REBOOT_MS : AGENT_RESTART_MS,
      () => this.agent === agent && this.start(),
    );
  }

  #powerOff(): void {
    this.#kill();
    this.application.stop();
    this.#isOn = false;
    this.#boots++;
    this.bootedMs = this.#stage.nowMs;
  }

  #kill(): void {
    this.agent?.kill();
    if (this.agent !== undefined) this.#onEnded(this.agent);
  }

  #onEnded(agent: Program): void {
    if (agent !== this.agent || !this.up.set(false, this.#stage.nowMs)) return;
    if (agent.crash !== undefined) this.#stage.crashes.push(`${this.name}: ${Deno.inspect(agent.crash)}`);
    this.#tell("the agent has ended");
    if (!this.isRestarting) this.troubled.set(true, this.#stage.nowMs);
    // Promises of the ended process can still run, but must write nothing.
    for (const disk of this.disks.values()) disk.open();
    this.largeFiles.disk.open();
    for (const end of this.#running.values()) end("cut");
    this.#hasLogged = true;
    this.look();
  }

  #onLog(line: string): void {
    this.#hasLogged = true;
    this.#stage.tell(this.name, line, true);
    if (/internal error|TypeError/.test(line)) this.#stage.crashes.push(`${this.name}: ${line}`);
  }

  #writeConfig(): void {
    const others = this.#stage.addresses.filter((ip) => ip !== this.ip);
    this.texts.set(CONFIG_PATH, configOf(this.spec, this.ip, others));
  }

  #trouble(text: string): void {
    this.#tell(text);
    this.troubled.set(true, this.#stage.nowMs);
  }

  #tell(text: string): void {
    this.#stage.tell(this.name, text);
  }
}

const queries = new Map<string, Uint8Array>();

function queryFor(service: string): Uint8Array {
  if (!queries.has(service)) {
    queries.set(service, encodeQuery(`_${service}._tcp.serf`, "SRV", { udpPayloadSize: 4_096 }));
  }
  return queries.get(service)!;
}

function print({ onOutput }: ScriptOptions, line: string): void {
  onOutput(new TextEncoder().encode(`${line}\n`));
}

function resultOf(exitCode: number): ScriptResult {
  return { failure: exitCode === 0 ? undefined : `exit status ${exitCode}`, inputFailure: undefined };
}
