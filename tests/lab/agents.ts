/** Runs agents and commands of our Serf and of HashiCorp's. The processes inherit no environment variables. */
import { ok } from "node:assert/strict";
import { OURS, THEIRS } from "./binaries.ts";
import { eventually, PATIENCE_MS } from "./waiting.ts";

export { eventually, PATIENCE_MS, sleep } from "./waiting.ts";

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a command until it ends. After `timeoutMs` it is killed, which gives a non-zero exit code. */
export async function runCommand(
  binary: string,
  args: readonly string[],
  options: { cwd?: string; env?: Record<string, string>; timeoutMs?: number } = {},
): Promise<CommandResult> {
  const child = new Deno.Command(binary, {
    args: [...args],
    cwd: options.cwd ?? "/tmp",
    clearEnv: true,
    env: options.env ?? {},
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const timer = setTimeout(() => kill(child, "SIGKILL"), options.timeoutMs ?? PATIENCE_MS);
  const result = await child.output();
  clearTimeout(timer);
  const decode = (bytes: Uint8Array) => new TextDecoder().decode(bytes);
  return { code: result.code, stdout: decode(result.stdout), stderr: decode(result.stderr) };
}

export interface AgentSpec {
  readonly binary: string;
  readonly name: string;
  /** An address of 127.0.0.0/8 that no other agent uses. Gossip and RPC use their default ports there. */
  readonly host: string;
  readonly args?: readonly string[];
  readonly env?: Record<string, string>;
}

export class RunningAgent {
  #output = "";
  #code: number | undefined = undefined;
  #isStopped = false;
  readonly #child: Deno.ChildProcess;
  readonly #drained: Promise<unknown>;

  private constructor(readonly spec: AgentSpec, child: Deno.ChildProcess, readonly directory: string) {
    this.#child = child;
    child.status.then(({ code }) => this.#code = code);
    this.#drained = Promise.all([this.#collect(child.stdout), this.#collect(child.stderr)]);
  }

  /** Starts an agent, and waits until the agent prints that it runs. */
  static async start(spec: AgentSpec): Promise<RunningAgent> {
    const directory = await Deno.makeTempDir({ prefix: "serf-test-" });
    const child = new Deno.Command(spec.binary, {
      args: [
        "agent",
        `-node=${spec.name}`,
        `-bind=${spec.host}`,
        `-rpc-addr=${spec.host}:7373`,
        ...spec.args ?? [],
      ],
      cwd: directory,
      clearEnv: true,
      env: spec.env ?? {},
      stdin: "null",
      stdout: "piped",
      stderr: "piped",
    }).spawn();
    const agent = new RunningAgent(spec, child, directory);
    await eventually(`${spec.name} runs`, PATIENCE_MS, () => {
      return agent.output.includes("Log data will now stream in");
    }).catch(async (error) => {
      await agent.kill();
      throw new Error(`${error.message}\n${agent.output}`);
    });
    return agent;
  }

  /** Everything that the agent has printed so far, on standard output and standard error. */
  get output(): string {
    return this.#output;
  }

  /**
   * The exit code and the last output of an agent that has ended by itself. Undefined if the agent still runs, or if
   * the test has sent it a signal.
   */
  get endReport(): string | undefined {
    if (this.#code === undefined || this.#isStopped) return undefined;
    return `${this.name} of ${this.spec.binary} had ended with exit code ${this.#code}, its last lines:\n${
      this.#output.slice(-600)
    }`;
  }

  get pid(): number {
    return this.#child.pid;
  }

  get rpc(): string {
    return `${this.spec.host}:7373`;
  }

  get name(): string {
    return this.spec.name;
  }

  /** Sends a signal to the agent, and waits until the agent has ended. @returns the exit code. */
  async signal(signal: Deno.Signal): Promise<number> {
    this.#isStopped ||= this.#code === undefined;
    kill(this.#child, signal);
    return await this.ended();
  }

  /** Waits until the agent has ended. Throws an error if it does not. @returns the exit code. */
  async ended(): Promise<number> {
    await eventually(`${this.name} ends`, PATIENCE_MS, () => this.#code !== undefined, 10)
      .catch((error) => Promise.reject(new Error(`${error.message}\n${this.output}`)));
    await this.#drained;
    await Deno.remove(this.directory, { recursive: true }).catch(() => {});
    return this.#code!;
  }

  /** Ends the agent at once. It does not leave the cluster first. */
  async kill(): Promise<void> {
    await this.signal("SIGKILL");
  }

  async #collect(stream: ReadableStream<Uint8Array>): Promise<void> {
    const decoder = new TextDecoder();
    let previous = "";
    for await (const chunk of stream) {
      const text = decoder.decode(chunk, { stream: true });
      this.#output += this.spec.binary === OURS ? text : separateLogLines(previous, text);
      previous = text;
    }
  }
}

/**
 * Adds a newline before each log line of `text` that does not begin a line. HashiCorp's agent writes a log line and its
 * newline separately, so another log line can come between them.
 * @param previous the output before `text`.
 */
function separateLogLines(previous: string, text: string): string {
  const last = previous.slice(-1);
  return (last + text).replace(/(?<=.) {4}\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d \[/g, "\n$&").slice(last.length);
}

/** Unlike `child.kill`, does not throw if the process already exited. In cleanup code, that would hide the real error. */
export function kill(child: Deno.ChildProcess, signal: Deno.Signal): void {
  try {
    child.kill(signal);
  } catch {
    // The process already exited.
  }
}

/**
 * Runs a test and then ends all its agents. If the test fails, the error also names the agents that had already ended.
 */
export async function withAgents(
  run: (start: (spec: AgentSpec) => Promise<RunningAgent>) => Promise<void>,
): Promise<void> {
  const failure = await failureOf(run);
  if (failure !== undefined) throw failure.error;
}

/** Maximum number of times that {@linkcode withPeers} repeats a test. */
const REPEATS_MAX = 2;

/**
 * Like {@linkcode withAgents}, but repeats the test after a concurrency error in HashiCorp's agent. `run` must keep no
 * state between its calls.
 * @param peer the path of HashiCorp's executable.
 */
export async function withPeers(
  run: (start: (spec: AgentSpec) => Promise<RunningAgent>) => Promise<void>,
  peer: string | undefined = THEIRS,
): Promise<void> {
  for (let panics = 0;; panics++) {
    const failure = await failureOf(run);
    if (failure === undefined) return;
    const panic = failure.agents.filter(({ spec }) => spec.binary === peer).map(panicOf)
      .find((line) => line !== undefined);
    if (panic === undefined || panics === REPEATS_MAX) throw failure.error;
    console.error(`HashiCorp's agent panicked (${panic}); the test runs again`);
  }
}

/** The error of a test, and the test's agents, which have ended. */
interface Failure {
  readonly error: Error;
  readonly agents: readonly RunningAgent[];
}

async function failureOf(
  run: (start: (spec: AgentSpec) => Promise<RunningAgent>) => Promise<void>,
): Promise<Failure | undefined> {
  const agents: RunningAgent[] = [];
  const failure = await run(async (spec) => {
    const agent = await RunningAgent.start(spec);
    agents.push(agent);
    return agent;
  }).then(() => undefined, (error: Error) => ({ error }));
  const ends = agents.flatMap((agent) => agent.endReport ?? []);
  await Promise.all(agents.map((agent) => agent.kill()));
  if (failure === undefined) return undefined;
  for (const agent of agents) console.error(`--- ${agent.name}\n${agent.output.slice(-4000)}`);
  return { error: withEndReports(failure.error, ends), agents };
}

/**
 * Finds the message of a concurrency error in the output of HashiCorp's agent. Other errors make the test fail, because
 * packets of our agents can cause them.
 */
function panicOf(agent: RunningAgent): string | undefined {
  return /^(?:panic: (?:send on|close of) closed channel|fatal error: concurrent map .*)/m.exec(agent.output)
    ?.[0];
}

function withEndReports(error: Error, ends: readonly string[]): Error {
  return ends.length === 0 ? error : new Error(`${ends.join("\n")}\n${error.message}`, { cause: error });
}

/** One row of `serf members -format=json`. */
export interface MemberRow {
  readonly name: string;
  readonly addr: string;
  readonly status: string;
  readonly tags: Record<string, string>;
  readonly protocol: { max: number; min: number; version: number };
}

/**
 * Runs `serf members` with the executable `binary`. @returns the members that the agent at `rpc` lists, sorted by name.
 */
export async function membersOf(binary: string, rpc: string): Promise<MemberRow[]> {
  const result = await runCommand(binary, ["members", "-format=json", `-rpc-addr=${rpc}`]);
  ok(result.code === 0, `members at ${rpc}: ${result.stdout}${result.stderr}`);
  const rows = (JSON.parse(result.stdout) as { members: MemberRow[] }).members;
  return rows.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Runs a command that connects to `agent`. The command must succeed. @returns its standard output. */
export async function commandAt(
  binary: string,
  agent: RunningAgent,
  name: string,
  ...args: string[]
): Promise<string> {
  const { code, stdout, stderr } = await runCommand(binary, [name, `-rpc-addr=${agent.rpc}`, ...args]);
  ok(code === 0, `${name} ${args}: ${stdout}${stderr}`);
  return stdout;
}
