/** An agent with checks, in virtual time. Its commands pass or fail as the test says. */
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import type { ScriptOptions, ScriptResult } from "../../../lib/platform/platform.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

// An agent loads these modules on demand. The first `import()` of a module takes real time, and time is virtual here.
await import("../../../lib/checks/closed_copies.ts");
await import("../../../lib/checks/service_checks.ts");
await import("../../../lib/agent/history/cluster_history.ts");
await import("../../../lib/agent/diagnosis/agent_diagnosis.ts");
await import("../../../lib/agent/diagnosis/find_services.ts");
await import("../../../lib/deploy/status/survey.ts");

export const WEB = { tags: { web: "8080" }, command: "web", interval: "1s" };
export const DB = { tags: { db: "5432" }, command: "db", interval: "1s" };

export class Host extends FakePlatform {
  /** The commands that fail, and those that run until the test ends them. All others pass at once. */
  readonly failing = new Set<string>();
  readonly hanging = new Set<string>();
  /** The commands that were started, in order. */
  readonly runs: string[] = [];
  readonly log: string[] = [];
  agent!: Agent;

  override runScript(text: string, options: ScriptOptions): Promise<ScriptResult> {
    this.runs.push(text);
    if (this.hanging.has(text)) return super.runScript(text, options);
    const failure = this.failing.has(text) ? "exit status 1" : undefined;
    return Promise.resolve({ failure, inputFailure: undefined });
  }

  async start(flags: CommandLine): Promise<Agent> {
    const settings = readSettings({ nodeName: "a", bind: "10.1.0.1", ...flags }, this, () => {});
    const logger = new AgentLogger(this.clock, LogLevel.info, (line) => this.log.push(line));
    logger.openGate();
    return this.agent = await Agent.create(await resolveConfig(settings, this, () => {}), this, logger);
  }

  /** The tags that the agent gossips. */
  get tags(): Record<string, string> {
    return Object.fromEntries(this.agent.serf.localMember().tags);
  }

  /** Lets the time pass. @returns the names of the agent's tags. */
  async after(ms: number): Promise<string> {
    await pass(this, ms);
    return Object.keys(this.tags).sort().join(" ");
  }
}

/** Lets the time pass until `work` has ended. Even a module that is loaded takes a turn of the event loop. */
export async function ended<T>(host: Host, work: Promise<T>): Promise<T> {
  work.catch(() => {});
  await new Promise((resolve) => setTimeout(resolve, 0));
  return await inTime(host, work);
}
