/** Counts the incidents that `serf history` reports or misses in simulated clusters, and its false sentences. */
import { type HistoryOutcome, type HistoryTask, INCIDENT_NAMES } from "../../../tests/lab/history/run.ts";
import { runInWorkers } from "../../../tests/lab/worker_pool.ts";
import { count, markdownTable, percent, type Progress } from "../tables.ts";

/** The number of runs between progress lines. */
const PROGRESS_RUNS = 100;
/** An incident should need no more lines than this. */
const LINES_MAX = 3;

export interface HistoryMeasurement extends Omit<HistoryTask, "seed"> {
  readonly seeds: number;
  readonly from: number;
  readonly workers: number;
}

const EVIDENCE: HistoryMeasurement = { seeds: 130, from: 20_001, workers: 2, among: INCIDENT_NAMES };

/** Runs all clusters. @returns the table in Markdown. */
export async function historyTable(progress: Progress): Promise<string> {
  return tableOf(await measureHistory(EVIDENCE, progress));
}

/** Runs the clusters. @returns the outcomes in the order of their seeds. */
export async function measureHistory(
  { seeds, from, workers, ...task }: HistoryMeasurement,
  progress: Progress,
): Promise<HistoryOutcome[]> {
  const outcomes: HistoryOutcome[] = [];
  const tasks = Iterator.from(Array.from({ length: seeds }, (_, i) => ({ ...task, seed: (from + i) >>> 0 })));
  const url = new URL("../../../tests/lab/history/worker.ts", import.meta.url);
  await runInWorkers(url, tasks, workers, (outcome: HistoryOutcome) => {
    outcomes.push(outcome);
    if (outcomes.length % PROGRESS_RUNS === 0) progress(`${outcomes.length} runs`);
    return true;
  });
  return outcomes.sort((a, b) => a.seed - b.seed);
}

export function tableOf(outcomes: readonly HistoryOutcome[]): string {
  const groups = [...Map.groupBy(outcomes, ({ truths }) => truths.length)].sort(([a], [b]) => a - b);
  return markdownTable(
    ["faults at once", "runs", "incidents", "told", "missing", "told in at most 3 lines", "false sentences"],
    groups.map(([faults, runs]) => {
      const told = runs.flatMap(({ told }) => told);
      const missed = runs.flatMap(({ missed }) => missed).length;
      const all = told.length + missed;
      const short = told.filter(({ lines }) => lines <= LINES_MAX).length;
      const wrong = runs.flatMap(({ falseClaims }) => falseClaims).length;
      return [
        faults,
        count(runs.length),
        count(all),
        percent(told.length, all),
        missed,
        percent(short, all),
        wrong,
      ];
    }),
  );
}

/** Returns one line for each mistake, with the seed that reproduces it. */
export function mistakesOf(outcomes: readonly HistoryOutcome[]): string[] {
  return outcomes.flatMap(({ seed, truths, told, missed, falseClaims }) =>
    [
      ...missed.map((name) => `MISSED ${name}`),
      ...told.filter(({ lines }) => lines > LINES_MAX).map(({ name, lines }) =>
        `LONG ${name}, ${lines} lines`
      ),
      ...falseClaims.map(({ text }) => `FALSE ${text}`),
    ].map((mistake) => `${mistake} (seed ${seed}: ${truths.map(({ name }) => name).join(", ")})`)
  );
}
