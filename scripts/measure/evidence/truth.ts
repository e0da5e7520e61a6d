/** Counts the wrong reports about members, and measures the time until all members have the true state. */
import { CHANGE_KINDS } from "../../../tests/lab/stories/checker.ts";
import { HARM_NAMES, HARMS } from "../../../tests/lab/stories/harms.ts";
import type { TruthOverrides } from "../../../tests/lab/stories/run.ts";
import { sum, totalOf } from "../../../tests/lab/stories/totals.ts";
import type { TruthOutcome, TruthTask } from "../../../tests/lab/stories/worker.ts";
import { runInWorkers } from "../../../tests/lab/worker_pool.ts";
import { count, markdownTable, type Progress, quantile, seconds } from "../tables.ts";

/** The number of clusters between progress lines. */
const PROGRESS_CLUSTERS = 50;
const LARGE_SEEDS = [55, 111, 139, 208];

/** Runs all measurements. @returns their results as text and Markdown tables. */
export async function truthTable(progress: Progress): Promise<string> {
  const small = await runClusters(Array.from({ length: 200 }, (_, index) => 1 + index), {}, 2, progress);
  const large = await runClusters(LARGE_SEEDS, { size: 100 }, 2, progress);
  const harms = markdownTable(
    ["wrong report", "200 clusters of 6 to 14", "4 clusters of 100"],
    HARM_NAMES.map((harm) => [
      HARMS[harm],
      ...[small, large].map((outcomes) => totalOf(harm, outcomes)).map(({ reports, spread }) =>
        reports === 0 ? "0" : `${count(reports)} \u00b1 ${count(Math.round(spread))}`
      ),
    ]),
  );
  const delays = delayTable({ "6 to 14 members": small, "100 members": large });
  return [summary(small), summary(large), harms, delays].join("\n\n");
}

/** Runs one cluster for each seed. @returns the outcomes, by seed. */
export async function runClusters(
  seeds: readonly number[],
  overrides: TruthOverrides,
  workers: number,
  progress: Progress,
): Promise<readonly TruthOutcome[]> {
  const outcomes: TruthOutcome[] = [];
  const tasks: Iterator<TruthTask> = seeds.values().map((seed) => ({ seed, ...overrides }));
  const url = new URL("../../../tests/lab/stories/worker.ts", import.meta.url);
  await runInWorkers(url, tasks, workers, (outcome: TruthOutcome) => {
    outcomes.push(outcome);
    if (outcomes.length % PROGRESS_CLUSTERS === 0) progress(summary(outcomes));
    return true;
  });
  return outcomes.sort((a, b) => a.seed - b.seed);
}

export function summary(outcomes: readonly TruthOutcome[]): string {
  const total = (of: (outcome: TruthOutcome) => number) => count(sum(outcomes.map(of)));
  return `${count(outcomes.length)} clusters, ${
    total(({ stories }) => sum([...stories.values()]))
  } stories, ` +
    `${total(({ judged }) => judged.calls)} handler calls, ${
      total(({ judged }) => judged.events)
    } changes of lists`;
}

/** For each kind of wrong report: its total, its spread, and where to look for its cause. */
export function harmTable(outcomes: readonly TruthOutcome[]): string {
  const rows = HARM_NAMES.map((harm) => {
    const { reports, spread, incidents, clusters, worstSeed } = totalOf(harm, outcomes);
    return [harm, ...[reports, Math.round(spread), incidents, clusters].map(count), `${worstSeed ?? "-"}`];
  });
  return markdownTable(["kind", "reports", "spread", "incidents", "clusters", "worst seed"], rows);
}

/** Tabulates the median, 99th percentile and maximum delay in seconds, for each kind of change and set of clusters. */
export function delayTable(sets: Readonly<Record<string, readonly TruthOutcome[]>>): string {
  const rows = CHANGE_KINDS.map((kind) => [
    kind,
    ...Object.values(sets).flatMap((outcomes) => {
      const delays = outcomes.flatMap((outcome) => outcome.delays).filter((delay) => delay.kind === kind);
      const times = delays.map(({ ms }) => ms).sort((a, b) => a - b);
      return [0.5, 0.99, 1].map((share) => times.length === 0 ? "-" : seconds(quantile(times, share)));
    }),
  ]);
  return markdownTable(
    ["", ...Object.keys(sets).flatMap((title) => [`${title}: median`, "99 %", "worst"])],
    rows,
  );
}
