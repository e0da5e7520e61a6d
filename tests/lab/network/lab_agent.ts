/** An agent on a host of a network lab. The test observes it over one RPC connection and through its log file. */
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { eventually } from "../agents.ts";
import type { NetworkLab } from "./network_lab.ts";

const PATH = "/usr/sbin:/usr/bin:/sbin:/bin";
/** Time limit for RPC requests that an agent answers without contact to other agents. */
const ANSWER_MS = 15_000;
const START_MS = 90_000;

export interface LabAgentSpec {
  readonly binary: string;
  readonly name: string;
  /** The number of the simulated host on which the agent runs. */
  readonly host: number;
  /**
   * The working directory of the agent. The configuration file `NAME.json` is there, where NAME is the agent's name.
   */
  readonly directory: string;
  /** The directory of the agent's log file. The log file is not deleted when the agent ends. */
  readonly logDirectory: string;
  readonly config: Readonly<Record<string, unknown>>;
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export class LabAgent {
  /**
   * How often the agent has delivered each user event, by the event's name. Entries are never removed, because a test
   * sends few events.
   */
  readonly received = new Map<string, number>();
  readonly #child: Deno.ChildProcess;
  #client: RpcClient | undefined = undefined;
  #hasEnded = false;

  private constructor(
    readonly spec: LabAgentSpec,
    readonly rpc: string,
    child: Deno.ChildProcess,
    /** Length of the log file at the start of this agent. */
    readonly logBegin: number,
  ) {
    this.#child = child;
    void child.status.then(() => this.#hasEnded = true);
  }

  /** Starts an agent and waits until it responds. */
  static async start(lab: NetworkLab, spec: LabAgentSpec): Promise<LabAgent> {
    const address = lab.addressOf(spec.host);
    const configFile = `${spec.directory}/${spec.name}.json`;
    await Deno.writeTextFile(configFile, JSON.stringify(spec.config));
    const logBegin = (await Deno.readTextFile(logFile(spec)).catch(() => "")).length;
    const [program, ...prefix] = lab.prefixFor(spec.host);
    const child = new Deno.Command(program!, {
      args: [
        ...prefix,
        ...["/bin/sh", "-c", 'log=$1; shift; exec "$@" >>"$log" 2>&1', "sh", logFile(spec)],
        ...[spec.binary, "agent", `-node=${spec.name}`, `-bind=${address}`, `-rpc-addr=${address}:7373`],
        ...[`-config-file=${configFile}`, ...spec.args ?? []],
      ],
      cwd: spec.directory,
      clearEnv: true,
      env: { PATH, ...spec.env },
      stdin: "null",
      stdout: "null",
      stderr: "null",
    }).spawn();
    const agent = new LabAgent(spec, `${address}:7373`, child, logBegin);
    try {
      await eventually(`${spec.name} answers`, START_MS, () => agent.#connect());
    } catch (error) {
      await agent.kill();
      throw new Error(`${(error as Error).message}\n${await agent.log()}`);
    }
    return agent;
  }

  get name(): string {
    return this.spec.name;
  }

  get pid(): number {
    return this.#child.pid;
  }

  get client(): RpcClient {
    return this.#client!;
  }

  /** The complete log file. It can begin with lines of earlier agents with the same name. */
  log(): Promise<string> {
    return Deno.readTextFile(logFile(this.spec));
  }

  /** The lines that this agent has logged. */
  async newLog(): Promise<string> {
    return (await this.log()).slice(this.logBegin);
  }

  /** The status of each member in this agent's list, by name. */
  async statuses(): Promise<Map<string, string>> {
    const members = await within(ANSWER_MS, `${this.name}'s members`, this.client.members());
    return new Map(members.map(({ name, status }) => [name, status]));
  }

  /** Sends a user event. Resolves when the agent has acknowledged it. */
  event(name: string): Promise<void> {
    const sent = this.client.event({ name, payload: new Uint8Array(64), coalesce: false });
    return within(ANSWER_MS, `${this.name} takes ${name}`, sent);
  }

  signal(signal: Deno.Signal): void {
    this.#child.kill(signal);
  }

  /** Makes the agent leave the cluster and end. @returns its exit code. */
  leave(): Promise<number> {
    return this.stop("SIGINT");
  }

  /**
   * Ends the agent. By default, an agent leaves the cluster after SIGINT, but not after SIGTERM.
   * @returns its exit code.
   */
  async stop(signal: "SIGINT" | "SIGTERM"): Promise<number> {
    this.signal(signal);
    const { code } = await within(30_000, `${this.name} ends`, this.#child.status);
    this.#client?.close();
    return code;
  }

  /** Ends the agent at once. It does not leave the cluster first. Has no effect on an agent that has ended. */
  async kill(): Promise<void> {
    this.#client?.close();
    try {
      this.signal("SIGKILL");
    } catch {
      // The agent has already ended.
    }
    await this.#child.status;
  }

  async #connect(): Promise<boolean> {
    if (this.#hasEnded) throw new Error(`${this.name} has ended`);
    try {
      const client = await RpcClient.connect(createPlatform(), this.rpc, "");
      await client.stream("user", (record) => {
        const name = String(record.get("Name"));
        this.received.set(name, (this.received.get(name) ?? 0) + 1);
      });
      this.#client = client;
      return true;
    } catch {
      return false; // not yet
    }
  }
}

function logFile({ logDirectory, name }: LabAgentSpec): string {
  return `${logDirectory}/${name}.log`;
}

/** Waits for `promise`. Throws an error with the text `what` if this takes longer than `limitMs`. */
export async function within<T>(limitMs: number, what: string, promise: Promise<T>): Promise<T> {
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => late.reject(new Error(`not within ${limitMs} ms: ${what}`)), limitMs);
  try {
    return await Promise.race([promise, late.promise]);
  } finally {
    clearTimeout(timer);
  }
}
