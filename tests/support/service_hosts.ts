/** Hosts with the configuration of docs/service.md, and a handler that appends the payloads of `deploy` to a file. */
import {
  type AgentSpec,
  commandAt,
  eventually,
  PATIENCE_MS,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { codeBlocks, readDocument } from "./documents.ts";

type Start = (spec: AgentSpec) => Promise<RunningAgent>;

/** A machine whose files outlast its agent. */
export class ServiceHost {
  /** The agent that was started last. */
  agent!: RunningAgent;
  /** The environment variables of the agents that are started from now on. */
  readonly env: Record<string, string> = { PATH: "/usr/bin:/bin" };
  readonly #start: Start;

  constructor(readonly name: string, readonly address: string, readonly directory: string, start: Start) {
    this.#start = start;
  }

  /** @param changes keys that replace those of the manual. */
  async boot(binary: string, changes: Record<string, unknown> = {}): Promise<void> {
    const { name, address: host, directory } = this;
    const seed = host.replace(/\d+$/, "1");
    const { text } = codeBlocks(await readDocument("docs/service.md")).find(({ language }) =>
      language === "json"
    )!;
    const config = {
      ...JSON.parse(text.replaceAll("/var/lib/serf", directory)),
      retry_join: [seed],
      event_handlers: [`user:deploy=cat >> ${directory}/ran`],
      ...changes,
    };
    await Deno.mkdir(directory, { recursive: true });
    await Deno.writeTextFile(`${directory}/serf.json`, JSON.stringify(config));
    const args = [`-config-file=${directory}/serf.json`];
    this.agent = await this.#start({ binary, name, host, args, env: { ...this.env } });
    if (host !== seed && config.retry_join.length > 0) {
      await eventually(`${name} has joined`, PATIENCE_MS, () => this.agent.output.includes("Join completed"));
    }
  }

  /** Runs a command of the agent's own executable. */
  run(command: string, ...args: string[]): Promise<string> {
    return commandAt(this.agent.spec.binary, this.agent, command, ...args);
  }

  /** The payloads for which the handler has run, with spaces between them. */
  async ran(): Promise<string> {
    return (await Deno.readTextFile(`${this.directory}/ran`).catch(() => "")).trim().replaceAll("\n", " ");
  }

  /** Waits until the handler has run for `payload`. @returns the result of {@linkcode ran}. */
  async reaches(payload: string): Promise<string> {
    await eventually(
      `${this.name} runs ${payload}`,
      PATIENCE_MS,
      async () => (await this.ran()).split(" ").includes(payload),
    );
    return await this.ran();
  }
}

/** @param network the first three bytes of the addresses. All hosts join the first one. */
export async function withServiceHosts(
  network: string,
  run: (add: (name: string) => ServiceHost) => Promise<void>,
): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "serf-hosts-" });
  let count = 0;
  try {
    await withAgents((start) =>
      run((name) => new ServiceHost(name, `${network}.${++count}`, `${directory}/${name}`, start))
    );
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}
