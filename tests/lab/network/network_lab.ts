/**
 * A network of hosts on one machine. Each host is a network namespace, and a packet switch connects all hosts. A test
 * can simulate faults on the links between the hosts, such as lost packets. Host 0 is this process, which observes the
 * agents. Its links have no faults.
 *
 * The lab needs root, and Linux with /dev/net/tun. It works without the kernel module `netem`, which many kernels do
 * not have.
 */
import { type Libc, openLibc } from "./libc.ts";
import { type LinkConditions, type LinkCounters, LinkTable, PERFECT } from "./link_table.ts";
import { NetworkNamespaces, SHELL_HOST } from "./namespaces.ts";
import { runCommand } from "../agents.ts";
import type { SwitchOrder } from "./switch_worker.ts";
import { openTun } from "./tun.ts";

const PATH = "/usr/sbin:/usr/bin:/sbin:/bin";
/**
 * The first three bytes of every address. The third byte depends on the id of this process, so that two processes can
 * create networks at the same time.
 */
const NETWORK = `10.231.${1 + Deno.pid % 255}`;

/** True if this machine can create a simulated network. If false, the tests that need such a network are skipped. */
export const CAN_MAKE_NETWORKS: boolean = canMakeNetworks();

function canMakeNetworks(): boolean {
  try {
    const args = ["-n", "/bin/sh", "-c", "test -w /dev/net/tun && ip link set lo up"];
    const env = { PATH };
    return new Deno.Command("/usr/bin/unshare", { args, env, stdout: "null", stderr: "null" }).outputSync()
      .success;
  } catch {
    return false;
  }
}

export class NetworkLab {
  readonly #libc: Libc;
  readonly #files: readonly number[];
  readonly #namespaces = new NetworkNamespaces();
  readonly #table: LinkTable;
  readonly #worker: Worker;
  readonly #ended: Promise<void>;

  private constructor(libc: Libc, files: readonly number[], seed: number) {
    this.#libc = libc;
    this.#files = files;
    this.#table = LinkTable.allocate(files.length);
    this.#worker = new Worker(new URL("./switch_worker.ts", import.meta.url), { type: "module" });
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    this.#worker.onmessage = () => resolve();
    this.#worker.onerror = (event) => reject(new Error(event.message));
    this.#ended = promise;
    const order: SwitchOrder = { hosts: files.length, memory: this.#table.memory, files, seed };
    this.#worker.postMessage(order);
  }

  /**
   * Creates the hosts, and the packet switch that connects them.
   *
   * @param hosts number of hosts for agents, at most 200. The hosts have the numbers 1 to `hosts`.
   * @param seed seed of the switch's random numbers.
   */
  static async create(hosts: number, seed: number): Promise<NetworkLab> {
    const libc = openLibc();
    const files = Array.from({ length: hosts + 1 }, (_, host) => openTun(libc, interfaceOf(host)));
    const lab = new NetworkLab(libc, files, seed);
    try {
      for (const host of files.keys()) await lab.#addHost(host);
    } catch (error) {
      await lab[Symbol.asyncDispose]();
      throw error;
    }
    return lab;
  }

  addressOf(host: number): string {
    return `${NETWORK}.${host + 1}`;
  }

  /** Returns the first words of a command line. A command that is appended to these words runs on the host. */
  prefixFor(host: number): string[] {
    return this.#namespaces.prefixFor(nameOf(host));
  }

  /** Runs a shell script on a host. @returns its output. */
  async run(host: number, script: string): Promise<string> {
    const [program, ...prefix] = this.prefixFor(host);
    const args = [...prefix, "/bin/sh", "-e", "-c", script];
    const { code, stdout, stderr } = await runCommand(program!, args, { env: { PATH } });
    if (code !== 0) throw new Error(`${script}: ${stderr}`);
    return stdout;
  }

  /** Takes the host's interface down, as if its cable were pulled. */
  async unplug(host: number): Promise<void> {
    await this.run(host, `ip link set ${interfaceOf(host)} down`);
  }

  /** Removes all faults of the link from one host to another. Then sets the faults in `conditions`. */
  set(from: number, to: number, conditions: Partial<LinkConditions>): void {
    this.#table.set(from, to, { ...PERFECT, ...conditions });
  }

  /** Sets the same faults for all links for which `isMeant` returns true. Each direction is a separate link. */
  setAll(
    conditions: Partial<LinkConditions>,
    isMeant: (from: number, to: number) => boolean = () => true,
  ): void {
    this.#forEach((from, to) => {
      if (isMeant(from, to)) this.set(from, to, conditions);
    });
  }

  /** Adds up the packet counters of all links for which `isMeant` returns true. */
  counters(isMeant: (from: number, to: number) => boolean = () => true): LinkCounters {
    const sum = { forwarded: 0, lost: 0, duplicated: 0, delayed: 0, overtaken: 0 };
    this.#forEach((from, to) => {
      if (!isMeant(from, to)) return;
      const one = this.#table.counters(from, to);
      for (const key of Object.keys(sum) as (keyof LinkCounters)[]) sum[key] += one[key];
    });
    return sum;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#table.stop();
    await this.#ended.finally(() => {
      this.#worker.terminate();
      for (const file of this.#files) this.#libc.symbols.close(file);
      this.#libc.close();
    });
    await this.#namespaces[Symbol.asyncDispose]();
  }

  async #addHost(host: number): Promise<void> {
    if (host > 0) await this.#namespaces.add(nameOf(host));
    await this.#namespaces.giveInterface(nameOf(host), interfaceOf(host), `${this.addressOf(host)}/24`);
  }

  #forEach(visit: (from: number, to: number) => void): void {
    for (let from = 1; from < this.#files.length; from++) {
      for (let to = 1; to < this.#files.length; to++) {
        if (from !== to) visit(from, to);
      }
    }
  }
}

function interfaceOf(host: number): string {
  return `lab${Deno.pid}h${host}`;
}

function nameOf(host: number): string {
  return host === 0 ? SHELL_HOST : `h${host}`;
}
