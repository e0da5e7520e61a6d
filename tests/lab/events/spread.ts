/** Measures how fast user events spread through a simulated cluster, and what that costs. */
import { SeededRandom } from "../../../lib/base/seeded_random.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";

/** Each condition is set up just before the first event. */
export const CONDITIONS = {
  "healthy": () => {},
  "5 % loss": ({ world }) => world.faults.setEverywhere({ lossRatio: 0.05 }),
  "5 % crashed": ({ nodes }) => nodes.slice(-Math.ceil(nodes.length / 20)).forEach((node) => node.crash()),
  "hubs": separateSites,
  "sudden 25 % loss": ({ world }) => world.faults.setEverywhere({ lossRatio: 0.25 }),
  "25 % loss for 10 s": (cluster) => {
    cluster.world.faults.setEverywhere({ lossRatio: 0.25 });
    cluster.runFor(10_000);
  },
} as const satisfies Record<string, (cluster: SerfCluster) => void>;

export interface SpreadPlan {
  readonly seed: number;
  readonly size: number;
  readonly condition: keyof typeof CONDITIONS;
  /** The number of 100-byte events, and the time between them. */
  readonly events: number;
  readonly gapMs: number;
  /** The senders are picked at random from the first so many members. With 0, the cluster stays idle. */
  readonly senders: number;
}

/** The traffic figures are per member and event, and include the cluster's idle traffic. */
export interface Spread {
  /** The 99th percentile of the delivery time. */
  readonly delayMs: number;
  readonly bytes: number;
  readonly connections: number;
}

/** The events must arrive within this time after the last one is sent. */
const END_MS = 10_000;

/** @param Cluster the class from another version of the project, for comparisons. */
export function spread(plan: SpreadPlan, Cluster: typeof SerfCluster = SerfCluster): Spread {
  const { seed, size, condition, events, gapMs, senders } = plan;
  const random = new SeededRandom(seed, "spread");
  const sentMs: number[] = [];
  const delaysMs: number[] = [];
  const cluster: SerfCluster = new Cluster({ seed, size, checked: false, traced: false }, () => ({
    onEvent: (event) => {
      if (event.type === "user") delaysMs.push(cluster.world.clock.nowMs() - sentMs[Number(event.name)]!);
    },
  }));
  const { clock, network: { counters } } = cluster.world;
  cluster.formAtOnce();
  cluster.runFor(5_000 + 1_000 * random.uniform());
  CONDITIONS[condition](cluster);
  const before = { ...counters };
  const { running } = cluster;
  for (let i = 0; i < events; i++) {
    const payload = new Uint8Array(100);
    random.fill(payload);
    sentMs.push(clock.nowMs());
    if (senders > 0) {
      running[random.below(Math.min(senders, running.length))]!.life.serf.userEvent(`${i}`, payload, false);
    }
    cluster.runFor(gapMs);
  }
  cluster.runFor(END_MS);
  if (senders > 0 && delaysMs.length !== events * running.length) {
    throw new Error(`${JSON.stringify(plan)}: ${delaysMs.length} deliveries`);
  }
  const cost = (key: keyof typeof before) => (counters[key] - before[key]) / events / size;
  return {
    delayMs: delaysMs.sort((a, b) => a - b)[Math.floor(0.99 * delaysMs.length)] ?? 0,
    bytes: cost("packetBytesSent") + cost("exchangeBytesSent"),
    connections: cost("exchangesOpened"),
  };
}

/** Like {@linkcode spread}, but subtracts the traffic of the same cluster without events. */
export function netSpread(plan: SpreadPlan, Cluster?: typeof SerfCluster): Spread {
  const { delayMs, bytes, connections } = spread(plan, Cluster);
  const idle = spread({ ...plan, senders: 0 }, Cluster);
  return { delayMs, bytes: bytes - idle.bytes, connections: connections - idle.connections };
}

/** The first fifth of the members are hubs. The rest form two sites that cannot reach each other. */
function separateSites(cluster: SerfCluster): void {
  const spokes = cluster.nodes.map((_, index) => index).slice(Math.ceil(cluster.nodes.length / 5));
  cluster.partition([spokes.slice(0, spokes.length / 2), spokes.slice(spokes.length / 2)]);
  cluster.runFor(20_000);
}
