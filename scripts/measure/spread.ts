/**
 * Measures "Event latency and traffic" in docs/large-clusters.md, in the simulator. Each figure is the median over the
 * seeds.
 *
 *     deno run -A scripts/measure/spread.ts [--against SOURCES] [--sizes 32,33,100] [--seeds 10] [--only TEXT]
 *
 * `SOURCES` is a folder with another version of the project, such as build/released-93ea09cb. `--only` selects the rows
 * whose name contains the text.
 */
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { CONDITIONS, netSpread, type Spread, type SpreadPlan } from "../../tests/lab/events/spread.ts";
import { median } from "./tables.ts";

type Row = Omit<SpreadPlan, "seed" | "size">;

const ROWS = new Map<string, Row>([
  ...(Object.keys(CONDITIONS) as Row["condition"][]).map((condition) =>
    [condition, { condition, events: 10, gapMs: 1_000, senders: Infinity }] as const
  ),
  ["200 a second, one sender", { condition: "healthy", events: 600, gapMs: 5, senders: 1 }],
  ["200 a second, all send", { condition: "healthy", events: 600, gapMs: 5, senders: Infinity }],
]);

const { values } = parseArgs({
  options: {
    against: { type: "string" },
    sizes: { type: "string", default: "32,33,100" },
    seeds: { type: "string", default: "10" },
    only: { type: "string", default: "" },
  },
});

function measure(Cluster: typeof SerfCluster, size: number, row: Row): string {
  const runs = Array.from(
    { length: Number(values.seeds) },
    (_, i) => netSpread({ ...row, size, seed: i + 1 }, Cluster),
  );
  const figure = (key: keyof Spread, digits = 0) => median(runs.map((run) => run[key])).toFixed(digits);
  const worstMs = Math.max(...runs.map(({ delayMs }) => delayMs)).toFixed(0);
  return `${figure("delayMs")} ms (worst seed ${worstMs}), ${figure("bytes")} B, ${
    figure("connections", 3)
  } connections`;
}

const versions = [SerfCluster];
if (values.against !== undefined) {
  versions.push(
    (await import(pathToFileURL(resolve(values.against, "lib/sim/serf_cluster.ts")).href)).SerfCluster,
  );
}
for (const size of values.sizes.split(",").map(Number)) {
  for (const [name, row] of [...ROWS].filter(([name]) => name.includes(values.only))) {
    console.log(`| ${size} | ${name} | ${versions.map((each) => measure(each, size, row)).join(" | ")} |`);
  }
}
