/** Measures how quickly agents catch up on user events that they missed because of a network fault. */
import { sleep } from "../../../tests/lab/agents.ts";
import { CLUSTER_SIZE } from "./cluster.ts";
import { LabCluster } from "./lab_cluster.ts";
import { figure, type Group } from "./meter.ts";

/** The gossip about an event ends within this time. */
const CUT_MS = 1_500;
/** The number of agents on the side of a partition that sends the events. */
const SENDERS = 6;
const PARTITION_EVENTS = 1_000;
/** The interval between events. At this rate, gossip delivers all of them within the senders' side of the partition. */
const GAP_MS = 20;
/** An event counts as lost after this long, which is two push/pull intervals. */
const GIVEN_UP_MS = 60_000;

export const REPAIR_GROUP: Group = {
  name: "repair",
  roles: ["ours", "peer"],
  figures: [
    figure("missed last event until the agent has it", "ms", { of: "limit", max: 2_000 }, [7, 1]),
    figure("1000 missed events after a partition", "ms", { of: "limit", max: 3_000 }),
  ],
  open: async (side) => {
    // The short reconnect interval only reduces the wait before the measurement starts.
    const cluster = await LabCluster.start(side, { reconnect_interval: "2s" });
    return {
      meters: [{ sample: () => lastEventMs(cluster) }, { sample: () => partitionMs(cluster) }],
      close: () => cluster.stop(),
    };
  },
};

/**
 * Drops all traffic to one agent while an event is gossiped.
 * @returns the time from restoring the network until all agents have the event.
 */
async function lastEventMs(cluster: LabCluster): Promise<number> {
  const { lab, agents } = cluster;
  const { host } = agents.at(-1)!.spec;
  // Let the agent refute the suspicions from the previous outage. The random delay varies the timing relative to
  // probes.
  await sleep(3_000 + 1_000 * Math.random());
  lab.setAll({ lossRatio: 1 }, (_, to) => to === host);
  const name = await cluster.send(0);
  await sleep(CUT_MS);
  lab.setAll({});
  return await timeUntilWhole(cluster, [name]);
}

/** @returns how long one side's events take to reach all agents, once the agents see each other as alive again. */
async function partitionMs(cluster: LabCluster): Promise<number> {
  const { lab, agents } = cluster;
  const senders = agents.slice(0, SENDERS);
  const isSender = (host: number) => senders.some(({ spec }) => spec.host === host);
  lab.setAll({ lossRatio: 1 }, (from, to) => isSender(from) !== isSender(to));
  const names: string[] = [];
  for (let i = 0; i < PARTITION_EVENTS; i++) {
    names.push(await cluster.send(i % SENDERS));
    await sleep(GAP_MS);
  }
  await cluster.untilAlive(SENDERS, senders);
  lab.setAll({});
  await cluster.untilAlive(CLUSTER_SIZE);
  return await timeUntilWhole(cluster, names);
}

/** @returns the time until all agents have all events; Infinity after {@linkcode GIVEN_UP_MS}. */
async function timeUntilWhole({ agents }: LabCluster, names: readonly string[]): Promise<number> {
  const startMs = performance.now();
  while (!agents.every(({ received }) => names.every((name) => received.has(name)))) {
    if (performance.now() - startMs > GIVEN_UP_MS) return Infinity;
    await sleep(10);
  }
  return performance.now() - startMs;
}
