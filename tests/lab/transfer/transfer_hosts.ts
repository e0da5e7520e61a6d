/**
 * Hosts with agents in network namespaces on one bridge, with the system's own queues (`tc`) and firewalls (`nft`). Host 0
 * leads the rollouts, and the others have a handler with `files`. It needs root and Linux.
 */
import { equal } from "node:assert/strict";
import { type CommandResult, eventually, PATIENCE_MS, runCommand } from "../agents.ts";
import { BRIDGE, NetworkNamespaces } from "../network/namespaces.ts";

const HANDLER = { command: "true", events: ["user:deploy"], files: true };
const KEY = "pUqJrVyVRj5jsiYEkM/tFQ==";
const ENV = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
const COMMAND_MS_MAX = 900_000;

/** The number of a host, or the namespace with the bridge. */
type Namespace = number | typeof BRIDGE;

export class TransferHosts {
  readonly size: number;
  /** The working directory of all commands. */
  readonly directory: string = Deno.makeTempDirSync({ prefix: "serf-hosts-" });
  /** The agent of each host. */
  readonly agents: Deno.ChildProcess[] = [];
  readonly #servers: Deno.ChildProcess[] = [];
  readonly #namespaces = new NetworkNamespaces();

  static async create(size: number): Promise<TransferHosts> {
    const hosts = new TransferHosts(size);
    try {
      await hosts.#connect();
    } catch (error) {
      await hosts[Symbol.asyncDispose]();
      throw error;
    }
    return hosts;
  }

  private constructor(size: number) {
    this.size = size;
  }

  addressOf(host: number): string {
    return `192.168.7.${10 + host}`;
  }

  /** Runs shell commands, which must succeed. @returns their output. */
  async run(where: Namespace, commands: string): Promise<string> {
    const { code, stdout, stderr } = await this.tryRun(where, commands);
    equal(code, 0, `${commands}: ${stdout}${stderr}`);
    return stdout;
  }

  tryRun(where: Namespace, commands: string): Promise<CommandResult> {
    const [program, ...args] = this.#commandLine(where, commands);
    return runCommand(program!, args, { cwd: this.directory, env: ENV, timeoutMs: COMMAND_MS_MAX });
  }

  /** Starts a program that runs until the hosts are disposed. */
  startServer(host: number, command: string): void {
    this.#servers.push(this.#spawn(host, command));
  }

  /** Limits the link of a host in both directions. @param options of `tbf`, such as `rate 2mbit burst 16kb latency 2s`. */
  async limit(host: number, options: string): Promise<void> {
    await this.run(BRIDGE, `tc qdisc replace dev ${nameOf(host)} root tbf ${options}`);
    await this.run(host, `tc qdisc replace dev eth0 root tbf ${options}`);
  }

  /** Replaces the rule for the packets that a host receives. @param rule of `nft`, such as `tcp dport 7946 drop`. */
  async filter(host: number, rule: string): Promise<void> {
    await this.run(
      host,
      `nft flush ruleset; nft add table inet test
      nft add chain inet test input '{ type filter hook input priority 0; }'; nft 'add rule inet test input ${rule}'`,
    );
  }

  /** Starts an agent with an empty disk for each executable, beginning on host 0. It ends the earlier agents. */
  async startAgents(binaries: readonly string[]): Promise<void> {
    await killAll(this.agents);
    await this.run(0, "rm -rf agents; mkdir agents");
    for (const [host, binary] of binaries.entries()) this.agents.push(await this.#startAgent(host, binary));
    for (const [host, binary] of binaries.entries()) {
      await eventually(`h${host} knows all members`, 5 * PATIENCE_MS, async () => {
        const { stdout } = await this.tryRun(host, `${binary} members -status=alive`);
        return stdout.match(/ alive/g)?.length === binaries.length;
      }, 500);
    }
  }

  /** All that has passed the link of a host in one direction, with the headers of its packets. */
  async linkBytes(host: number, direction: "tx" | "rx"): Promise<number> {
    return Number(await this.run(host, `cat /sys/class/net/eth0/statistics/${direction}_bytes`));
  }

  /** The number of lines about a suspected member in the logs of all agents. */
  async suspicions(): Promise<number> {
    return Number(await this.run(0, "cat agents/*.log | grep -ci suspect || true"));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await killAll(this.agents);
    await killAll(this.#servers);
    await this.#namespaces[Symbol.asyncDispose]();
    await Deno.remove(this.directory, { recursive: true });
  }

  async #connect(): Promise<void> {
    for (let host = 0; host < this.size; host++) {
      await this.#namespaces.add(nameOf(host));
      await this.#namespaces.connect(nameOf(host), `${this.addressOf(host)}/24`);
    }
  }

  async #startAgent(host: number, binary: string): Promise<Deno.ChildProcess> {
    const config = {
      node_name: `h${host}`,
      bind: this.addressOf(host),
      encrypt_key: KEY,
      snapshot_path: `agents/${host}.snapshot`,
      retry_join: [this.addressOf(0)],
      retry_interval: "1s",
      event_handlers: host === 0 ? [] : [HANDLER],
    };
    await Deno.writeTextFile(`${this.directory}/agents/${host}.json`, JSON.stringify(config));
    return this.#spawn(host, `${binary} agent -config-file=agents/${host}.json > agents/${host}.log 2>&1`);
  }

  #spawn(host: number, command: string): Deno.ChildProcess {
    const [program, ...args] = this.#commandLine(host, `exec ${command}`);
    return new Deno.Command(program!, { args, cwd: this.directory, env: ENV, stdin: "null" }).spawn();
  }

  #commandLine(where: Namespace, commands: string): string[] {
    return [...this.#namespaces.prefixFor(nameOf(where)), "sh", "-euc", commands];
  }
}

function nameOf(namespace: Namespace): string {
  return namespace === BRIDGE ? BRIDGE : `h${namespace}`;
}

/** Empties the list. */
async function killAll(processes: Deno.ChildProcess[]): Promise<void> {
  for (const process of processes.splice(0)) {
    try {
      process.kill("SIGKILL");
    } catch {
      // It has already ended.
    }
    await process.status;
  }
}
