/**
 * Tests simulated clusters under random faults, one cluster for each seed.
 *
 * `deno task campaign --seeds 2000 --from 515f1a0 --workers 2` runs 2 000 seeds. `--from` is the first
 * seed: a number or a commit's hash.
 *
 * `--seed S` runs one seed. `--size N` sets the number of members, `--chaos-ms T` sets the duration of the faults, and
 * `--without a,b` leaves faults out.
 *
 * The exit code is 1 when a cluster breaks a rule. The report then has a command that repeats the failure.
 */
import { parseArgs } from "node:util";
import { FAULTS, planOf, type PlanOverrides } from "./plan.ts";
import { runTask, type SeedOutcome, type SeedTask } from "./worker.ts";
import { parseNames, parseSeed } from "../../scripts/support/arguments.ts";
import { runInWorkers } from "../lab/worker_pool.ts";

const COMMAND = "deno task campaign";
/** Interval between two lines of progress. */
const PROGRESS_MS = 10_000;
/** The campaign ends after this number of failures. */
const FAILURES_MAX = 5;
/** Limits for the values of `--size`, `--chaos-ms`, `--seeds` and `--workers`. */
const SIZE_MIN = 2;
const SIZE_MAX = 200;
const CHAOS_MS_MAX = 3_600_000;
const SEEDS_MAX = 10_000_000;
const WORKERS_MAX = 256;

interface Totals {
  passed: number;
  readonly failures: SeedOutcome[];
  readonly counts: Map<string, number>;
  agreementRatio: number;
  checks: number;
  virtualMs: number;
}

function add(totals: Totals, outcome: SeedOutcome): void {
  if (outcome.failure !== undefined) {
    totals.failures.push(outcome);
    console.log(`FAILED ${outcome.failure.text}\nrepeat: ${COMMAND} ${outcome.failure.replay}\n`);
    return;
  }
  totals.passed++;
  totals.agreementRatio = Math.max(totals.agreementRatio, outcome.agreementRatio);
  totals.checks += outcome.checks;
  totals.virtualMs += outcome.virtualMs;
  for (const [name, times] of outcome.counts) totals.counts.set(name, (totals.counts.get(name) ?? 0) + times);
}

function report(totals: Totals, startMs: number): void {
  const seconds = (performance.now() - startMs) / 1000;
  const virtual = totals.virtualMs / 1000;
  console.log(
    `${totals.passed} passed, ${totals.failures.length} failed in ${seconds.toFixed(0)} s (${
      (totals.passed / seconds).toFixed(1)
    } seeds/s, ${
      (virtual / 3600).toFixed(1)
    } h of virtual time, ${totals.checks} checks; slowest agreement after ${
      (100 * totals.agreementRatio).toFixed(0)
    } % of its bound)`,
  );
}

function* tasks(from: number, count: number, overrides: PlanOverrides): Generator<SeedTask> {
  for (let i = 0; i < count; i++) yield { seed: (from + i) >>> 0, overrides };
}

function runOne(task: SeedTask, totals: Totals): void {
  const outcome = runTask(task);
  const { size, faults } = planOf(task.seed, task.overrides);
  console.log(`seed ${task.seed}: ${size} members, faults: ${faults.join(", ")}; trace ${outcome.hash}`);
  add(totals, outcome);
}

async function runMany(
  all: Iterator<SeedTask>,
  workers: number,
  totals: Totals,
  startMs: number,
): Promise<void> {
  let shownMs = startMs;
  const url = new URL("./worker.ts", import.meta.url);
  await runInWorkers(url, all, workers, (outcome: SeedOutcome) => {
    add(totals, outcome);
    if (performance.now() - shownMs > PROGRESS_MS) {
      shownMs = performance.now();
      report(totals, startMs);
    }
    return totals.failures.length < FAILURES_MAX;
  });
}

export interface CampaignCommand {
  /**
   * If defined, only the cluster with this seed is simulated. If undefined, `seeds` clusters are simulated, and `from`
   * is the seed of the first.
   */
  readonly seed: number | undefined;
  readonly seeds: number;
  readonly from: number;
  readonly workers: number;
  readonly overrides: PlanOverrides;
}

/** Parses the command line. @throws {RangeError} when a value is out of range. */
export function parseCommand(args: string[]): CampaignCommand {
  const text = { type: "string" } as const;
  const options = {
    seed: text,
    seeds: text,
    from: text,
    workers: text,
    size: text,
    "chaos-ms": text,
    without: text,
  };
  const { values } = parseArgs({ args, options });
  const { seed } = values;
  const size = parseWhole("size", values.size, SIZE_MIN, SIZE_MAX);
  const chaosMs = parseWhole("chaos-ms", values["chaos-ms"], 0, CHAOS_MS_MAX);
  const without = parseNames(values.without, FAULTS, "fault");
  return {
    seed: seed === undefined ? undefined : parseSeed(seed),
    seeds: parseWhole("seeds", values.seeds, 1, SEEDS_MAX) ?? 1,
    from: parseSeed(values.from ?? "1"),
    workers: parseWhole("workers", values.workers, 1, WORKERS_MAX) ?? 1,
    overrides: {
      ...(size === undefined ? {} : { size }),
      ...(chaosMs === undefined ? {} : { chaosMs }),
      ...(without === undefined ? {} : { without }),
    },
  };
}

function parseWhole(name: string, text: string | undefined, least: number, most: number): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw new RangeError(`--${name}: ${text} is not a whole number between ${least} and ${most}`);
}

async function main(): Promise<number> {
  const { seed, seeds, from, workers, overrides } = parseCommand(Deno.args);
  const startMs = performance.now();
  const totals: Totals = {
    passed: 0,
    failures: [],
    counts: new Map(),
    agreementRatio: 0,
    checks: 0,
    virtualMs: 0,
  };
  if (seed !== undefined) runOne({ seed, overrides }, totals);
  else await runMany(tasks(from, seeds, overrides), workers, totals, startMs);
  const counts = [...totals.counts].sort(([a], [b]) => a < b ? -1 : 1);
  console.log(counts.map(([name, times]) => `${name} ${times}`).join(", "));
  report(totals, startMs);
  return totals.failures.length === 0 && totals.passed > 0 ? 0 : 1;
}

if (import.meta.main) {
  // Deno.exit() would not wait until the workers have shut down.
  Deno.exitCode = await main();
}
