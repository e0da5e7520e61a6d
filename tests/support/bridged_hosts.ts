/** Hosts with addresses of their own in a {@linkcode Sandbox}: network namespaces, which a bridge connects. */
import { NetworkNamespaces, SHELL_HOST } from "../lab/network/namespaces.ts";
import { equal } from "./assert.ts";
import type { RunningChild } from "./running_child.ts";
import type { Sandbox } from "./sandbox.ts";

export class BridgedHosts {
  readonly #sandbox: Sandbox;
  /** They end with the sandbox. */
  readonly #namespaces = new NetworkNamespaces((commands) => this.output(commands));
  #count = 0;

  private constructor(sandbox: Sandbox) {
    this.#sandbox = sandbox;
  }

  /** @param address that of the sandbox itself on the bridge, such as `192.168.7.1/24`. */
  static async create(sandbox: Sandbox, address: string): Promise<BridgedHosts> {
    const hosts = new BridgedHosts(sandbox);
    await hosts.#namespaces.connect(SHELL_HOST, address);
    return hosts;
  }

  /** Adds a host with this address on `eth0`. @returns the name of the host. */
  async add(address: string): Promise<string> {
    const host = `host${++this.#count}`;
    await this.#namespaces.add(host);
    await this.#namespaces.connect(host, address);
    return host;
  }

  /** Starts shell commands on a host, with mounts of their own; without a host, in the sandbox itself. */
  run(commands: string, host?: string): RunningChild {
    if (host === undefined) return this.#sandbox.run(commands);
    const prefix = this.#namespaces.prefixFor(host).map(quoted).join(" ");
    return this.#sandbox.run(`exec ${prefix} bash -euc ${quoted(commands)}`);
  }

  /** Like {@linkcode run}, for commands that must succeed. @returns what they have printed. */
  async output(commands: string, host?: string): Promise<string> {
    const child = this.run(commands, host);
    equal(await child.ended(), 0, `${commands}\n${child.stdout}`);
    return child.stdout;
  }
}

/** Quotes a word for a shell. */
export function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
