/** Clusters of three HashiCorp agents and three of ours, for tests with the commands of both implementations. */
import { equal } from "./assert.ts";
import {
  type AgentSpec,
  type CommandResult,
  eventually,
  type MemberRow,
  membersOf,
  runCommand,
  type RunningAgent,
  withPeers,
} from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

/** The expected status of each member when all six agents run. */
export const ALIVE: Readonly<Record<string, string>> = {
  h1: "alive",
  h2: "alive",
  h3: "alive",
  o1: "alive",
  o2: "alive",
  o3: "alive",
};

/** The names of the six agents, sorted. */
export const NAMES: readonly string[] = Object.keys(ALIVE);

/**
 * Time limit for a message to reach all members. Gossip sometimes misses a member, also in clusters of HashiCorp's
 * agents only. Then a push/pull delivers the message. Push/pulls run every 30 s, and sometimes three are necessary.
 */
export const SPREAD_MS = 120_000;

/** The implementation that a test runs: `ours` is this project, `theirs` is HashiCorp's. */
export type Implementation = "ours" | "theirs";

export interface MixedOptions {
  /** The first three bytes of the agents' addresses, for example `127.0.50`. Each test needs a different network. */
  readonly network: string;
  /** Additional arguments of every agent. */
  readonly args?: readonly string[];
}

/**
 * A cluster of our agents and HashiCorp's. The names of our agents begin with `o`, and those of HashiCorp's with `h`.
 */
export class MixedCluster {
  /** The running agents, by name. At most six entries. */
  readonly agents = new Map<string, RunningAgent>();
  readonly #options: MixedOptions;
  readonly #start: (spec: AgentSpec) => Promise<RunningAgent>;

  constructor(
    readonly ours: string,
    readonly theirs: string,
    options: MixedOptions,
    start: (spec: AgentSpec) => Promise<RunningAgent>,
  ) {
    this.#options = options;
    this.#start = start;
  }

  /** Starts the agent with this name. It does not join the others. */
  async run(name: string, ...args: string[]): Promise<RunningAgent> {
    const agent = await this.start(programOf(name), name, this.hostOf(name), ...args);
    this.agents.set(name, agent);
    return agent;
  }

  /** Starts an agent, but does not add it to {@linkcode agents}. */
  start(program: Implementation, name: string, host: string, ...args: string[]): Promise<RunningAgent> {
    return this.#start({
      binary: this[program],
      name,
      host,
      args: [...this.#options.args ?? [], ...args],
      env: { PATH: "/usr/bin:/bin" }, // for handlers
    });
  }

  /** Starts agents in parallel and joins them by push/pull. Waits until all agents list all members as alive. */
  async form(names: readonly string[] = NAMES, argsOf: (name: string) => string[] = () => []): Promise<void> {
    await Promise.all(names.map((name) => this.run(name, ...argsOf(name))));
    await this.meet(names);
    const expected = Object.fromEntries(names.map((name) => [name, "alive"]));
    await this.agree(expected, SPREAD_MS);
  }

  /**
   * Joins the agents to one cluster. The first agent joins all others twice. The first time, it receives their member
   * lists. The second time, it sends them the complete list.
   */
  async meet(names: readonly string[]): Promise<void> {
    const others = names.slice(1).map((name) => this.hostOf(name));
    const output = `Successfully joined cluster by contacting ${others.length} nodes.\n`;
    for (let round = 0; round < 2; round++) {
      equal((await this.by("ours", names[0]!, "join", ...others)).stdout, output);
    }
  }

  hostOf(name: string): string {
    return `${this.#options.network}.${(name.startsWith("o") ? 10 : 20) + Number(name[1])}`;
  }

  agent(name: string): RunningAgent {
    return this.agents.get(name)!;
  }

  /** Runs a command with the executable of `program`. The command connects to the agent with the name `agent`. */
  by(program: Implementation, agent: string, command: string, ...args: string[]): Promise<CommandResult> {
    return runCommand(this[program], [command, `-rpc-addr=${this.agent(agent).rpc}`, ...args]);
  }

  /**
   * Runs a command of both implementations with the same agent. Throws an error if the exit codes differ.
   * @returns the output of our implementation.
   */
  async ask(agent: string, command: string, ...args: string[]): Promise<string> {
    const own = await this.by("ours", agent, command, ...args);
    const their = await this.by("theirs", agent, command, ...args);
    equal(own.code, their.code, `${command} ${args} at ${agent}: ${own.stdout} / ${their.stdout}`);
    return own.stdout;
  }

  /**
   * Waits until every running agent lists each member with its `expected` status. Asks each agent with the `members`
   * commands of both implementations.
   * @param names the agents to ask, if not all of them.
   */
  async agree(
    expected: Readonly<Record<string, string>>,
    limitMs: number,
    names: readonly string[] = [...this.agents.keys()],
  ): Promise<void> {
    const wanted = JSON.stringify(Object.entries(expected).sort());
    for (const agent of names.map((name) => this.agent(name))) {
      let seen: MemberRow[] = [];
      let isSame = false;
      await eventually(`${agent.name} sees ${wanted}`, limitMs, async () => {
        seen = await membersOf(this.ours, agent.rpc);
        if (JSON.stringify(seen.map((row) => [row.name, row.status])) !== wanted) return false;
        // The member list may change between the two `members` commands. Then both commands are repeated.
        return isSame = JSON.stringify(await membersOf(this.theirs, agent.rpc)) === JSON.stringify(seen);
      }).catch((error: Error) => {
        const rows = JSON.stringify(seen.map((row) => [row.name, row.status]));
        throw new Error(
          `${error.message}; it sees ${rows}${isSame ? "" : ", and the other program prints another list"}`,
        );
      });
    }
  }

  /** Ends an agent at once. It does not leave the cluster first. */
  async kill(name: string): Promise<void> {
    await this.agent(name).kill();
    this.agents.delete(name);
  }
}

/** The implementation of the agent with this name. */
export function programOf(name: string): Implementation {
  return name.startsWith("o") ? "ours" : "theirs";
}

/** Registers a test. The function `run` gets a cluster in which no agent runs yet, and an empty directory. */
export function testMixed(
  name: string,
  options: MixedOptions,
  run: (cluster: MixedCluster, directory: string) => Promise<void>,
): void {
  testBoth(name, async (ours, theirs) => {
    const directories: string[] = [];
    try {
      await withPeers(async (start) => {
        const directory = await Deno.makeTempDir({ prefix: "serf-mixed-" });
        directories.push(directory);
        await run(new MixedCluster(ours, theirs, options, start), directory);
      });
    } finally {
      await Promise.all(directories.map((directory) => Deno.remove(directory, { recursive: true })));
    }
  });
}
