/**
 * Tests rollouts in simulated fleets of complete agents, one fleet per seed. A simulated application provides the
 * ground truth, and tests/lab/rollouts/judge checks DNS and command output against it.
 *
 * ```
 * deno run -A scripts/campaign/rollouts.ts --seeds 2000 --from 1
 * deno run -A scripts/campaign/rollouts.ts --seed 14
 * ```
 * The first command prints each breach, how often each rule was checked, and the seeds grouped by kind of breach.
 * Ctrl-C stops it early, with the same summary. `--from` is the first seed: a number or a commit's hash. `--save DIR`
 * writes the timeline of each seed with a breach.
 *
 * The second command prints the timeline of one seed. In it, `$3` is the third command, and `*` marks a random action.
 * `--logs` adds the logs of the agents.
 *
 * With `--files`, the rollouts include files, and the faults and rules focus on them. With `--releases`, each seed is a
 * long history of releases and rollbacks with few disturbances. With `--upgrade`, that history starts on the last
 * release, whose code must be in the repository's git history. `--released-files` is `--files` on that release.
 *
 * The exit code is 1 after a breach.
 */
import { parseArgs } from "node:util";
import type { Breach } from "../../tests/lab/rollouts/judge/facts.ts";
import type { Outcome, RandomRun } from "../../tests/lab/rollouts/run.ts";
import { loadRunKind, type NewRun } from "../../tests/lab/rollouts/run_kinds.ts";
import { breachLines, totalsOf } from "../../tests/lab/rollouts/summary.ts";
import { timeText } from "../../tests/lab/rollouts/world/stage.ts";
import { parseSeed } from "../support/arguments.ts";

function lineOf({ kind, atMs, text }: Breach): string {
  return `BREACH ${kind} at ${timeText(atMs)}: ${text}`;
}

function reportOf(
  { world }: Pick<RandomRun, "world">,
  breaches: readonly Breach[],
  withLogs: boolean,
): string {
  return [world.timeline(withLogs), ...breaches.map(lineOf)].join("\n");
}

async function runOne(newRun: NewRun, seed: number, withLogs: boolean): Promise<boolean> {
  const run = newRun(seed);
  const { breaches } = await run.play();
  console.log(reportOf(run, breaches, withLogs));
  return breaches.length === 0;
}

async function runMany(
  newRun: NewRun,
  from: number,
  count: number,
  directory: string | undefined,
): Promise<boolean> {
  const outcomes: Outcome[] = [];
  let isInterrupted = false;
  Deno.addSignalListener("SIGINT", () => isInterrupted = true);
  for (let seed = from; seed < from + count && !isInterrupted; seed++) {
    const run = newRun(seed);
    const outcome = await run.play();
    outcomes.push(outcome);
    if (outcomes.length % 100 === 0) console.error(`${outcomes.length} seeds`);
    for (const breach of outcome.breaches) console.log(`seed ${seed}: ${lineOf(breach)}`);
    if (directory === undefined || outcome.breaches.length === 0) continue;
    await Deno.writeTextFile(`${directory}/${seed}.txt`, reportOf(run, outcome.breaches, true));
  }
  const failed = outcomes.filter(({ breaches }) => breaches.length > 0);
  for (const [what, total] of totalsOf(outcomes)) console.log(`${`${total}`.padStart(7)}  ${what}`);
  console.log(
    [...breachLines(outcomes), `${failed.length} of ${outcomes.length} seeds have a breach`].join("\n"),
  );
  return failed.length === 0;
}

async function main(): Promise<boolean> {
  const text = { type: "string" } as const;
  const flag = { type: "boolean" } as const;
  const { values } = parseArgs({
    options: {
      seed: text,
      seeds: text,
      from: text,
      save: text,
      logs: flag,
      files: flag,
      releases: flag,
      upgrade: flag,
      "released-files": flag,
    },
  });
  const kind = (["files", "released-files", "releases", "upgrade"] as const).find((name) => values[name]);
  const newRun = await loadRunKind(kind ?? "random");
  if (values.seed !== undefined) return runOne(newRun, parseSeed(values.seed), values.logs ?? false);
  return runMany(newRun, parseSeed(values.from ?? "1"), Number(values.seeds ?? 100), values.save);
}

if (import.meta.main) Deno.exitCode = await main() ? 0 : 1;
