/**
 * Checks what simulated members report against what really happened to them (tests/lab/stories/record.ts).
 *
 * ```
 * deno run -A scripts/campaign/truth.ts --clusters 200 --from 515f1a0 --workers 2
 * deno run -A scripts/campaign/truth.ts --seed 55,111 --size 100
 * deno run -A scripts/campaign/truth.ts --seed 14 --show call-left,entry-missing
 * ```
 * The first command simulates 200 clusters, and prints the totals of each kind of wrong report
 * (tests/lab/stories/harms.ts). `--from` is the first seed: a number or a commit's hash. `--seed` names the seeds
 * instead. `--size` sets the number of members, and `--only leave,cut` runs only the listed scenarios ("stories").
 * `--show` prints the first report of each incident of these kinds, and what led to it.
 *
 * The exit code is 1 when a report was wrong.
 */
import { parseArgs } from "node:util";
import { LogLevel } from "../../lib/base/ports.ts";
import { explain } from "../../tests/lab/stories/explain.ts";
import { type Harm, HARM_NAMES } from "../../tests/lab/stories/harms.ts";
import { runTruth, type TruthOverrides } from "../../tests/lab/stories/run.ts";
import { STORY_NAMES } from "../../tests/lab/stories/stories.ts";
import { parseNames, parseSeed } from "../support/arguments.ts";
import { delayTable, harmTable, runClusters, summary } from "../measure/evidence/truth.ts";

/** @returns the number of incidents. */
function show(seed: number, overrides: TruthOverrides, harms: readonly Harm[]): number {
  const report = runTruth(seed, { ...overrides, logLevel: LogLevel.debug });
  const faults = report.faults.filter(({ harm }) => harms.includes(harm));
  const incidents = Map.groupBy(faults, ({ harm, incident }) => `${harm} ${incident}`);
  const { size, profile, snapshots } = report.plan;
  if (incidents.size > 0) {
    console.log(`seed ${seed}: ${size} members, profile ${profile}, snapshots ${snapshots}\n`);
  }
  for (const same of incidents.values()) console.log(`${explain(same, report)}\n`);
  return incidents.size;
}

async function main(): Promise<boolean> {
  const text = { type: "string" } as const;
  const options = {
    seed: text,
    clusters: text,
    from: text,
    size: text,
    workers: text,
    only: text,
    show: text,
  };
  const { values } = parseArgs({ options });
  const from = parseSeed(values.from ?? "1");
  const seeds = values.seed?.split(",").map((each) => parseSeed(each)) ??
    Array.from({ length: Number(values.clusters ?? 10) }, (_, index) => (from + index) >>> 0);
  const overrides = {
    only: parseNames(values.only, STORY_NAMES, "story"),
    size: values.size === undefined ? undefined : Number(values.size),
  };
  const shown = parseNames(values.show, HARM_NAMES, "kind");
  if (shown !== undefined) return seeds.filter((seed) => show(seed, overrides, shown) > 0).length === 0;
  const outcomes = await runClusters(seeds, overrides, Number(values.workers ?? 1), console.error);
  console.log([summary(outcomes), harmTable(outcomes), delayTable({ "all know": outcomes })].join("\n\n"));
  return outcomes.every(({ faults }) => faults.length === 0);
}

if (import.meta.main) Deno.exitCode = await main() ? 0 : 1;
