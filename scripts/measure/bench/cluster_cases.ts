/** Measures a cluster of ten agents: CPU use when idle, duration of a query, and time until a crash is reported. */
import { createPlatform } from "../../../lib/platform/deno_platform.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { BenchCluster, CLUSTER_SIZE } from "./cluster.ts";
import { eventually, sleep } from "../../../tests/lab/agents.ts";
import { type Effort, figure, type Group } from "./meter.ts";

/** How long to wait after starting a cluster for the agents' CPU use to stabilize. */
const WARM_MS = 60_000;
/** Interval at which the benchmark checks whether the agents have logged a failure. */
const LOOK_MS = 5;
/** Maximum time until all agents have logged a failure. The measurement fails after this time. */
const GIVEN_UP_MS = 60_000;
/**
 * Minimum time between the restart of an agent and the next `kill -9`. Within this time, every member probes the
 * restarted member, and the health scores return to 0.
 */
const RECOVERY_MS = 12_000;

/** Measures a cluster of our agents, and a cluster of HashiCorp's agents for comparison. */
export const CLUSTER_GROUP: Group = {
  name: "cluster",
  roles: ["ours", "peer"],
  figures: [
    figure("idle CPU per agent in a cluster of 10", "%", { of: "peer", ratioMax: 0.2 / 0.285, enough: 0.2 }, [
      3,
      1,
    ]),
    figure("query to 10 agents until its end", "ms", { of: "peer", ratioMax: 80 / 6_400, enough: 80 }, [
      7,
      1,
    ]),
    figure("`kill -9` until the other 9 agents report it", "ms", {
      of: "peer",
      ratioMax: 5 / 7.2,
      enough: 5_000,
    }, [7, 1]),
    figure("silent agent until the other 9 agents report it", "ms", { of: "peer", ratioMax: 1 }, [7, 1]),
  ],
  open: async (side, effort) => {
    const cluster = await BenchCluster.start(side);
    const failures = new FailureMeter(cluster);
    return {
      meters: [
        { sample: () => idlePercent(cluster, effort) },
        { sample: () => queryMs(cluster) },
        { sample: () => failures.sample("SIGKILL") },
        { sample: () => failures.sample("SIGSTOP") },
      ],
      close: async () => {
        await failures.close();
        await cluster.stop();
      },
    };
  },
};

/** Measures the mean CPU use of an agent in an idle cluster, in percent of one core. */
async function idlePercent(cluster: BenchCluster, { isQuick }: Effort): Promise<number> {
  await sleep(Math.max(0, cluster.startedMs + (isQuick ? 8_000 : WARM_MS) - performance.now()));
  const before = await cluster.cpuMicros();
  const fromMs = performance.now();
  await sleep(isQuick ? 4_000 : 15_000);
  return (await cluster.cpuMicros() - before) / ((performance.now() - fromMs) * 1000) * 100;
}

/** Sends a query to all agents. @returns milliseconds until the query has ended. */
async function queryMs({ agents }: BenchCluster): Promise<number> {
  const client = await RpcClient.connect(createPlatform(), agents[0]!.rpc, "");
  const { promise: done, resolve } = Promise.withResolvers<void>();
  const filters = { filterNodes: [], filterTags: new Map<string, string>() };
  const query = { name: "load", payload: null, requestAck: true, relayFactor: 0, ...filters };
  const startMs = performance.now();
  await client.query(query, 0n, ({ type }) => {
    if (type === "done") resolve();
  });
  await done;
  client.close();
  return performance.now() - startMs;
}

/** Measures the milliseconds from a signal to one agent until all others have logged its failure. */
class FailureMeter {
  #restarted: Promise<void> = Promise.resolve();
  #recoveredMs = 0;

  constructor(readonly cluster: BenchCluster) {}

  /** @param signal SIGSTOP simulates a host that lost power: the process neither responds nor closes its connections. */
  async sample(signal: "SIGKILL" | "SIGSTOP"): Promise<number> {
    await this.#restarted;
    await sleep(Math.max(0, this.#recoveredMs - performance.now()));
    const { agents } = this.cluster;
    const victim = agents[CLUSTER_SIZE - 1]!;
    const others = agents.slice(0, -1);
    const marks = others.map((agent) => agent.output.length);
    const report = `EventMemberFailed: ${victim.name}`;
    const startMs = performance.now();
    Deno.kill(victim.pid, signal);
    const isReported = () => others.every((agent, i) => agent.output.indexOf(report, marks[i]) >= 0);
    await eventually(`all agents print ${report}`, GIVEN_UP_MS, isReported, LOOK_MS);
    const tookMs = performance.now() - startMs;
    await victim.kill();
    // Do not wait until the agent has restarted. Another cluster is measured in the meantime.
    this.#restarted = this.cluster.startAgent(CLUSTER_SIZE - 1);
    this.#restarted.catch(() => {});
    this.#recoveredMs = performance.now() + RECOVERY_MS + Math.random() * 2_000;
    return tookMs;
  }

  /** Waits until the agent that was killed last has restarted. */
  async close(): Promise<void> {
    await this.#restarted.catch(() => {});
  }
}
