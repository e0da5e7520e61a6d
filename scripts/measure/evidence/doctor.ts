/** Counts the findings of `serf doctor` in simulated clusters with faults: right, missing and false ones. */
import { KNOWN_FAULTS } from "../../../tests/lab/doctor/plan.ts";
import type { DoctorOutcome, DoctorTask } from "../../../tests/lab/doctor/run.ts";
import { count, markdownTable, percent, type Progress } from "../tables.ts";
import { runInWorkers } from "../../../tests/lab/worker_pool.ts";

/** The number of runs between progress lines. */
const PROGRESS_RUNS = 200;
/** The number of different mistakes of each kind that are printed. */
const MISTAKES_MAX = 20;

export interface DoctorMeasurement extends Omit<DoctorTask, "seed"> {
  readonly seeds: number;
  readonly from: number;
  readonly workers: number;
}

const EVIDENCE: DoctorMeasurement = { seeds: 270, from: 600_001, workers: 2, among: KNOWN_FAULTS };

/** Runs all clusters. @returns the tables in Markdown. */
export async function doctorTables(progress: Progress): Promise<string> {
  return tablesOf(await measureDoctor(EVIDENCE, progress));
}

/** Runs the clusters. @returns the outcomes in the order of their seeds. */
export async function measureDoctor(
  { seeds, from, workers, ...task }: DoctorMeasurement,
  progress: Progress,
): Promise<DoctorOutcome[]> {
  const outcomes: DoctorOutcome[] = [];
  const tasks = Iterator.from(Array.from({ length: seeds }, (_, i) => ({ ...task, seed: (from + i) >>> 0 })));
  const url = new URL("../../../tests/lab/doctor/worker.ts", import.meta.url);
  await runInWorkers(url, tasks, workers, (outcome: DoctorOutcome) => {
    outcomes.push(outcome);
    if (outcomes.length % PROGRESS_RUNS === 0) progress(`${outcomes.length} runs`);
    return true;
  });
  return outcomes.sort((a, b) => a.seed - b.seed);
}

export function tablesOf(outcomes: readonly DoctorOutcome[]): string {
  return `${totalsTable(outcomes)}\n\n${faultsTable(outcomes)}`;
}

/** Tabulates how often all faults were identified, by the number of simultaneous faults. */
function totalsTable(outcomes: readonly DoctorOutcome[]): string {
  const groups = Map.groupBy(outcomes, ({ named, missed }) => named.length + missed.length);
  return markdownTable(
    ["faults at once", "runs", "all named", "false findings", "of these, about innocent members"],
    [...groups].sort(([a], [b]) => a - b).map(([faults, runs]) => {
      const complete = runs.filter(({ missed }) => missed.length === 0).length;
      return [
        faults,
        count(runs.length),
        faults === 0 ? "" : percent(complete, runs.length),
        count(falseCount(runs)),
        count(runs.reduce((sum, { accusations }) => sum + accusations.length, 0)),
      ];
    }),
  );
}

/**
 * Tabulates how often each kind of fault was identified, and the false findings in runs where it was the only fault. A
 * line below the table lists the kinds with no mistakes.
 */
function faultsTable(outcomes: readonly DoctorOutcome[]): string {
  const kinds = [...new Set(outcomes.flatMap(({ faults }) => faults))].sort();
  const flawless: string[] = [];
  const rows = kinds.flatMap((kind) => {
    const namedIn = (runs: readonly DoctorOutcome[]) => {
      const named = runs.filter((run) => run.named.includes(kind)).length;
      const missed = runs.filter((run) => run.missed.includes(kind)).length;
      return named + missed === 0 ? "" : `${named}/${named + missed}`;
    };
    const runs = outcomes.filter(({ faults }) => faults.includes(kind));
    const alone = runs.filter(({ faults }) => faults.length === 1);
    const mixed = runs.filter(({ faults }) => faults.length > 1);
    const isFlawless = falseCount(alone) === 0 && runs.every(({ missed }) => !missed.includes(kind));
    if (isFlawless) flawless.push(kind);
    return isFlawless ? [] : [[kind, namedIn(alone), namedIn(mixed), falseCount(alone)]];
  });
  const table = markdownTable(["fault", "named alone", "named with others", "false findings alone"], rows);
  return flawless.length === 0 ? table : `${table}\n\nWithout a mistake: ${flawless.join(", ")}.`;
}

function falseCount(outcomes: readonly DoctorOutcome[]): number {
  return outcomes.reduce((sum, { falseFindings }) => sum + falseFindings.length, 0);
}

/** Returns one line per kind of mistake that the doctor made, most frequent first, with the seed of the simplest run. */
export function mistakesOf(outcomes: readonly DoctorOutcome[]): string[] {
  const missed = outcomes.flatMap((run) => run.missed.map((kind) => ({ run, kind, text: kind })));
  const wrong = outcomes.flatMap((run) =>
    run.falseFindings.map(({ code, text }) => ({ run, kind: shapeOf(code, text), text: `${code}: ${text}` }))
  );
  return [...summaries("MISSED", missed), ...summaries("FALSE", wrong)];
}

interface Mistake {
  readonly run: DoctorOutcome;
  readonly kind: string;
  readonly text: string;
}

function summaries(label: string, mistakes: readonly Mistake[]): string[] {
  const groups = [...Map.groupBy(mistakes, ({ kind }) => kind).values()];
  return groups.sort((a, b) => b.length - a.length).slice(0, MISTAKES_MAX).map((same) => {
    const { run, text } = same.toSorted((a, b) => a.run.faults.length - b.run.faults.length)[0]!;
    return `${label} ${same.length} times, ${text}\n  seed ${run.seed}: ${run.faults.join(", ")}`;
  });
}

/** Normalizes a finding, so that sentences that differ only in member names and numbers compare equal. */
function shapeOf(code: string, text: string): string {
  const shape = text.replace(/\bn\d+\b/g, "n").replace(/(n, )*n and (n|\d+ others)/g, "n").replace(
    /[\d.:]+/g,
    "0",
  );
  return `${code} ${shape.slice(0, 50)}`;
}
