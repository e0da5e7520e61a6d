/** Measures how soon agents get the user events that a fault of the network has kept from them. */
import { sleep } from "../../../tests/lab/agents.ts";
import { CLUSTER_SIZE } from "./cluster.ts";
import { LabCluster } from "./lab_cluster.ts";
import { figure, type Group } from "./meter.ts";

/** The gossip about an event ends within this time. */
const CUT_MS = 1_500;
/** The number of agents on the side of a partition that sends the events. */
const SENDERS = 6;
const PARTITION_EVENTS = 1_000;
/** At this interval between events, gossip carries all of them to the side of their senders. */
const GAP_MS = 20;
/** After this time, an event counts as lost. It is two intervals of push/pull. */
const GIVEN_UP_MS = 60_000;

export const REPAIR_GROUP: Group = {
  name: "repair",
  roles: ["ours", "peer"],
  figures: [
    figure("missed last event until the agent has it", "ms", { of: "limit", max: 2_000 }, [7, 1]),
    figure("1000 missed events after a partition", "ms", { of: "limit", max: 3_000 }),
  ],
  open: async (side) => {
    // The interval shortens only the wait before the measurement.
    const cluster = await LabCluster.start(side, { reconnect_interval: "2s" });
    return {
      meters: [{ sample: () => lastEventMs(cluster) }, { sample: () => partitionMs(cluster) }],
      close: () => cluster.stop(),
    };
  },
};

/** One agent receives nothing during the gossip about an event. @returns the time from then until all have it. */
async function lastEventMs(cluster: LabCluster): Promise<number> {
  const { lab, agents } = cluster;
  const { host } = agents.at(-1)!.spec;
  // The agent refutes the suspicions of the previous cut first. The random part is the phase of the probes.
  await sleep(3_000 + 1_000 * Math.random());
  lab.setAll({ lossRatio: 1 }, (_, to) => to === host);
  const name = await cluster.send(0);
  await sleep(CUT_MS);
  lab.setAll({});
  return await timeUntilWhole(cluster, [name]);
}

/** @returns the time from when all agents list each other as alive again until all have the events of one side. */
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
