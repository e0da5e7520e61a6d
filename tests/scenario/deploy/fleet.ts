/**
 * Whole agents on a simulated network. Each host has a service with a check, and a handler that deploys it.
 *
 * This fleet is for tests that call an agent or read its state. A test that only types commands belongs in
 * tests/scenario/rollouts, whose judge checks all rules too. There, the same test takes about 1.6 times as long.
 */
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import type { Rollout } from "../../../lib/deploy/leader/rollout.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import type { ScriptOptions, ScriptResult } from "../../../lib/platform/platform.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { nextTurn } from "../../lab/waiting.ts";
import { FakePlatform, pass } from "../../support/fakes/platform.ts";
import type { RolloutRequest } from "../../../lib/deploy/model/request.ts";
import { parseEventHandler } from "../../../lib/agent/config/handler_spec.ts";
import type { JsonObject } from "../../../lib/base/go_json.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";

// An agent loads these modules on demand. The first `import()` of a module takes real time, and time is virtual here.
await import("../../../lib/checks/service_checks.ts");
await import("../../../lib/agent/history/cluster_history.ts");
await import("../../../lib/deploy/leader/rollout.ts");
await import("../../../lib/deploy/status/survey.ts");
await import("../../../lib/agent/diagnosis/agent_diagnosis.ts");

export const CHECK = { tags: { web: "8080" }, command: "check", interval: "2s" };
export const HANDLER = { command: "deploy", events: ["user:deploy"], drain: "2s", retained: true };

/** What a run of the handler does. After `breaks`, it exits with 0, and its service is down; after `crashes`, 5 s later. */
export interface Behaviour {
  readonly ms: number;
  readonly outcome: "works" | "fails" | "breaks" | "crashes";
  readonly exitCode?: number;
  /** Called at its end, unless its agent has ended before. */
  readonly atEnd?: () => void;
}

export interface Run extends Behaviour {
  readonly payload: string;
  readonly atMs: number;
  readonly wasInDns: boolean;
  readonly agent: Agent;
  /** The same agent, if its disk was full at the start. */
  readonly unsavedBy?: Agent;
  readonly env: Readonly<Record<string, string>>;
}

export class FleetHost extends FakePlatform {
  /** The runs of the handler since the host was built. */
  runs: Run[] = [];
  /** The commands of other handlers that have run, with their payloads. */
  readonly others: string[] = [];
  /** When a check has found the service working. */
  passedMs: number[] = [];
  behave: (payload: string) => Behaviour = () => ({ ms: 1_000, outcome: "works" });
  readonly startedMs: number[] = [];
  skewMs = 0;
  /** The service is down, whatever has run. */
  isBroken = false;
  #boots = 0;
  readonly log: string[] = [];
  config: CommandLine = {
    checks: [CHECK],
    eventHandlers: [HANDLER],
    snapshotPath: "/s",
    rejoinAfterLeave: true,
    allowUnencryptedFiles: true,
  };
  agent!: Agent;

  constructor(readonly name: string, readonly ip: string, network: SimNetwork, seed: number) {
    super({ network });
    const { simClock: clock } = this;
    this.random = new SeededRandom(seed, name);
    this.clock = {
      nowMs: () => clock.nowMs(),
      wallMs: () => clock.wallMs() + this.skewMs,
      arm: (timer, delayMs) => clock.arm(timer, delayMs),
      disarm: (timer) => clock.disarm(timer),
    };
  }

  get isRunning(): boolean {
    return this.agent?.serf.state === "alive";
  }

  get payloads(): string[] {
    return this.runs.map(({ payload }) => payload);
  }

  get isInDns(): boolean {
    return this.agent.serf.localMember().tags.has("web");
  }

  override runScript(
    text: string,
    { input, env, onOutput, abort, onReleased }: ScriptOptions,
  ): Promise<ScriptResult> {
    onReleased?.();
    const nowMs = this.clock.nowMs();
    const last = this.runs.at(-1);
    const payload = new TextDecoder().decode(input).trim();
    const result = (isOk: boolean, code = 3) => ({
      failure: isOk ? undefined : `exit status ${code}`,
      inputFailure: undefined,
    });
    if (text === "check") {
      const upMs = last === undefined ? 0 : nowMs - last.atMs - last.ms;
      const works = !this.isBroken && upMs >= 0 && last?.outcome !== "breaks" &&
        (last?.outcome !== "crashes" || upMs < 5_000);
      if (works) this.passedMs.push(nowMs);
      return Promise.resolve(result(works));
    }
    if (text.includes("boot_id")) {
      onOutput(bytesOf(`${this.#boots}\n`.padStart(37, "0")));
      return Promise.resolve(result(true));
    }
    if (!text.startsWith("deploy")) {
      return Promise.resolve(result(this.others.push(`${text} ${payload}`) > 0));
    }
    const { agent } = this;
    const isFull = this.disks.get("/s.deployed")?.capacityBytes < Infinity;
    const run = {
      ...this.behave(payload),
      ...isFull && { unsavedBy: agent },
      agent,
      payload,
      env,
      atMs: nowMs,
      wasInDns: this.isInDns,
    };
    this.runs.push(run);
    onOutput(
      new TextEncoder().encode(
        `fetching\n${run.outcome === "fails" ? "no room for" : "installed"} ${payload}\n`,
      ),
    );
    return new Promise((resolve) => {
      abort?.addEventListener("abort", () => resolve(result(false)));
      this.after(run.ms, () => {
        resolve(result(run.outcome !== "fails" && run.exitCode === undefined, run.exitCode));
        if (agent.serf.state === "alive") run.atEnd?.();
      });
    });
  }

  /** Starts the agent, which tries to join `via` until it succeeds. */
  async start(via?: FleetHost): Promise<void> {
    const settings = readSettings({ nodeName: this.name, bind: this.ip, ...this.config }, this, () => {});
    const logger = new AgentLogger(this.clock, LogLevel.info, (line) => this.log.push(line));
    logger.openGate();
    this.startedMs.push(this.clock.nowMs());
    const agent = this.agent = await Agent.create(
      await resolveConfig(settings, this, () => {}),
      this,
      logger,
    );
    agent.handlers.resume();
    const join = () => {
      if (via === undefined || agent.serf.state !== "alive") return;
      agent.tryJoin([via.ip], false).catch(() => this.clock.arm(new Timer(join), 2_000));
    };
    join();
  }

  /** The agent writes nothing more, and what it has not synced can be lost. */
  cutPower(): void {
    for (const [path, disk] of this.disks) {
      const copy = new SimDisk();
      disk.cutPower(this.random);
      copy.replace(disk.content.slice());
      this.disks.set(path, copy);
    }
    this.agent.shutdown();
  }

  /** Stops the agent as systemd does at a reboot, or at a restart of the agent, and starts it after `awayMs`. */
  async restart(what: "agent" | "host", awayMs: number, via?: FleetHost): Promise<void> {
    const { agent } = this;
    if (!this.isRunning) return;
    if (what === "host") await agent.leave().catch(() => {});
    agent.shutdown();
    if (what === "host") this.#boots++;
    this.after(awayMs, () => this.agent === agent && this.start(via));
  }

  after(delayMs: number, work: () => unknown): void {
    this.clock.arm(new Timer(() => void work()), delayMs);
  }

  /** Changes the configuration for the next start. */
  configure(change: CommandLine): this {
    this.config = { ...this.config, ...change };
    return this;
  }

  reload(...eventHandlers: JsonObject[]): void {
    this.configure({ eventHandlers }).agent.handlers.replace(eventHandlers.map(parseEventHandler));
  }

  setDiskFull(isFull: boolean): void {
    for (const disk of this.disks.values()) disk.capacityBytes = isFull ? disk.content.length : Infinity;
  }

  rebuild(): void {
    this.agent.shutdown();
    this.disks.clear();
    this.largeFiles.disk.files.clear();
    this.runs = [];
  }
}

export class Fleet {
  readonly network: SimNetwork;
  readonly hosts: FleetHost[];

  constructor(size: number, readonly seed = 1) {
    this.network = new SimNetwork(new SimClock(), seed);
    this.hosts = Array.from(
      { length: size },
      (_, i) => new FleetHost(`h${i}`, `10.1.${i >> 8}.${i & 255}`, this.network, seed),
    );
  }

  /** Starts the first `count` hosts, and waits until they are ready. */
  async start(count = this.hosts.length): Promise<this> {
    for (const host of this.hosts.slice(0, count)) {
      await host.start(host === this.hosts[0] ? undefined : this.hosts[0]);
      await this.pass(50);
    }
    await this.pass(15_000);
    return this;
  }

  pass(ms: number): Promise<void> {
    return pass(this.hosts[0]!, ms);
  }

  /** Lets the time pass until `work` has ended. */
  async until<T>(work: Promise<T>): Promise<T> {
    let isOver = false;
    work.finally(() => isOver = true).catch(() => {});
    await nextTurn();
    for (let ms = 0; !isOver; ms += 50) {
      if (ms > 600_000) throw new Error("the work has not ended");
      await this.pass(50);
    }
    return await work;
  }

  plan(
    { agent }: FleetHost,
    payload: string,
    options: Partial<RolloutRequest> = {},
    upload?,
  ): Promise<Rollout> {
    const defaults = {
      filterNodes: [],
      filterTags: new Map(),
      maxFailures: "0",
      checkTimeout: 10_000,
      retain: false,
      namedFiles: upload?.names,
    };
    return this.until(
      agent.deployments.plan({ ...defaults, name: "deploy", payload: bytesOf(payload), ...options }, upload),
    );
  }

  planRollback({ agent }: FleetHost, options = {}): Promise<Rollout> {
    const defaults = { name: "deploy", filterNodes: [], filterTags: new Map(), checkTimeout: 10_000 };
    return this.until(agent.deployments.planRollback({ ...defaults, ...options }));
  }

  async finish(rollout: Rollout): Promise<string[]> {
    rollout.start();
    await this.reach(() => rollout.progress(Infinity).end);
    return rollout.progress(0).results.map(({ member, status, failure }) =>
      `${member} ${status} ${failure}`.trim()
    );
  }

  async rollOut(
    leader: FleetHost,
    payload: string,
    options: Partial<RolloutRequest> = {},
  ): Promise<string[]> {
    return await this.finish(await this.plan(leader, payload, options));
  }

  /** Lets the time pass until the condition holds. */
  async reach(isReached: () => unknown): Promise<void> {
    for (let ms = 0; !isReached(); ms += 50) {
      if (ms > 900_000) throw new Error(`never reached: ${isReached}`);
      await this.pass(50);
    }
  }

  /** From now on, keeps the lowest number of hosts that the DNS of this member has. */
  watchDns(viewer: FleetHost): { least: number } {
    const seen = { least: Infinity };
    const look = () => {
      const serving = viewer.agent.serf.members().filter(({ status, tags }) =>
        status === MemberStatus.alive && tags.has("web")
      );
      seen.least = Math.min(seen.least, serving.length);
      viewer.after(20, look);
    };
    look();
    return seen;
  }

  async deployed({ agent }: FleetHost, name = "", withHistory = false) {
    return await this.until((await agent.deployments.survey()).deployed(name, withHistory));
  }

  retain({ agent }: FleetHost, payload: string, name = "deploy"): Promise<void> {
    return this.until(agent.deployments.retained.send(name, bytesOf(payload)));
  }
}

export function bytesOf(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

/** Starts a fleet whose first host has neither a service nor a handler. @param started how many, without that one. */
export async function startLed(
  size: number,
  change: (hosts: FleetHost[]) => unknown = () => {},
  started = size,
): Promise<[Fleet, FleetHost, ...FleetHost[]]> {
  const fleet = new Fleet(size + 1);
  const [leader, ...hosts] = fleet.hosts;
  leader!.config = { snapshotPath: "/s", allowUnencryptedFiles: true };
  change(hosts);
  return [await fleet.start(started + 1), leader!, ...hosts];
}
