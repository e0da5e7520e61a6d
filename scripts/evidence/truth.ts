/** Counts the wrong reports about members, and measures the time until all members have the true state. */
import { CHANGE_KINDS } from "../../lab/stories/checker.ts";
import type { StoryName } from "../../lab/stories/stories.ts";
import type { TruthOutcome, TruthTask } from "../../lab/stories/worker.ts";
import { runInWorkers } from "../../lab/worker_pool.ts";
import { count, markdownTable, type Progress, quantile, seconds } from "../tables.ts";

/** Clusters with at least this number of members have their own rows. */
const LARGE_SIZE = 100;
/** Interval between two lines of progress, in clusters. */
const PROGRESS_CLUSTERS = 50;

export interface TruthMeasurement {
  readonly clusters: number;
  /** The seed of the first cluster. */
  readonly from: number;
  readonly workers: number;
  readonly only?: readonly StoryName[] | undefined;
}

/** About 100 000 stories. */
const ALL: TruthMeasurement = { clusters: 760, from: 1, workers: 2 };

/** Runs all measurements. @returns their results as text and a Markdown table. */
export async function truthTable(progress: Progress): Promise<string> {
  return (await measureTruth(ALL, progress)).tables;
}

/** Runs the clusters. @returns the tables in Markdown, and the number of wrong reports. */
export async function measureTruth(
  { clusters, from, workers, only }: TruthMeasurement,
  progress: Progress,
): Promise<{ readonly tables: string; readonly wrong: number }> {
  const outcomes: TruthOutcome[] = [];
  const tasks: Iterator<TruthTask> = Iterator.from(
    Array.from({ length: clusters }, (_, index) => ({ seed: (from + index) >>> 0, only })),
  );
  const url = new URL("../../lab/stories/worker.ts", import.meta.url);
  await runInWorkers(url, tasks, workers, (outcome: TruthOutcome) => {
    outcomes.push(outcome);
    if (outcomes.length % PROGRESS_CLUSTERS === 0) progress(summary(outcomes));
    return true;
  });
  for (const line of faultLines(outcomes, only)) progress(line);
  return {
    tables: `${summary(outcomes)}\n\n${delayTable(outcomes)}`,
    wrong: sum(outcomes, ({ faults }) => faults.length),
  };
}

function sum(outcomes: readonly TruthOutcome[], of: (outcome: TruthOutcome) => number): number {
  return outcomes.reduce((total, outcome) => total + of(outcome), 0);
}

function summary(outcomes: readonly TruthOutcome[]): string {
  const wrong = sum(outcomes, ({ faults }) => faults.length);
  const stories = sum(outcomes, (outcome) => outcome.stories);
  const reports = sum(outcomes, (outcome) => outcome.reports);
  return `${count(outcomes.length)} clusters, ${count(stories)} stories, ${count(reports)} reports: ${
    count(wrong)
  } wrong`;
}

/** One line for each story and kind of fault, with the command that repeats the first. */
function faultLines(outcomes: readonly TruthOutcome[], only: readonly StoryName[] | undefined): string[] {
  const groups = new Map<string, { times: number; seed: number }>();
  for (const { seed, faults } of outcomes) {
    for (const { story, kind } of faults) {
      const name = `${story}: ${kind}`;
      const group = groups.get(name);
      if (group === undefined) groups.set(name, { times: 1, seed });
      else group.times++;
    }
  }
  const options = only === undefined ? "" : ` --only ${only.join(",")}`;
  return [...groups].sort(([, a], [, b]) => b.times - a.times).map(([name, { times, seed }]) =>
    `WRONG ${times} times, ${name}; repeat: deno run -A scripts/truth.ts --seed ${seed}${options}`
  );
}

/** The median, the 99 % quantile and the greatest time in seconds for each kind of change, in small and large clusters. */
function delayTable(outcomes: readonly TruthOutcome[]): string {
  const [small, large] = [false, true].map((isLarge) =>
    outcomes.filter(({ size }) => size >= LARGE_SIZE === isLarge).flatMap(({ delays }) => delays)
  );
  const rows = CHANGE_KINDS.map((kind) => [
    kind,
    ...[small!, large!].flatMap((delays) => {
      const times = delays.filter((delay) => delay.kind === kind).map(({ ms }) => ms).sort((a, b) => a - b);
      return [0.5, 0.99, 1].map((share) => times.length === 0 ? "-" : seconds(quantile(times, share)));
    }),
  ]);
  const head = ["", "6 to 14 members: median", "99 %", "worst", "100 members: median", "99 %", "worst"];
  return markdownTable(head, rows);
}
