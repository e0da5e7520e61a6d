/** A simulated machine of the doctor's campaign: its files, its application, and a whole agent. */
import { Agent } from "../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { AgentOutput } from "../../../lib/agent/log/agent_output.ts";
import type { Address } from "../../../lib/base/address.ts";
import { assert } from "../../../lib/base/assert.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { AgentJoins } from "../../../lib/daemon/join/agent_joins.ts";
import { type AgentProcess, joinAtStart, reportProcess, startDns } from "../../../lib/daemon/listeners.ts";
import { Reloader } from "../../../lib/daemon/reloader.ts";
import { ServiceManager } from "../../../lib/daemon/service_manager.ts";
import type { SimProcess } from "../../../lib/sim/sim_process.ts";
import type { SimWorld } from "../../../lib/sim/sim_world.ts";
import { Hardware, ProcessPlatform } from "./process_platform.ts";

// An agent loads these modules on demand. The first `import()` of a module takes real time, and time is virtual here.
import "../../../lib/agent/diagnosis/agent_diagnosis.ts";
import "../../../lib/agent/diagnosis/unbound_copies.ts";
import "../../../lib/agent/history/cluster_history.ts";
import "../../../lib/daemon/validate/running_warnings.ts";
import "../../../lib/deploy/leader/rollout.ts";
import "../../../lib/deploy/status/survey.ts";
import "../../../lib/dns/dns_server.ts";
import "../../../lib/checks/closed_copies.ts";
import "../../../lib/checks/service_checks.ts";

export const CONFIG_DIRECTORY = "/etc/serf";

/** Options as in a configuration file. Undefined removes one. */
export type Options = Readonly<Record<string, unknown>>;

export class Machine extends Hardware {
  /** Set this to collect the agents' log in {@linkcode log}. */
  keepsLog = false;
  log = "";
  /** True if the latest agent exited because `start_join` failed. */
  hasFailedToJoin = false;
  readonly #world: SimWorld;
  #starts = 0;
  #platform: ProcessPlatform | undefined;
  #agent: Agent | undefined;

  /** @param address the one that the machine uses from its next start on. */
  constructor(world: SimWorld, readonly name: string, public address: Address) {
    super();
    this.#world = world;
  }

  /** The name that the faults of the network use for this machine. */
  get host(): string {
    return this.address.toString();
  }

  get running(): boolean {
    return this.#agent !== undefined && this.process.alive;
  }

  /** This and the next two belong to the last start. */
  get agent(): Agent {
    assert(this.#agent !== undefined, `${this.name} has no agent`);
    return this.#agent;
  }

  get platform(): ProcessPlatform {
    assert(this.#platform !== undefined, `${this.name} was never started`);
    return this.#platform;
  }

  get process(): SimProcess {
    return this.platform.process;
  }

  /** Edits a configuration file, or creates it. */
  configure(changes: Options, file = "serf.json"): void {
    const path = `${CONFIG_DIRECTORY}/${file}`;
    const before = this.files.stat(path) === undefined ? {} : JSON.parse(this.files.readText(path));
    this.files.set(path, JSON.stringify({ ...before, ...changes }));
  }

  /** Starts what `serf agent` starts, without the servers for RPC and HTTP. It takes no virtual time. */
  async start(): Promise<void> {
    const { seed, network } = this.#world;
    const random = new SeededRandom(seed, `${this.name} at ${this.host}, start ${this.#starts++}`);
    const platform = new ProcessPlatform(this, network, this.address, random);
    this.#platform = platform;
    this.#agent = undefined;
    this.hasFailedToJoin = false;
    const logger = this.keepsLog
      ? new AgentLogger(platform.clock, LogLevel.info, (text) => this.log += text)
      : new AgentLogger(platform.clock, LogLevel.error, () => {});
    const process = await createProcess(platform, { nodeName: this.name, bind: this.host }, logger);
    const { agent } = process;
    const reloader = new Reloader(process, Promise.resolve());
    agent.reload = () => reloader.reload();
    reportProcess(process);
    await startDns(process, () => reloader.settings);
    agent.handlers.resume();
    void joinAtStart(process).then(() => new AgentJoins(process, () => {}).start(), () => {
      if (!platform.process.alive || agent.serf.state !== "alive") return;
      this.hasFailedToJoin = true;
      this.shutdown();
    });
    this.#agent = agent;
  }

  /** Ends the process as `kill -9` does. */
  crash(): void {
    this.platform.kill();
  }

  /** Ends the agent in an orderly way, but without a leave. */
  shutdown(): void {
    this.agent.shutdown();
    this.crash();
  }
}

async function createProcess(
  platform: ProcessPlatform,
  flags: AgentProcess["commandLine"],
  logger: AgentLogger,
): Promise<AgentProcess> {
  const say = () => {};
  const commandLine = { ...flags, configPaths: [CONFIG_DIRECTORY] };
  const settings = readSettings(commandLine, platform, say);
  const config = await resolveConfig(settings, platform, say);
  logger.openGate();
  const output = new AgentOutput(platform.ui, platform.clock);
  const service = await ServiceManager.open(platform, logger);
  const agent = await Agent.create(config, platform, logger);
  return { commandLine, settings, config, agent, logger, output, platform, say, service, tokens: undefined };
}
