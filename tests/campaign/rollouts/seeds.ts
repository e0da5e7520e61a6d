import { loadRunKind, type RunKind } from "../../../lab/rollouts/run_kinds.ts";
import { breachLines, totalsOf } from "../../../lab/rollouts/summary.ts";
import { deepEqual } from "../../support/assert.ts";

/** Runs these seeds of the checker. @param needed what must have occurred, so that the seeds prove something. */
export async function assertSeeds(
  from: number,
  count: number,
  needed: readonly string[],
  kind: RunKind = "random",
): Promise<void> {
  const newRun = await loadRunKind(kind);
  const outcomes = [];
  for (let seed = from; seed < from + count; seed++) outcomes.push(await newRun(seed).play());
  const totals = totalsOf(outcomes);
  const lines = breachLines(outcomes);
  const command = `deno run -A scripts/check/rollouts.ts ${kind === "random" ? "" : `--${kind} `}--seed SEED`;
  deepEqual(lines, [], [...lines, `To see a timeline: ${command}`].join("\n"));
  deepEqual(needed.filter((what) => !totals.has(what)), []);
}
