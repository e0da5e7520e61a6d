/**
 * Measures the table "Service discovery" in docs/performance.md. Needs root, dnsperf, and dist/serf. Takes four minutes.
 *
 *     deno run -A scripts/measure/discovery.ts [--consul PATH] [--trials 20]
 */
import { parseArgs } from "node:util";
import { measuredSerf } from "./measured_serf.ts";
import { CAN_MAKE_NETWORKS, NetworkLab } from "../../tests/lab/network/network_lab.ts";
import { answersWithHalfDown, queriesPerSecond, timeToOmit } from "./discovery/cases.ts";
import { CLUSTER_SIZE, consul, DnsCluster, serf } from "./discovery/dns_cluster.ts";
import { timeToSpread } from "./discovery/simulated.ts";
import { ROOT } from "../support/root.ts";
import { count, markdownTable, median } from "./tables.ts";

/** Consul takes so long to handle each member failure that more trials would not fit into five minutes. */
const CONSUL_TRIALS_MAX = 7;

const { values } = parseArgs({
  options: {
    consul: { type: "string" },
    trials: { type: "string" },
  },
});
const trials = Number(values.trials ?? 20);
const products = [
  serf(measuredSerf(ROOT)),
  ...values.consul === undefined ? [] : [consul(values.consul)],
];
if (!Number.isInteger(trials) || trials < 1) throw new RangeError("--trials needs a whole number above 0");
if (!CAN_MAKE_NETWORKS) throw new Error("this needs root, and /dev/net/tun");

const rows: string[][] = [];

function addRow(...cells: string[]): void {
  console.error(cells.join("  "));
  rows.push(cells);
}

function timesText(timesMs: readonly number[]): string {
  const [middle, longest] = [median(timesMs), Math.max(...timesMs)].map((ms) => (ms / 1_000).toFixed(2));
  return `${middle} s (${longest})`;
}

async function measure(clusters: readonly DnsCluster[]): Promise<void> {
  // Measure one program at a time, so that each gets both cores. In the other cases, the agents are mostly idle.
  const rates = [];
  for (const cluster of clusters) rates.push(count(await queriesPerSecond(cluster)));
  addRow("queries a second", ...rates);
  for (
    const [fault, title] of [
      ["refused", "a service refuses connections, until it is omitted"],
      ["killed", "an agent is killed, until it is omitted"],
      ["silent", "a host goes silent, until it is omitted"],
    ] as const
  ) {
    const times = clusters.map((cluster, index) => {
      // Fail each service only once, because a flapping check would delay its recovery.
      const most = fault === "refused" ? CLUSTER_SIZE - 1 : index === 0 ? trials : CONSUL_TRIALS_MAX;
      return timeToOmit(cluster, fault, Math.min(trials, most));
    });
    addRow(title, ...(await Promise.all(times)).map(timesText));
  }
  const shares = await Promise.all(clusters.map(answersWithHalfDown));
  addRow(
    "half of the hosts are down: queries with an answer",
    ...shares.map(({ answered }) => `${answered} %`),
  );
  addRow("the same, with exactly the running hosts", ...shares.map(({ right }) => `${right} %`));
}

{
  await using lab = await NetworkLab.create(products.length * CLUSTER_SIZE, 1);
  const clusters = products.map((product, index) => new DnsCluster(lab, product, 1 + index * CLUSTER_SIZE));
  try {
    for (const cluster of clusters) await cluster.startAll();
    await measure(clusters);
  } finally {
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  }
}
addRow("1 000 simulated members: a new tag is in 99 % of their answers", timesText(timeToSpread(1_000, 3)));
console.log(markdownTable(["what", ...products.map(({ name }) => name)], rows));
