/** Makes hosts on one machine: network namespaces, and their interfaces. It needs root and Linux. */
import { runCommand } from "../agents.ts";

/** Runs shell commands, and rejects if one of them fails. */
export type Shell = (commands: string) => Promise<unknown>;

/** The name of the namespace with the bridge, in which the port of each host has the name of that host. */
export const BRIDGE = "bridge";
/** The name for the namespace in which the shell runs. */
export const SHELL_HOST = "shell";

/** A set of hosts, by name. A name has at most 15 characters, because an interface gets it too. */
export class NetworkNamespaces {
  readonly #shell: Shell;
  /** Lets several sets exist at the same time. */
  readonly #prefix = `serf-${crypto.randomUUID().slice(0, 8)}`;
  readonly #hosts: string[] = [];
  #bridge: Promise<void> | undefined = undefined;

  /** @param shell decides where the namespaces exist, for example in a sandbox. */
  constructor(shell: Shell = runOnThisMachine) {
    this.#shell = shell;
  }

  /** Adds a host that has only its loopback interface. */
  async add(host: string): Promise<void> {
    this.#hosts.push(host);
    await this.#shell(`ip netns add ${this.#nameOf(host)}; ${this.#ip(host)} link set lo up`);
  }

  /** Connects a host to the bridge, by a new interface `eth0`. @param addresses such as `192.168.7.1/24`. */
  async connect(host: string, ...addresses: string[]): Promise<void> {
    await (this.#bridge ??= this.#addBridge());
    await this.#shell(`
      ${this.#ip(host)} link add name eth0 type veth peer name ${host} netns ${this.#nameOf(BRIDGE)}
      ${this.#ip(BRIDGE)} link set dev ${host} master br0 up`);
    await this.#configure(host, "eth0", addresses);
  }

  /** Gives a host an interface that exists in the shell's namespace. */
  async giveInterface(host: string, device: string, address: string): Promise<void> {
    if (host !== SHELL_HOST) await this.#shell(`ip link set ${device} netns ${this.#nameOf(host)}`);
    await this.#configure(host, device, [address]);
  }

  /** The first words of a command line that runs on a host. A shell finds `ip` also without a `PATH`. */
  prefixFor(host: string): string[] {
    return ["/bin/sh", "-c", 'exec ip netns exec "$@"', "sh", this.#nameOf(host)];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const names = this.#hosts.splice(0).map((host) => this.#nameOf(host));
    await this.#shell(names.map((name) => `ip netns delete ${name} || true`).join("\n"));
  }

  async #addBridge(): Promise<void> {
    await this.add(BRIDGE);
    await this.#shell(`${this.#ip(BRIDGE)} link add name br0 up type bridge`);
  }

  async #configure(host: string, device: string, addresses: readonly string[]): Promise<void> {
    const commands = addresses.map((address) => {
      // Without `nodad`, an IPv6 address can be used only after a second.
      const flags = address.includes(":") ? "nodad" : "";
      return `${this.#ip(host)} address add ${address} dev ${device} ${flags}`;
    });
    await this.#shell([...commands, `${this.#ip(host)} link set ${device} up`].join("\n"));
  }

  #ip(host: string): string {
    return host === SHELL_HOST ? "ip" : `ip -n ${this.#nameOf(host)}`;
  }

  #nameOf(host: string): string {
    return `${this.#prefix}-${host}`;
  }
}

async function runOnThisMachine(commands: string): Promise<void> {
  const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin" };
  const { code, stderr } = await runCommand("/bin/sh", ["-e", "-c", commands], { env });
  if (code !== 0) throw new Error(`${commands}: ${stderr}`);
}
