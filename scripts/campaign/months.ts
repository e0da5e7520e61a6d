/**
 * Plays months of ordinary deployments on simulated agents, and lists the commands that did not do what the team wanted.
 * tests/lab/rollouts/months describes the teams. A month takes about 10 s.
 *
 * ```
 * deno run -A scripts/campaign/months.ts --from 1 --months 40 --keep 5 --compare
 * deno run -A scripts/campaign/months.ts --from 7 --months 1 --verbose
 * ```
 * `--keep` sets `files_versions_kept`. `--compare` also plays each month on the last release, with its default options.
 *
 * The exit code is 1 if a host installed an unwanted version, if a refusal does not say how to continue, or if a command
 * worked only in the last release.
 */
import { parseArgs } from "node:util";
import { Month, type MonthResult } from "../../tests/lab/rollouts/months/month.ts";
import {
  newRefusalLines,
  obstacleLines,
  summaryOf,
  violationsOf,
} from "../../tests/lab/rollouts/months/tally.ts";
import { loadOldExecutable } from "../../tests/lab/rollouts/world/old_executable.ts";

async function main(): Promise<boolean> {
  const { values } = parseArgs({
    options: {
      from: { type: "string" },
      months: { type: "string" },
      keep: { type: "string" },
      compare: { type: "boolean" },
      verbose: { type: "boolean" },
    },
  });
  const [from = 1, count = 40, versionsKept] = [values.from, values.months, values.keep].map((text) =>
    text === undefined ? undefined : Number(text)
  );
  const log = values.verbose ? console.log : undefined;
  const executable = values.compare ? await loadOldExecutable() : undefined;
  const ours: MonthResult[] = [];
  const released: MonthResult[] = [];
  for (let seed = from; seed < from + count; seed++) {
    ours.push(await new Month(seed, { versionsKept, log }).play());
    for (const line of obstacleLines(ours.at(-1)!)) console.log(line);
    if (executable === undefined) continue;
    released.push(await new Month(seed, { executable }).play());
    for (const line of newRefusalLines(ours.at(-1)!, released.at(-1)!)) console.log(line);
  }
  const violations = ours.flatMap((month, index) => violationsOf(month, released[index]));
  for (const violation of violations) console.log(`VIOLATION ${violation}`);
  if (executable !== undefined) console.log(`The last release: ${summaryOf(released)}`);
  console.log(summaryOf(ours));
  return violations.length === 0;
}

if (import.meta.main) Deno.exitCode = await main() ? 0 : 1;
