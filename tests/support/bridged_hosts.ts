/** Hosts with addresses of their own in a {@linkcode Sandbox}: network namespaces, which a bridge connects. */
import { equal } from "./assert.ts";
import type { RunningChild } from "./running_child.ts";
import type { Sandbox } from "./sandbox.ts";

export class BridgedHosts {
  readonly #sandbox: Sandbox;
  #count = 0;

  private constructor(sandbox: Sandbox) {
    this.#sandbox = sandbox;
  }

  /** @param address that of the sandbox itself on the bridge, such as `192.168.7.1/24`. */
  static async create(sandbox: Sandbox, address: string): Promise<BridgedHosts> {
    const hosts = new BridgedHosts(sandbox);
    await hosts.output(`
      mount -t tmpfs tmpfs /run
      ip link add br0 address 02:00:00:00:00:01 type bridge; ip link set br0 up; ${
      addAddress(address, "br0")
    }`);
    return hosts;
  }

  /** Adds a host with this address on `eth0`. @returns the name of the host. */
  async add(address: string): Promise<string> {
    const host = `host${++this.#count}`;
    await this.output(`
      ip netns add ${host}
      ip link add name ${host} type veth peer name eth0 netns ${host}; ip link set dev ${host} master br0 up`);
    await this.output(`ip link set lo up; ip link set eth0 up; ${addAddress(address, "eth0")}`, host);
    return host;
  }

  /** Starts shell commands on a host, with mounts of their own; without a host, in the sandbox itself. */
  run(commands: string, host?: string): RunningChild {
    return this.#sandbox.run(
      host === undefined ? commands : `exec ip netns exec ${host} bash -euc ${quoted(commands)}`,
    );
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

/** Without `nodad`, an IPv6 address can be used only after a second. */
function addAddress(address: string, device: string): string {
  return `ip address add ${address} dev ${device}${address.includes(":") ? " nodad" : ""}`;
}
