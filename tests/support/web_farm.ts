/** Web servers with agents behind Debian's HAProxy, which has the configuration of docs/discovery.md. */
import { eventually, PATIENCE_MS, type RunningAgent, sleep, withAgents } from "../lab/agents.ts";
import { existing, OURS } from "../lab/binaries.ts";
import { example, SECOND_NAME_SERVER } from "./discovery_examples.ts";
import { RunningChild } from "./running_child.ts";

export const HAPROXY = existing("/usr/sbin/haproxy");

/** A web server that answers with its address. Stopping it breaks its running requests. */
export class WebServer {
  #server: Deno.HttpServer | undefined;
  #abort = new AbortController();
  /** The requests so far, and those without an answer. Checks do not count. */
  requests = 0;
  running = 0;
  /** The status of its page `/health`. */
  health = 200;

  constructor(readonly host: string, readonly port = 8080) {}

  get address(): string {
    return `${this.host}:${this.port}`;
  }

  /** The check of the manual for this server. */
  check(keys: object = {}): object {
    const changes = { "127.0.0.1:8080": this.address, '"8080"': `"${this.port}"` };
    return { ...JSON.parse(example("json", changes)).checks[0], interval: "200ms", timeout: "1m", ...keys };
  }

  start(): this {
    const { signal } = this.#abort = new AbortController();
    const { host: hostname, port } = this;
    this.#server = Deno.serve({ hostname, port, signal, onListen() {} }, async ({ url }) => {
      if (url.endsWith("/health")) return new Response(null, { status: this.health });
      this.requests++;
      this.running++;
      await sleep(50);
      this.running--;
      return new Response(this.address, { status: signal.aborted ? 500 : 200 });
    });
    return this;
  }

  async stop(): Promise<void> {
    this.#abort.abort();
    await this.#server?.finished;
  }
}

type Start = Parameters<Parameters<typeof withAgents>[0]>[0];

export class WebFarm {
  /** The host of the proxies, and of the first agent. */
  readonly front: string;
  readonly servers: WebServer[] = [];
  readonly programs: RunningChild[] = [];

  /** @param network the first three numbers of the addresses. */
  constructor(readonly network: string, readonly directory: string, readonly start: Start) {
    this.front = `${network}.1`;
  }

  /** Starts a web server on the host with this number. */
  serve(number: number, port?: number): WebServer {
    return this.servers[this.servers.push(new WebServer(`${this.network}.${number}`, port).start()) - 1]!;
  }

  configure(number: number, config: object): Promise<void> {
    const own = {
      dns_addr: `${this.network}.${number}:8600`,
      retry_join: [this.front],
      retry_interval: "1s",
    };
    return Deno.writeTextFile(`${this.directory}/${number}.json`, JSON.stringify({ ...own, ...config }));
  }

  /** Starts the agent of the host with this number. Each agent answers DNS. */
  async agent(number: number, config: object = {}, binary = OURS!): Promise<RunningAgent> {
    await this.configure(number, config);
    const args = [`-config-file=${this.directory}/${number}.json`];
    return await this.start({ binary, name: `web${number}`, host: `${this.network}.${number}`, args });
  }

  /** @param args `FILE` stands for the path of the configuration. */
  async run(program: string, config: string, ...args: string[]): Promise<void> {
    const path = `${this.directory}/${this.programs.length}.conf`;
    await Deno.writeTextFile(path, config);
    this.programs.push(
      new RunningChild(program, args.map((arg) => arg.replace("FILE", path)), this.directory),
    );
  }

  /** HAProxy asks the agents 1 and 2, and serves the port 8000. */
  startHaproxy(changes: Record<string, string> = {}): Promise<void> {
    const { front, network } = this;
    const own = {
      "127.0.0.1:8600\n": `${front}:8600\n${SECOND_NAME_SERVER.replace("10.0.0.2", `${network}.2`)}`,
      ":80\n": `${front}:8000\n`,
      ...changes,
    };
    const statistics =
      `listen stats\n  mode http\n  bind ${front}:8002\n  stats uri /\n  stats show-legends\n`;
    return this.run(HAPROXY!, example("haproxy", own) + statistics, "-db", "-f", "FILE");
  }

  /** @returns the address of the web server that has answered, or what went wrong. */
  async request(port = 8000, method = "GET"): Promise<string> {
    try {
      const response = await fetch(`http://${this.front}:${port}/`, { method });
      const text = await response.text();
      return response.ok ? text : `${response.status} ${text}`;
    } catch (error) {
      return `${error}`;
    }
  }

  /** Sends requests for as long as `work` takes. @returns those that have failed. */
  async underLoad(work: () => Promise<unknown>, port = 8000): Promise<string[]> {
    const failures: string[] = [];
    let isLoaded = true;
    // A proxy does not repeat a POST that it has sent.
    const clients = Array.from({ length: 6 }, async () => {
      while (isLoaded) {
        const answer = await this.request(port, "POST");
        if (!answer.startsWith(this.network)) failures.push(answer);
      }
    });
    await work().finally(() => (isLoaded = false, Promise.all(clients)));
    return failures;
  }

  /** Waits until the servers have had `count` further requests together. */
  async untilServed(count: number): Promise<void> {
    const total = () => this.servers.reduce((sum, { requests }) => sum + requests, 0);
    const before = total();
    await eventually(`${count} requests`, PATIENCE_MS, () => total() >= before + count);
  }

  /** Waits until HAProxy has exactly these servers in use, and no connections to others. */
  async untilBalanced(servers: readonly { readonly address: string }[]): Promise<void> {
    const wanted = servers.map(({ address }) => address).sort().join();
    await eventually(`HAProxy uses ${wanted}`, PATIENCE_MS, async () => {
      return (await this.usedSlots()).map((row) => row["addr"]).sort().join() === wanted;
    }, 200);
  }

  async usedSlots(): Promise<Record<string, string | undefined>[]> {
    const slots = (await this.haproxyRows()).filter((row) => row["svname"]!.startsWith("web"));
    return slots.filter((row) => !row["status"]!.startsWith("MAINT") || row["scur"] !== "0");
  }

  /** HAProxy's statistics about the proxy `web`. Empty until it listens. */
  async haproxyRows(): Promise<Record<string, string | undefined>[]> {
    const text = await fetch(`http://${this.front}:8002/;csv`).then((response) => response.text(), () => "");
    const [head, ...rows] = text.split("\n").map((line) => line.split(","));
    return rows.filter(([proxy]) => proxy === "web").map((row) =>
      Object.fromEntries(head!.map((name, i) => [name, row[i]]))
    );
  }
}

export async function withWebFarm(network: string, use: (farm: WebFarm) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  await withAgents(async (start) => {
    const farm = new WebFarm(network, directory, start);
    try {
      await use(farm);
    } catch (error) {
      for (const { stdout, stderr } of farm.programs) console.error(stdout, stderr);
      throw error;
    } finally {
      await Promise.all([
        ...farm.programs.map((each) => each.kill()),
        ...farm.servers.map((each) => each.stop()),
      ]);
    }
  }).finally(() => Deno.remove(directory, { recursive: true }));
}
