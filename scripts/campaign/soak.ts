/**
 * Runs a cluster of our agents and HashiCorp's agents. Sends events and queries, and makes members fail, leave and
 * return. Prints how the memory, open files, threads and wake-ups of our agents change. Needs root and the built
 * executable.
 *
 * ```
 * deno task soak [--minutes 10] [--warm-up 3]
 * ```
 */
import { parseArgs } from "node:util";
import { OURS, THEIRS } from "../../tests/lab/binaries.ts";
import { type AgentTrend, SIZE, soak, type SoakReport } from "../../tests/lab/faults/soak.ts";
import { markdownTable, quantile } from "../measure/tables.ts";
import { withCluster } from "../../tests/lab/faults/fault_cluster.ts";

const SEED = 6;
const MINUTE_MS = 60_000;
const { values } = parseArgs({
  options: {
    minutes: { type: "string" },
    "warm-up": { type: "string" },
  },
});

/** The value of an option in minutes, or its default. */
function minutesOf(name: keyof typeof values, otherwise: number): number {
  const minutes = Number(values[name] ?? otherwise);
  if (!(minutes > 0)) throw new Error(`--${name} needs a number of minutes above 0`);
  return minutes;
}

/** The minimum, median and maximum of one measured value over all agents. */
function spreadOf(trends: readonly AgentTrend[], figure: (trend: AgentTrend) => number): string[] {
  const values = trends.map(figure).sort((a, b) => a - b);
  return [0, 0.5, 1].map((share) => quantile(values, share).toFixed(1));
}

function render({ events, queries, acks, deaths, failureReports, leaves, trends }: SoakReport): string {
  const samples = trends[0]!.samples;
  const rows: [string, (trend: AgentTrend) => number][] = [
    ["resident memory, first sample, MiB", ({ resident }) => resident[0] / 1024],
    ["resident memory, last sample, MiB", ({ resident }) => resident[1] / 1024],
    ["resident memory, slope, KiB a minute", ({ residentKib }) => residentKib],
    ["anonymous memory, slope, KiB a minute", ({ anonymousKib }) => anonymousKib],
    ["the same, in the first half", ({ anonymousHalvesKib }) => anonymousHalvesKib[0]],
    ["the same, in the second half", ({ anonymousHalvesKib }) => anonymousHalvesKib[1]],
    ["open files, fewest in the first third", ({ files }) => files[0]],
    ["open files, fewest in the last third", ({ files }) => files[1]],
    ["open files, slope a minute", ({ filesSlope }) => filesSlope],
    ["threads, first third", ({ threads }) => threads[0]],
    ["threads, last third", ({ threads }) => threads[1]],
    ["wake-ups a second, first third", ({ wakeUps }) => wakeUps[0]],
    ["wake-ups a second, last third", ({ wakeUps }) => wakeUps[1]],
  ];
  return [
    `${SIZE}: ${events} events, ${queries} queries with ${acks[0]} of ${acks[1]} acknowledgements, ` +
    `${deaths} deaths (${failureReports} reports of a failure), ${leaves} leaves; ${trends.length} agents of this Serf, ${samples} samples each.`,
    "",
    markdownTable(
      ["", "least", "median", "greatest"],
      rows.map(([what, figure]) => [what, ...spreadOf(trends, figure)]),
    ),
  ].join("\n");
}

if (OURS === undefined || THEIRS === undefined) {
  throw new Error("SERF_BINARY and HASHICORP_SERF must name executables");
}
const durationMs = minutesOf("minutes", 10) * MINUTE_MS;
const warmUpMs = Math.min(minutesOf("warm-up", 3) * MINUTE_MS, durationMs / 2);
await withCluster(SEED, async (cluster) => {
  await cluster.start();
  await cluster.agree();
  console.log(render(await soak(cluster, { durationMs, warmUpMs })));
});
