import { loadRunKind, type RunKind } from "../../lab/rollouts/run_kinds.ts";
import { breachLines, totalsOf } from "../../lab/rollouts/summary.ts";
import { deepEqual } from "../../support/assert.ts";

/**
 * Runs these seeds of the checker. Tests use fixed seeds, because a new seed can hit a documented limit.
 * @param needed what must have occurred, so that the seeds prove something. Some of it is rare, so further seeds run
 * until it has occurred, up to five times as many.
 */
export async function assertSeeds(
  from: number,
  count: number,
  needed: readonly string[],
  kind: RunKind = "random",
): Promise<void> {
  const newRun = await loadRunKind(kind);
  const outcomes = [];
  const missing = () => {
    const totals = totalsOf(outcomes);
    return needed.filter((what) => !totals.has(what));
  };
  while (outcomes.length < count || outcomes.length < 5 * count && missing().length > 0) {
    outcomes.push(await newRun(from + outcomes.length).play());
  }
  const lines = breachLines(outcomes);
  const command = `deno run -A scripts/campaign/rollouts.ts ${
    kind === "random" ? "" : `--${kind} `
  }--seed SEED`;
  deepEqual(lines, [], [...lines, `To see a timeline: ${command}`].join("\n"));
  deepEqual(missing(), []);
}
