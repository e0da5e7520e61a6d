/**
 * Measures "Events in larger clusters" in docs/performance.md, in the simulator. Takes half an hour.
 *
 *     deno run -A scripts/measure/spread.ts [--against SOURCES] [--sizes 10,32,100,1000]
 *
 * `SOURCES` is a folder with another version of the project, such as build/released-e85d6fe8.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { quantile } from "./tables.ts";

const FAULTS = ["none", "5 % loss", "5 % crashed"] as const;
const EVENTS = 10;
/** The events are a second apart, and then have this time to arrive. */
const END_MS = 5_000;
/** Under loss, each chance suspicion is gossiped too, so the bytes of one cluster say little. */
const SEEDS_MIN = 8;
/** The clusters of a row have at least this many members together. The slow checker runs only for the first of them. */
const MEMBERS_MIN = 1_000;

/** @returns the delay of each delivery, and the bytes of the whole cluster. Without `sends`, it stays at rest. */
function run(
  Cluster: typeof SerfCluster,
  seed: number,
  size: number,
  fault: typeof FAULTS[number],
  sends: boolean,
) {
  const random = new SeededRandom(seed, "spread");
  const sentMs: number[] = [];
  const delaysMs: number[] = [];
  const checked = sends && Cluster === SerfCluster && (seed - 1) * size < MEMBERS_MIN;
  const cluster: SerfCluster = new Cluster({ seed, size, checked, traced: false }, () => ({
    onEvent: (event) =>
      void (event.type === "user" &&
        delaysMs.push(cluster.world.clock.nowMs() - sentMs[Number(event.name)]!)),
  }));
  const { clock, faults, network: { counters } } = cluster.world;
  const total = () => counters.packetBytesSent + counters.exchangeBytesSent;
  cluster.formAtOnce();
  cluster.runFor(5_000 + 1_000 * random.uniform());
  if (fault === "5 % loss") faults.setEverywhere({ lossRatio: 0.05 });
  if (fault === "5 % crashed") {
    for (const node of cluster.nodes.slice(-Math.ceil(size / 20))) {
      node.crash();
    }
  }
  const before = total();
  const { running } = cluster;
  for (let i = 0; i < EVENTS; i++) {
    const payload = new Uint8Array(100);
    const sender = running[random.below(running.length)]!;
    random.fill(payload);
    sentMs.push(clock.nowMs());
    if (sends) sender.life.serf.userEvent(`${i}`, payload, false);
    cluster.runFor(1_000);
  }
  cluster.runFor(END_MS);
  if (sends && delaysMs.length !== EVENTS * running.length) {
    throw new Error(`seed ${seed}: ${delaysMs.length} deliveries`);
  }
  return { delaysMs, bytes: total() - before };
}

function measure(Cluster: typeof SerfCluster, size: number, fault: typeof FAULTS[number]): string {
  const seeds = Array.from(
    { length: Math.max(SEEDS_MIN, Math.ceil(MEMBERS_MIN / size)) },
    (_, index) => index + 1,
  );
  const runs = seeds.map((seed) => ({
    busy: run(Cluster, seed, size, fault, true),
    rest: run(Cluster, seed, size, fault, false),
  }));
  const bytes = runs.map(({ busy, rest }) => (busy.bytes - rest.bytes) / EVENTS / size);
  const mean = bytes.reduce((sum, each) => sum + each) / bytes.length;
  const error = Math.hypot(...bytes.map((each) => each - mean)) /
    Math.sqrt(bytes.length * (bytes.length - 1));
  const delayMs = quantile(runs.flatMap(({ busy }) => busy.delaysMs).sort((a, b) => a - b), 0.99);
  return `${delayMs.toFixed(0)} ms | ${mean.toFixed(0)} B, standard error ${error.toFixed(0)}`;
}

const { values } = parseArgs({
  options: { against: { type: "string" }, sizes: { type: "string", default: "10,32,100,1000" } },
});
const versions = [SerfCluster];
if (values.against !== undefined) {
  versions.push(
    (await import(pathToFileURL(resolve(values.against, "lib/sim/serf_cluster.ts")).href)).SerfCluster,
  );
}
for (const size of values.sizes.split(",").map(Number)) {
  for (const fault of FAULTS) {
    console.log(`| ${size} | ${fault} | ${versions.map((each) => measure(each, size, fault)).join(" | ")} |`);
  }
}
