/**
 * Runs the fuzzer for a long time.
 *
 * ```
 * deno task fuzz --cases 1000000 --workers 2
 * ```
 * `--cases` is the number of cases for each target. `--target NAME` selects one target, and `--target list` lists all
 * targets. `--seed S` selects other cases; the default is 1. `--minutes M` ends the run after M minutes. `--batch N`
 * runs only batch number N of the target. When a batch fails, the script prints the command that runs this batch again.
 *
 * Prints a Markdown table. The exit code is 1 when a target fails.
 */
import { parseArgs } from "node:util";
import { BATCH_CASES } from "./support/fuzz_run.ts";
import { TARGETS } from "./targets/all.ts";
import { markdownTable } from "../../scripts/measure/tables.ts";
import { parseNames } from "../../scripts/support/arguments.ts";
import { type FuzzOutcome, type FuzzTask, runTask } from "./worker.ts";
import { runInWorkers } from "../lab/worker_pool.ts";

/** Number of batches of one target before the next target has its turn. */
const TURN_BATCHES = 40;
/** Maximum number of failures that are printed for one target. */
const SHOWN_MAX = 3;

interface Totals {
  cases: number;
  refused: number;
  failures: number;
  cpuMs: number;
  slowestMs: number;
}

function newTotals(names: readonly string[]): Map<string, Totals> {
  return new Map(names.map((name) => [name, { cases: 0, refused: 0, failures: 0, cpuMs: 0, slowestMs: 0 }]));
}

function add(totals: ReadonlyMap<string, Totals>, { task, result }: FuzzOutcome): void {
  const sum = totals.get(task.target)!;
  if (typeof result === "string") {
    if (++sum.failures <= SHOWN_MAX) console.log(`FAILED ${result}\n`);
    return;
  }
  sum.cases += result.cases;
  sum.refused += result.refused;
  sum.cpuMs += result.cpuMs ?? 0;
  sum.slowestMs = Math.max(sum.slowestMs, result.cpuMs ?? 0);
}

/** Yields all batches of test cases. After some batches of one target, the next target has its turn. */
function* tasks(names: readonly string[], seed: number, cases: number): Generator<FuzzTask> {
  const batches = Math.ceil(cases / BATCH_CASES);
  for (let first = 0; first < batches; first += TURN_BATCHES) {
    for (const target of names) {
      for (let batch = first; batch < Math.min(batches, first + TURN_BATCHES); batch++) {
        yield { target, seed, batch };
      }
    }
  }
}

function table(totals: ReadonlyMap<string, Totals>): string {
  const rows = [...totals].map(([name, { cases, refused, failures, cpuMs, slowestMs }]) => {
    const perCase = cases === 0 ? 0 : 1000 * cpuMs / cases;
    return [name, cases, refused, failures, perCase.toFixed(0), slowestMs.toFixed(0)];
  });
  const head = ["target", "cases", "refused", "failed batches", "us per case", "slowest batch, ms"];
  return markdownTable(head, rows);
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      target: { type: "string" },
      cases: { type: "string", default: "20000" },
      seed: { type: "string", default: "1" },
      batch: { type: "string" },
      workers: { type: "string", default: "1" },
      minutes: { type: "string", default: "Infinity" },
    },
  });
  const known = TARGETS.map((target) => target.name);
  const names = parseNames(values.target, known, "target") ?? known;
  const totals = newTotals(names);
  const seed = Number(values.seed);
  if (values.batch !== undefined) {
    add(totals, await runTask({ target: names[0]!, seed, batch: Number(values.batch) }));
  } else {
    const endMs = performance.now() + 60_000 * Number(values.minutes);
    const url = new URL("./worker.ts", import.meta.url);
    const all = tasks(names, seed, Number(values.cases));
    await runInWorkers(url, all, Number(values.workers), (outcome: FuzzOutcome) => {
      add(totals, outcome);
      return performance.now() <= endMs;
    });
  }
  console.log(table(totals));
  return [...totals.values()].every(({ failures }) => failures === 0) ? 0 : 1;
}

if (import.meta.main) {
  // Deno.exit() would not wait until the workers have shut down.
  Deno.exitCode = await main();
}
