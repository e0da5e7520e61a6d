/**
 * Measures the time until all other members report a killed member: without the options `eagerGossip` and `deathWatch`,
 * with `eagerGossip` only, and with both.
 */
import type { MemberlistOptions } from "../../../lib/memberlist/options.ts";
import { crashAndDetect } from "../../../tests/lab/paper/detection.ts";
import { memberlistCluster } from "../../../lib/sim/sim_cluster.ts";
import { count, markdownTable, type Progress, quantile, seconds } from "../tables.ts";

const SIZES = [10, 100, 1_000] as const;
const RUNS: Readonly<Record<number, number>> = { 10: 100, 100: 20, 1_000: 5 };
const VARIANTS = [
  { name: "Lifeguard", options: { eagerGossip: false, deathWatch: false } },
  { name: "and eager gossip", options: { deathWatch: false } },
  { name: "and death watch", options: {} },
] as const;
/** Time between the start of the cluster and the crash. */
const REST_MS = 20_000;
const LIMIT_MS = 120_000;

/** Runs all measurements. @returns a Markdown table with the median and the greatest times in seconds. */
export function crashTable(progress: Progress): string {
  const rows = SIZES.map((size) => {
    const cells = VARIANTS.map(({ name, options }) => {
      const times = Array.from({ length: RUNS[size]! }, (_, index) => timeOf(index + 1, size, options));
      times.sort((a, b) => a - b);
      const cell = [0.5, 1].map((share) => seconds(quantile(times, share))).join(" / ");
      progress(`${size} members, ${name}: ${cell}`);
      return cell;
    });
    return [count(size), ...cells];
  });
  return markdownTable(["members", ...VARIANTS.map(({ name }) => name)], rows);
}

/**
 * Simulates a crash. @returns the time until all other members have declared the crashed member failed, in
 * milliseconds.
 */
function timeOf(seed: number, size: number, options: Partial<MemberlistOptions>): number {
  const chosen = { options: { ...options, compression: false } };
  const cluster = memberlistCluster({ seed, size, checked: false, traced: false }, () => chosen);
  cluster.formAtOnce();
  // Each seed crashes the member at a different point in the probe interval.
  cluster.runFor(REST_MS + seed * 137 % 1_000);
  const { timesMs, members } = crashAndDetect(cluster, cluster.node(3), {
    eventType: "leave",
    until: "all",
    limitMs: LIMIT_MS,
  });
  if (timesMs.length < members) {
    throw new Error(`only ${timesMs.length} of ${members} members detected the crash, seed ${seed}`);
  }
  return timesMs[timesMs.length - 1]!;
}
