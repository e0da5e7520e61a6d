/**
 * Holds the reports of simulated members against what really happened to them (lab/stories/record.ts).
 *
 * ```
 * deno run -A scripts/truth.ts --clusters 200 --from 515f1a0 --workers 2
 * deno run -A scripts/truth.ts --seed 14 --only leave,cut
 * ```
 * The first command simulates 200 clusters with about 130 life stories each, and prints the tables of docs/evidence.md.
 * `--from` is the first seed: a number or a commit's hash. The second command repeats one cluster, prints each wrong
 * report, and what had happened to its subject and its observer. `--only` tells some of the stories only.
 *
 * The exit code is 1 when a report was wrong.
 */
import { parseArgs } from "node:util";
import { LogLevel } from "../lib/base/ports.ts";
import { runTruth, type TruthReport } from "../lab/stories/run.ts";
import { STORY_NAMES, type StoryName } from "../lab/stories/stories.ts";
import { parseNames, parseSeed } from "./arguments.ts";
import { measureTruth } from "./evidence/truth.ts";

/** The report of a fault shows what happened in this time before it. */
const SHOWN_MS = 120_000;
const SHOWN_LINES = 12;

/** Describes a fault: what had happened to the two members, and what the observer had logged about the other one. */
function describe(
  { atMs, observer, subject, story, kind, text }: TruthReport["faults"][number],
  { world }: TruthReport,
): string {
  const isRecent = (ms: number) => ms > atMs - SHOWN_MS && ms <= atMs;
  const happened = world.happenings.filter((each) =>
    isRecent(each.atMs) && (each.names.includes(subject) || each.names.includes(observer))
  );
  const about = new RegExp(`\\b${subject}\\b`);
  const logged = world.cluster.named(observer).logger.lines.filter((line) =>
    about.test(line) && isRecent(1_000 * Number.parseFloat(line))
  );
  return [
    `${(atMs / 1_000).toFixed(3)} ${observer} ${text} (${kind}, story ${story})`,
    ...happened.map((each) => `    ${(each.atMs / 1_000).toFixed(3)} ${each.text}`),
    ...logged.slice(-SHOWN_LINES).map((line) => `  log of ${observer}: ${line}`),
  ].join("\n");
}

function runOne(seed: number, only: readonly StoryName[] | undefined): boolean {
  const report = runTruth(seed, { only, logLevel: LogLevel.debug });
  for (const fault of report.faults) console.log(`${describe(fault, report)}\n`);
  const { size, profile, snapshots } = report.plan;
  const stories = [...report.stories].map(([name, times]) => `${name} ${times}`).join(", ");
  console.log(
    `seed ${seed}: ${size} members, profile ${profile}, snapshots ${snapshots}; stories: ${stories}`,
  );
  console.log(`${report.faults.length} wrong of ${report.reports} reports`);
  return report.faults.length === 0;
}

async function main(): Promise<boolean> {
  const text = { type: "string" } as const;
  const options = { seed: text, clusters: text, from: text, workers: text, only: text };
  const { values } = parseArgs({ options });
  const only = parseNames(values.only, STORY_NAMES, "story");
  if (values.seed !== undefined) return runOne(parseSeed(values.seed), only);
  const clusters = Number(values.clusters ?? 10), workers = Number(values.workers ?? 1);
  const from = parseSeed(values.from ?? "1");
  const { tables, wrong } = await measureTruth(
    { clusters, from, workers, only },
    (line) => console.log(line),
  );
  console.log(tables);
  return wrong === 0;
}

if (import.meta.main) Deno.exitCode = await main() ? 0 : 1;
