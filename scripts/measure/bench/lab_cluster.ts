/** Ten agents of one implementation, each on its own host of a network lab. */
import { eventually } from "../../../tests/lab/agents.ts";
import { LabAgent } from "../../../tests/lab/network/lab_agent.ts";
import { NetworkLab } from "../../../tests/lab/network/network_lab.ts";
import { CLUSTER_SIZE } from "./cluster.ts";
import type { Side } from "./meter.ts";

/** The time limit for a membership change to reach all agents. */
const AGREE_MS = 180_000;

/** A process can have only one lab, so both sides share it. Their clusters are started one at a time. */
let shared: { readonly lab: NetworkLab; users: number } | undefined;

export class LabCluster {
  readonly agents: LabAgent[] = [];
  #events = 0;

  private constructor(readonly lab: NetworkLab, readonly directory: string) {}

  static async start({ role, binary }: Side, config: Record<string, unknown> = {}): Promise<LabCluster> {
    shared ??= { lab: await NetworkLab.create(2 * CLUSTER_SIZE, 1), users: 0 };
    shared.users++;
    const { lab } = shared;
    const directory = await Deno.makeTempDir({ prefix: "serf-bench-" });
    const cluster = new LabCluster(lab, directory);
    const first = role === "ours" ? 1 : CLUSTER_SIZE + 1;
    try {
      for (let i = 0; i < CLUSTER_SIZE; i++) {
        const args = i === 0 ? [] : [`-join=${lab.addressOf(first)}`];
        const spec = { binary, name: `n${i}`, host: first + i, directory, logDirectory: directory };
        cluster.agents.push(await LabAgent.start(lab, { ...spec, config, args }));
      }
      await cluster.untilAlive(CLUSTER_SIZE);
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** Waits until each of `agents` lists this number of members as alive. */
  async untilAlive(count: number, agents: readonly LabAgent[] = this.agents): Promise<void> {
    for (const agent of agents) {
      await eventually(`${agent.name} lists ${count} alive members`, AGREE_MS, async () => {
        return [...(await agent.statuses()).values()].filter((status) => status === "alive").length === count;
      }, 20);
    }
  }

  /** Sends an event from the agent with this index. @returns its name. */
  async send(index: number): Promise<string> {
    const name = `news-${++this.#events}`;
    await this.agents[index]!.event(name);
    return name;
  }

  async stop(): Promise<void> {
    await Promise.all(this.agents.map((agent) => agent.kill()));
    await Deno.remove(this.directory, { recursive: true });
    if (--shared!.users > 0) return;
    shared = undefined;
    await this.lab[Symbol.asyncDispose]();
  }
}
