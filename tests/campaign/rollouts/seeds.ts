import { RandomRun } from "../../../lab/rollouts/run.ts";
import { breachLines, totalsOf } from "../../../lab/rollouts/summary.ts";
import { deepEqual } from "../../support/assert.ts";

/** Runs these seeds of the checker. @param needed what must have occurred, so that the seeds prove something. */
export async function assertSeeds(
  from: number,
  count: number,
  needed: readonly string[],
  Run = RandomRun,
): Promise<void> {
  const outcomes = [];
  for (let seed = from; seed < from + count; seed++) outcomes.push(await new Run(seed).play());
  const totals = totalsOf(outcomes);
  const lines = breachLines(outcomes);
  deepEqual(
    lines,
    [],
    [
      ...lines,
      `To see a timeline: deno run -A scripts/check/rollouts.ts ${
        Run === RandomRun ? "" : "--files "
      }--seed SEED`,
    ].join("\n"),
  );
  deepEqual(needed.filter((what) => !totals.has(what)), []);
}
