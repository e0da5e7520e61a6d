/**
 * Repeats the measurement of false positives in the Lifeguard paper: arXiv 1707.00788, section V, interval experiment.
 */
import { CONFIGURATIONS, type IntervalOutcome } from "../../../tests/lab/paper/interval.ts";
import { count, markdownTable, percent, type Progress } from "../tables.ts";
import { runInWorkers } from "../../../tests/lab/worker_pool.ts";
import type { IntervalResult, IntervalTask } from "./interval_worker.ts";

const MEMBERS = 128;
const NOTHING: IntervalOutcome = { falsePositives: 0, atHealthy: 0, messages: 0, bytes: 0 };
const SLOW = [1, 4, 8, 16, 24, 32];
/** The slow members stop for `blockedMs` and then run for `runningMs`, again and again. */
const RHYTHM = { blockedMs: 16_384, runningMs: 1_024 };
const DURATION_MS = 120_000;
/**
 * `suspicionMult` is memberlist's default from the time of the Lifeguard paper. Compression is off to save time.
 * Compression would change only the number of bytes.
 */
const OPTIONS = { suspicionMult: 5, compression: false };

/**
 * Repeats the experiment of the Lifeguard paper with each configuration, in parallel. @returns the results as a
 * Markdown table.
 */
export async function lifeguardTable(progress: Progress): Promise<string> {
  const names = Object.keys(CONFIGURATIONS);
  const totals = new Map(names.map((name) => [name, NOTHING]));
  const tasks = names.flatMap((name) => SLOW.map((slow) => taskOf(name, slow)));
  const url = new URL("interval_worker.ts", import.meta.url);
  await runInWorkers(url, tasks.values(), names.length, ({ name, run, outcome }: IntervalResult) => {
    progress(`${name}, C ${run.slow}, D ${run.blockedMs}, I ${run.runningMs}: ${JSON.stringify(outcome)}`);
    totals.set(name, sum(totals.get(name)!, outcome));
    return true;
  });
  return render(totals);
}

function taskOf(name: string, slow: number): IntervalTask {
  const options = { ...OPTIONS, ...CONFIGURATIONS[name]! };
  return { name, run: { seed: slow, members: MEMBERS, slow, ...RHYTHM, durationMs: DURATION_MS, options } };
}

function sum(a: IntervalOutcome, b: IntervalOutcome): IntervalOutcome {
  return {
    falsePositives: a.falsePositives + b.falsePositives,
    atHealthy: a.atHealthy + b.atHealthy,
    messages: a.messages + b.messages,
    bytes: a.bytes + b.bytes,
  };
}

function render(totals: ReadonlyMap<string, IntervalOutcome>): string {
  const swim = totals.get("SWIM")!;
  const rows = [...totals].map(([name, total]) => [
    name,
    count(total.falsePositives),
    percent(total.falsePositives, swim.falsePositives),
    count(total.atHealthy),
    percent(total.atHealthy, swim.atHealthy),
    percent(total.messages, swim.messages),
    percent(total.bytes, swim.bytes),
  ]);
  const head = ["", "false positives", "of SWIM", "at healthy members", "of SWIM", "messages", "bytes"];
  return markdownTable(head, rows);
}
