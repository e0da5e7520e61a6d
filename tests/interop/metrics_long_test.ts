/** The agents of both programs send the same metrics to statsd and statsite. */
import { deepEqual, ok } from "../support/assert.ts";
import {
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

const NET = "127.0.107";
const PATH = "/usr/bin:/bin";

/** Metrics of the Go runtime. */
const OF_GO = /runtime\.(free_count|malloc_count|heap_objects|total_gc_pause_ns|total_gc_runs|gc_pause_ns)\|/;

/** Metrics of HashiCorp's agents since 0.10. */
const NEWER = /memberlist\.(queue\.broadcasts|size\.(local|remote)|node\.instances\.\w+)\|/;

/** Metrics that depend on timing, so that one of the agents can lack them. */
const TIMING_DEPENDENT =
  /memberlist\.(msg\.suspect|degraded\.(probe|timeout)|health\.score)\||serf\.query_duplicate_(acks|responses)\|/;

/** Collects the metrics of agents. */
class MetricListener {
  /** Each metric as `name|kind`. Bounded: the metrics that agents send. */
  readonly statsd = new Set<string>();
  readonly statsite = new Set<string>();
  readonly #udp = Deno.listenDatagram({ transport: "udp", hostname: "127.0.0.1", port: 0 });
  readonly #tcp = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  /** Bounded: one for each start of an agent. */
  readonly #connections: Deno.Conn[] = [];
  readonly #ended: Promise<unknown>;

  constructor() {
    this.#ended = Promise.all([this.#readPackets(), this.#readStreams()]);
  }

  /** The options for an agent's configuration. */
  get settings(): Record<string, string> {
    return {
      statsd_addr: `127.0.0.1:${(this.#udp.addr as Deno.NetAddr).port}`,
      statsite_addr: `127.0.0.1:${this.#tcp.addr.port}`,
    };
  }

  async close(): Promise<void> {
    this.#udp.close();
    this.#tcp.close();
    await this.#ended;
    for (const connection of this.#connections) closeQuietly(connection);
  }

  async #readPackets(): Promise<void> {
    for await (const [packet] of this.#udp) {
      for (const line of new TextDecoder().decode(packet).split("\n")) add(line, this.statsd);
    }
  }

  async #readStreams(): Promise<void> {
    for await (const connection of this.#tcp) {
      this.#connections.push(connection);
      void this.#readLines(connection);
    }
  }

  async #readLines(connection: Deno.Conn): Promise<void> {
    let rest = "";
    try {
      for await (const chunk of connection.readable.pipeThrough(new TextDecoderStream())) {
        const lines = (rest + chunk).split("\n");
        rest = lines.pop()!;
        for (const line of lines) add(line, this.statsite);
      }
    } catch {
      // The connection ends with its agent or with the test.
    }
  }
}

function closeQuietly(connection: Deno.Conn): void {
  try {
    connection.close();
  } catch {
    // The process has already ended.
  }
}

function add(line: string, to: Set<string>): void {
  if (line === "") return;
  const [, name, kind] = /^(.*):-?[0-9.]+\|(c|g|ms)$/.exec(line) ?? [];
  ok(name !== undefined, `no metric: ${line}`);
  to.add(`${name}|${kind}`);
}

/** An observed agent of each program, and a third one that causes all kinds of metrics. */
class Watched {
  readonly agents: RunningAgent[] = [];

  constructor(
    readonly theirs: string,
    readonly directory: string,
    readonly start: Parameters<Parameters<typeof withAgents>[0]>[0],
  ) {}

  async run(binary: string, name: string, number: number, settings: Record<string, string>): Promise<void> {
    const config = `${this.directory}/${name}.json`;
    await Deno.writeTextFile(config, JSON.stringify(settings));
    const agent = await this.start({
      binary,
      name,
      host: `${NET}.${number}`,
      args: [
        "-profile=local",
        `-config-file=${config}`,
        `-snapshot=${this.directory}/${name}.snapshot`,
        "-event-handler=query:load=hostname",
        "-event-handler=/bin/true",
        ...this.agents.map(({ spec }) => `-join=${spec.host}`),
      ],
      env: { PATH },
    });
    this.agents.push(agent);
  }

  async runsThird(): Promise<RunningAgent> {
    const joins = this.agents.map(({ spec }) => `-join=${spec.host}`);
    const host = `${NET}.3`;
    const args = ["-profile=local", "-event-handler=query:load=hostname", ...joins];
    return await this.start({ binary: this.theirs, name: "third", host, args, env: { PATH } });
  }

  async by(agent: RunningAgent, command: string, ...args: string[]): Promise<void> {
    await runCommand(this.theirs, [command, `-rpc-addr=${agent.rpc}`, ...args]);
  }

  async see(status: string): Promise<void> {
    for (const agent of this.agents) {
      await eventually(`${agent.name} sees it ${status}`, PATIENCE_MS, async () => {
        return (await membersOf(this.theirs, agent.rpc)).find(({ name }) => name === "third")?.status ===
          status;
      });
    }
  }

  /** Causes every kind of metric. */
  async live(): Promise<void> {
    // A join causes a push/pull at once. The first periodic push/pull can be half a minute later.
    const [one, two] = this.agents;
    await this.by(one!, "join", two!.spec.host);
    await this.by(two!, "join", one!.spec.host);
    const third = await this.runsThird();
    await this.see("alive");
    await this.by(third, "event", "deploy now");
    await this.by(third, "event", "-coalesce=false", "deploy:single");
    for (const agent of [...this.agents, third]) {
      await this.by(agent, "query", "-timeout=500ms", "-relay-factor=1", "load");
    }
    await this.by(third, "tags", "-set", "a=b");
    await third.kill();
    await this.see("failed");
    const again = await this.runsThird();
    await this.see("alive");
    await this.by(again, "leave");
    await this.see("left");
  }
}

testBoth("metrics: both agents send the same names to statsd and statsite", async (ours, theirs) => {
  const directory = await Deno.makeTempDir({ prefix: "serf-metrics-" });
  const fromTheirs = new MetricListener();
  const fromOurs = new MetricListener();
  try {
    await withAgents(async (start) => {
      const watched = new Watched(theirs, directory, start);
      await watched.run(theirs, "h1", 1, fromTheirs.settings);
      await watched.run(ours, "o1", 2, fromOurs.settings);
      await watched.live();
      const missing = () =>
        [...fromTheirs.statsd].filter((name) =>
          !fromOurs.statsd.has(name) && !OF_GO.test(name) && !TIMING_DEPENDENT.test(name)
        );
      await eventually("all metrics were sent", PATIENCE_MS, () => {
        // These metrics come last, because the queues are measured every 30 s.
        return fromTheirs.statsd.has("serf-agent.serf.queue.Query|ms") && missing().length === 0;
      }).catch((error: Error) => {
        throw new Error(`${error.message}; HashiCorp's alone sends ${missing()}`);
      });
      const own = [...fromOurs.statsd].filter((name) =>
        !fromTheirs.statsd.has(name) && !NEWER.test(name) && !TIMING_DEPENDENT.test(name)
      );
      deepEqual(own, [], "ours alone");
      for (const name of fromTheirs.statsd) ok(name.startsWith("serf-agent."), name);
      for (const listener of [fromTheirs, fromOurs]) {
        await eventually("statsite receives the same", PATIENCE_MS, () => {
          return [...listener.statsd].sort().join() === [...listener.statsite].sort().join();
        });
      }
    });
  } finally {
    await fromTheirs.close();
    await fromOurs.close();
    await Deno.remove(directory, { recursive: true });
  }
});
