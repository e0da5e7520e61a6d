/** A simulated host: its agent, its application, and what can happen to both. */
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import type { RunningScript, ScriptOptions, ScriptResult } from "../../../../lib/platform/platform.ts";
import type { SimNetwork } from "../../../../lib/sim/sim_network.ts";
import type { SimDisk } from "../../../../lib/sim/sim_storage.ts";
import { decodeReply, encodeQuery } from "../../dns_client.ts";
import { Application, FIRST_VERSION, GOOD, type Release } from "./application.ts";
import { configOf, type HostSpec } from "./host_spec.ts";
import type { LateRequests } from "./late_requests.ts";
import { type Computer, type Executable, Program } from "./program.ts";
import { type RunOn, Scripts } from "./scripts.ts";
import { SlowFilePorts } from "./slow_disk.ts";
import { Spans } from "./spans.ts";
import type { Stage } from "./stage.ts";

const CONFIG_PATH = "/serf.json";
export const REBOOT_MS = 20_000;
const AGENT_RESTART_MS = 300;

export type Run = RunOn<Host>;

export class Host implements Computer {
  readonly name: string;
  readonly network: SimNetwork;
  readonly late: LateRequests;
  readonly random: SeededRandom;
  readonly texts = new Map<string, string>();
  readonly disks = new Map<string, SimDisk>();
  readonly largeFiles: SlowFilePorts;
  readonly application: Application;
  readonly runs: Run[] = [];
  /** The payloads for which `only_if` has said that no run is needed. */
  readonly skips: { readonly payload: string; readonly atMs: number }[] = [];
  /** When its agent ran. */
  readonly up = new Spans();
  /** When its agent was paused or away, unless a handler had asked for that. */
  readonly troubled = new Spans();
  /** When its agent was leaving the cluster for a reboot that a handler had asked for. */
  readonly leaving = new Spans();
  /** When its agent was away without having begun to leave. */
  readonly crashed = new Spans();
  /** When its disk was full, or has lost files. */
  readonly diskFaults = new Spans();
  /** Its configurations, each with the time from which it has applied. */
  readonly specs: { readonly spec: HostSpec; readonly fromMs: number }[];
  /** For each service, when the host was in its own agent's DNS, and when an operator had drained it. */
  readonly listed = new Map<string, Spans>();
  readonly drained = new Map<string, Spans>();
  agent: Program | undefined;
  oldExecutable: Executable | undefined;
  /** Since when it has this version of the program. */
  upgradedMs = -Infinity;
  /** How far its clock is ahead. */
  skewMs: number;
  /** True if its clock is wrong, or has been. */
  hadWrongClock: boolean;
  /** What `only_if` answers. */
  needs = (_payload: string): boolean => true;
  /** Whether `prepare` succeeds. */
  canPrepare = (): boolean => true;
  /** Is called when a handler begins. It can still set `handlerFault` for this run. */
  beforeRun = (_payload: string, _files: Run["files"]): void => {};
  bootedMs = -3_600_000;
  /** The times at which the host was built. */
  readonly buildsMs = [0];
  /** When its configuration first changed. */
  reconfiguredMs = Infinity;
  /** True if each deployment fails, or hangs, on this host. */
  handlerFault: "fails" | "hangs" | undefined;
  /** True from a handler's request for a restart to the start of the next agent. */
  isRestarting = false;
  isTerminated = false;
  /** The possible times from the end of a handler to the restart that it has asked for. */
  restartDelaysMs = [60, 500, 4_000];
  readonly #stage: Stage;
  readonly #scripts: Scripts<Host>;
  #isOn = false;
  #hasLogged = false;
  #isLeaving = false;

  constructor(stage: Stage, public spec: HostSpec, readonly ip: string) {
    this.#stage = stage;
    this.name = spec.name;
    this.specs = [{ spec, fromMs: -Infinity }];
    this.network = stage.network;
    this.late = stage.late;
    this.random = new SeededRandom(stage.seed, spec.name);
    this.skewMs = spec.skewMs ?? 0;
    this.hadWrongClock = this.skewMs !== 0;
    this.largeFiles = new SlowFilePorts(stage, (directory) => this.texts.set(directory, ""));
    this.#scripts = new Scripts<Host>(stage, this, (what, agent) => void this.#restart(what, agent));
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

  /** Counts how often the host was built anew. */
  get image(): number {
    return this.buildsMs.length - 1;
  }

  get builtMs(): number {
    return this.buildsMs.at(-1)!;
  }

  get hasFullDisk(): boolean {
    return this.diskFaults.isOn;
  }

  get isBusy(): boolean {
    return this.#scripts.isRunning || this.isRestarting;
  }

  get payloads(): string[] {
    return this.runs.map(({ payload }) => payload);
  }

  /** The configurations that it has had in this period. */
  specsIn(fromMs: number, untilMs: number): HostSpec[] {
    const first = this.specs.findLastIndex((each) => each.fromMs <= fromMs);
    return this.specs.slice(first).filter((each) => each.fromMs <= untilMs).map(({ spec }) => spec);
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
    this.crashed.set(false, this.#stage.nowMs);
    this.isRestarting = this.#isLeaving = false;
    for (const run of this.runs) {
      if (run.outcome === "ok") run.backMs = Math.min(run.backMs, this.#stage.nowMs);
    }
    this.#tell("the agent starts");
    void agent.ended.then(() => this.#onEnded(agent));
  }

  /** Changes the configuration, and lets the agent reload it. */
  reconfigure(change: Partial<Pick<HostSpec, "handlers" | "tags" | "options">>): void {
    this.spec = { ...this.spec, ...change };
    this.specs.push({ spec: this.spec, fromMs: this.#stage.nowMs });
    this.reconfiguredMs = Math.min(this.reconfiguredMs, this.#stage.nowMs);
    this.#writeConfig();
    this.agent?.signal("SIGHUP");
  }

  /** Steps the wall clock, as NTP or an operator does. */
  setClock(skewMs: number): void {
    this.#tell(`the clock is now ${skewMs / 1_000} s ahead`);
    this.skewMs = skewMs;
    this.hadWrongClock ||= skewMs !== 0;
    if (this.agent !== undefined) this.agent.process.wallSkewMs = skewMs;
  }

  /** Call it before the first start. */
  installOld(executable: Executable): void {
    this.oldExecutable = executable;
    this.upgradedMs = Infinity;
  }

  /** Installs this version of the program in place of the old one, and restarts the agent as its package does. */
  async upgrade(): Promise<void> {
    this.oldExecutable = undefined;
    this.upgradedMs = this.#stage.nowMs;
    await this.#restartAgent("the agent is upgraded");
  }

  async downgrade(executable: Executable): Promise<void> {
    this.installOld(executable);
    await this.#restartAgent("the agent is downgraded");
  }

  async #restartAgent(why: string): Promise<void> {
    const { agent } = this;
    if (!this.isUp) return;
    this.#trouble(why);
    agent!.signal("SIGTERM");
    await agent!.ended;
    this.#stage.after(AGENT_RESTART_MS, () => this.start());
  }

  /** Kills the agent, and deletes one of its files. */
  loseFile(path: string): void {
    this.killAgent();
    this.disks.delete(path);
    if (this.diskFaults.set(true, this.#stage.nowMs)) this.diskFaults.set(false, this.#stage.nowMs);
  }

  leave(): void {
    this.#trouble("the agent leaves");
    this.#isLeaving = true;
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
    this.buildsMs.push(this.#stage.nowMs + 1);
    this.disks.clear();
    this.largeFiles.disk.files.clear();
    this.setDiskFull(false);
    this.application.install(FIRST_VERSION);
    this.application.stop();
    for (const spans of this.drained.values()) spans.set(false, this.#stage.nowMs);
  }

  setDiskFull(isFull: boolean): void {
    if (isFull !== this.hasFullDisk) this.#tell(isFull ? "the disk is full" : "the disk has room");
    this.diskFaults.set(isFull, this.#stage.nowMs);
    for (const disk of this.disks.values()) disk.capacityBytes = isFull ? disk.content.length : Infinity;
    this.largeFiles.disk.capacityBytes = isFull ? 0 : Infinity;
  }

  /** Lets the handlers that hang fail. */
  endHangs(): void {
    this.#scripts.endHangs();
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
    return this.#scripts.run(script, options);
  }

  findScript(pid: number): RunningScript | undefined {
    return this.#scripts.shells.get(pid);
  }

  killScript(pid: number): Promise<void> {
    return Promise.resolve(this.#scripts.shells.get(pid)?.kill.abort());
  }

  /** As systemd does it: the agent leaves before a reboot, and only stops before its own restart. */
  async #restart(what: "agent" | "host", agent: Program): Promise<void> {
    const delayMs = this.restartDelaysMs[this.random.below(this.restartDelaysMs.length)]!;
    this.isRestarting = true;
    this.#stage.after(delayMs, () => what === "host" ? this.#leaveForReboot(agent) : agent.signal("SIGTERM"));
    await agent.ended;
    if (this.agent !== agent) return;
    if (what === "host") this.#powerOff();
    this.#stage.after(
      what === "host" ? REBOOT_MS : AGENT_RESTART_MS,
      () => this.agent === agent && this.start(),
    );
  }

  #leaveForReboot(agent: Program): void {
    if (agent === this.agent && this.isUp) this.leaving.set(true, this.#stage.nowMs);
    agent.signal("SIGINT");
  }

  #powerOff(): void {
    this.#kill();
    this.#scripts.cut(false);
    this.application.stop();
    this.#isOn = false;
    this.#scripts.boots++;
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
    if (!this.#isLeaving && !this.leaving.isOn) this.crashed.set(true, this.#stage.nowMs);
    this.leaving.set(false, this.#stage.nowMs);
    if (!this.isRestarting) this.troubled.set(true, this.#stage.nowMs);
    // Promises of the ended process can still run, but must write nothing.
    for (const disk of this.disks.values()) disk.open();
    this.largeFiles.disk.open();
    this.#scripts.cut(true);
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
    // Encryption would slow the simulation down.
    const options = { allow_unencrypted_files: true, ...this.spec.options };
    this.texts.set(CONFIG_PATH, configOf({ ...this.spec, options }, this.ip, others));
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
