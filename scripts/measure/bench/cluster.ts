/** Agents of one implementation, ours or HashiCorp's, in one cluster. */
import { RunningAgent } from "../../../tests/lab/agents.ts";
import { cpuMicros, memoryKib } from "./measure.ts";
import type { Side } from "./meter.ts";

export const CLUSTER_SIZE = 10;

/**
 * Agents that have joined each other. If `side.network` is 127.0.60, their addresses begin at 127.0.60.11.
 */
export class BenchCluster {
  readonly agents: RunningAgent[] = [];
  readonly startedMs = performance.now();

  private constructor(readonly side: Side, readonly args: readonly string[]) {}

  static async start(
    side: Side,
    size: number = CLUSTER_SIZE,
    args: readonly string[] = [],
  ): Promise<BenchCluster> {
    const cluster = new BenchCluster(side, args);
    try {
      for (let i = 0; i < size; i++) await cluster.startAgent(i);
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** Starts the agent with this index. If an agent with this index was killed, the new one takes its place. */
  async startAgent(index: number, ownArgs: readonly string[] = []): Promise<void> {
    const { binary, network } = this.side;
    const join = index === 0 ? [] : [`-join=${network}.11`];
    const host = `${network}.${index + 11}`;
    this.agents[index] = await RunningAgent.start({
      binary,
      name: `n${index}`,
      host,
      args: ["-log-level=INFO", ...this.args, ...ownArgs, ...join],
    });
  }

  /** The mean CPU time of the agents since their start, in microseconds. */
  async cpuMicros(): Promise<number> {
    const each = await Promise.all(this.agents.map((agent) => cpuMicros(agent.pid)));
    return each.reduce((sum, micros) => sum + micros, 0) / each.length;
  }

  /** The mean memory use of the agents, in MiB. */
  async memoryMib(kind: "anonymous" | "resident"): Promise<number> {
    const each = await Promise.all(this.agents.map(({ pid }) => memoryKib(pid)));
    return each.reduce((sum, memory) => sum + memory[kind], 0) / each.length / 1024;
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.kill().catch(() => {})));
  }
}
