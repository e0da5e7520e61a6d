/** Ten agents of this program or of Consul, each on its own host of a network lab, and each with a checked service. */
import { eventually } from "../../../tests/lab/agents.ts";
import { answersOf, ask, encodeQuery } from "../../../tests/lab/dns_client.ts";
import type { NetworkLab } from "../../../tests/lab/network/network_lab.ts";

export const CLUSTER_SIZE = 10;
export const DNS_PORT = 8600;
const PATH = "/usr/sbin:/usr/bin:/sbin:/bin";
const LIMIT_MS = 90_000;
/** The first agents of Consul's cluster are its servers. */
const CONSUL_SERVERS = 3;

interface Place {
  readonly index: number;
  readonly address: string;
  /** The addresses of the first three agents. */
  readonly seeds: readonly string[];
  /** The `host:port` that the check connects to. */
  readonly service: string;
  readonly directory: string;
}

export interface Product {
  readonly name: string;
  readonly binary: string;
  /** The DNS name that resolves to all healthy instances of the service. */
  readonly serviceName: string;
  config(place: Place): object;
}

export function serf(binary: string): Product {
  return {
    name: "here",
    binary,
    serviceName: "web.service.serf",
    config: ({ index, address, seeds, service }) => ({
      node_name: `n${index}`,
      bind: address,
      retry_join: seeds,
      dns_addr: `0.0.0.0:${DNS_PORT}`,
      checks: [{ tags: { web: "8080" }, tcp: service, interval: "500ms" }],
    }),
  };
}

export function consul(binary: string): Product {
  return {
    name: "Consul",
    binary,
    serviceName: "web.service.consul",
    config: ({ index, address, seeds, service, directory }) => ({
      node_name: `n${index}`,
      bind_addr: address,
      retry_join: seeds,
      retry_interval: "1s",
      client_addr: "0.0.0.0",
      data_dir: `${directory}/n${index}`,
      disable_update_check: true,
      ...index < CONSUL_SERVERS && { server: true, bootstrap_expect: CONSUL_SERVERS },
      // One second is Consul's shortest interval.
      service: { name: "web", port: 8080, check: { tcp: service, interval: "1s" } },
    }),
  };
}

/**
 * The services listen in this process, on host 0 of the lab. The last agent is the observer, which receives the DNS
 * queries.
 */
export class DnsCluster {
  readonly observer = CLUSTER_SIZE - 1;
  readonly directory: string = Deno.makeTempDirSync({ prefix: "serf-discovery-" });
  readonly #agents = new Map<number, Deno.ChildProcess>();
  readonly #services = new Map<number, Deno.Listener>();

  /** @param firstHost the host of the lab on which agent 0 runs. */
  constructor(readonly lab: NetworkLab, readonly product: Product, readonly firstHost: number) {}

  addressOf(index: number): string {
    return this.lab.addressOf(this.firstHost + index);
  }

  async startAll(): Promise<void> {
    for (let index = 0; index < CLUSTER_SIZE; index++) {
      this.startService(index);
      this.startAgent(index);
    }
    await this.untilWhole();
  }

  startAgent(index: number): void {
    const { directory, product } = this;
    const file = `${directory}/n${index}.json`;
    const { hostname, port } = this.#serviceOf(index);
    const seeds = [0, 1, 2].map((seed) => this.addressOf(seed));
    const place = { index, address: this.addressOf(index), seeds, service: `${hostname}:${port}`, directory };
    Deno.writeTextFileSync(file, JSON.stringify(product.config(place)));
    const [program, ...prefix] = this.lab.prefixFor(this.firstHost + index);
    const args = [...prefix, product.binary, "agent", `-config-file=${file}`];
    const options = { args, clearEnv: true, env: { PATH }, stdin: "null", stdout: "null" } as const;
    this.#agents.set(index, new Deno.Command(program!, options).spawn());
  }

  async killAgent(index: number): Promise<void> {
    const agent = this.#agents.get(index)!;
    this.#agents.delete(index);
    try {
      agent.kill("SIGKILL");
    } catch {
      // The agent has already exited.
    }
    await agent.status;
  }

  startService(index: number): void {
    const listener = Deno.listen(this.#serviceOf(index));
    this.#services.set(index, listener);
    void (async () => {
      for await (const connection of listener) connection.close();
    })();
  }

  stopService(index: number): void {
    this.#services.get(index)!.close();
    this.#services.delete(index);
  }

  /** Sets the share of lost packets between the host of an agent and all other hosts. */
  setLoss(index: number, lossRatio: number): void {
    const host = this.firstHost + index;
    this.lab.setAll({ lossRatio }, (from, to) => from === host || to === host);
  }

  /** Looks up the service's addresses on one agent. Returns an empty list on an error or if there is no reply. */
  async answerAt(index: number): Promise<string[]> {
    const server = { hostname: this.addressOf(index), port: DNS_PORT };
    // Without EDNS, Consul's answer has only three records.
    const reply = await ask(server, encodeQuery(this.product.serviceName, "A", { udpPayloadSize: 1_232 }));
    return reply === undefined ? [] : answersOf(reply);
  }

  /** Waits until every agent's DNS answer includes all members. */
  async untilWhole(): Promise<void> {
    for (let index = 0; index < CLUSTER_SIZE; index++) {
      await eventually(
        `${this.product.name}: agent ${index} answers with all members`,
        LIMIT_MS,
        async () => {
          return (await this.answerAt(index)).length === CLUSTER_SIZE;
        },
        50,
      );
    }
  }

  /** Waits until the observer answers with other members, but not with this one. */
  async untilOmitted(index: number): Promise<void> {
    await eventually(`${this.product.name}: member ${index} is omitted`, LIMIT_MS, async () => {
      const answer = await this.answerAt(this.observer);
      return answer.length > 0 && !answer.includes(this.addressOf(index));
    }, 20);
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#agents.keys()].map((index) => this.killAgent(index)));
    for (const index of [...this.#services.keys()]) this.stopService(index);
    await Deno.remove(this.directory, { recursive: true });
  }

  #serviceOf(index: number): { hostname: string; port: number } {
    return { hostname: this.lab.addressOf(0), port: 20_000 + this.firstHost + index };
  }
}
