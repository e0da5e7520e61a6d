/** Measures a cluster of ten agents: how long queries and commands take, and how soon a failure is reported. */
import { BenchCluster, CLUSTER_SIZE } from "./cluster.ts";
import { eventually, sleep } from "../../../tests/lab/agents.ts";
import { timeCommand } from "./measure.ts";
import { figure, type Group, sharedMeters } from "./meter.ts";
import { PlainClient } from "./plain_client.ts";
import { type Goal, LIKE_PEER } from "./table.ts";

/** After a cluster has started, the gossip about the joins ends within this time. */
const SETTLE_MS = 10_000;
/** Interval at which the benchmark checks whether the agents have logged a failure. */
const LOOK_MS = 5;
/** Maximum time until all agents have logged a failure. The measurement fails after this time. */
const GIVEN_UP_MS = 60_000;
/**
 * Minimum time between the restart of an agent and the next `kill -9`. Within this time, every member probes the
 * restarted member, and the health scores return to 0.
 */
const RECOVERY_MS = 12_000;

const QUERY_GOAL: Goal = { of: "peer", ratioMax: 80 / 6_400, enough: 80 };
/** Detection times vary by seconds, depending on when the failed agent is probed next. */
const FAILURE_ROUNDS = [21, 1] as const;

/** Measures a cluster of our agents, and a cluster of HashiCorp's agents for comparison. */
export const CLUSTER_GROUP: Group = {
  name: "cluster",
  roles: ["ours", "peer"],
  figures: [
    figure("`serf members` from start to end, 10 members", "ms", LIKE_PEER, [21, 3]),
    figure("query to 10 agents until all have acknowledged it", "ms", LIKE_PEER, [7, 1]),
    figure("query to 10 agents until its end", "ms", QUERY_GOAL, [7, 1]),
    figure("`serf query` from start to end, 10 members", "ms", LIKE_PEER, [7, 1]),
    figure("`kill -9` until the other 9 agents report it", "ms", {
      of: "peer",
      ratioMax: 5 / 7.2,
      enough: 5_000,
    }, FAILURE_ROUNDS),
    figure("silent agent until the other 9 agents report it", "ms", LIKE_PEER, FAILURE_ROUNDS),
  ],
  open: async (side, effort) => {
    const cluster = await BenchCluster.start(side);
    const failures = new FailureMeter(cluster);
    const { host } = cluster.agents[0]!.spec;
    const commandMeter = (name: string, ...args: string[]) => ({
      sample: () => timeCommand(side.binary, [name, `-rpc-addr=${host}:7373`, ...args]),
    });
    await sleep(SETTLE_MS * effort.scale);
    return {
      meters: [
        commandMeter("members"),
        ...sharedMeters(() => timeQuery(host), ["acksMs", "endMs"]),
        commandMeter("query", "load"),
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

/**
 * Sends a query that no agent has a handler for.
 * @returns milliseconds until all agents have acknowledged it (Infinity if one never does), and until it has ended.
 */
async function timeQuery(host: string): Promise<{ acksMs: number; endMs: number }> {
  using client = await PlainClient.connect(host);
  const acksMs: number[] = [];
  const startMs = performance.now();
  await client.call("query", { Name: "load", RequestAck: true });
  for (let type; (type = await client.readRecordType()) !== "done";) {
    if (type === "ack") acksMs.push(performance.now() - startMs);
  }
  return { acksMs: acksMs[CLUSTER_SIZE - 1] ?? Infinity, endMs: performance.now() - startMs };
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
