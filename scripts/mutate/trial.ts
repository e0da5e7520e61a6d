/** Decides whether the tests kill one mutant. */
import { costMs, type Test } from "./coverage.ts";
import type { Mutant } from "./instrument.ts";
import { type Breakdown, type ProcessSettings, TestProcess } from "./test_process.ts";

export interface Verdict {
  readonly mutant: Mutant;
  /** "timed out" counts as killed. */
  readonly outcome: "killed" | "timed out" | "survived" | "not reached";
  /** How many tests were chosen to run, and how many tests can reach the mutant. */
  readonly chosen: number;
  readonly reaching: number;
}

export interface Trial {
  readonly mutant: Mutant;
  /** All tests, the most promising first. */
  readonly ranked: readonly Test[];
  readonly runsAtLoad: boolean;
  readonly cpuMsMax: number;
}

/** A new process has to load each test file again, so it runs the tests of only this many files. */
const FRESH_FILES_MAX = 20;
/** A test counts as hung once it takes this many times as long as it did without the mutant, plus the allowance. */
const SLOWDOWN_MAX = 10;
const ALLOWANCE_MS = 20_000;

export function isSurvivor({ outcome }: Verdict): boolean {
  return outcome === "survived" || outcome === "not reached";
}

/**
 * Tests a mutant in a process shared with other mutants. Retests it in a fresh process if the mutant takes effect while
 * modules load, or if an earlier mutant may have caused the failure.
 */
export async function judge(trial: Trial, shared: TestProcess, settings: ProcessSettings): Promise<Verdict> {
  const { mutant, ranked, runsAtLoad, cpuMsMax } = trial;
  const calling = ranked.filter(({ hits }) => mutant.id in hits);
  let chosen = withinBudget(calling, cpuMsMax);
  let failure = await firstFailure(shared, mutant, chosen);
  const isInDoubt = failure !== undefined && failure.how !== "timed out" &&
    (failure.how === "crashed" || !await passesUnmutated(shared, failure.test));
  if (isInDoubt || failure === undefined && runsAtLoad) {
    if (isInDoubt) await shared.stop();
    else chosen = withinBudget(inFirstFiles(ranked), cpuMsMax);
    const fresh = new TestProcess(settings);
    failure = await firstFailure(fresh, mutant, chosen, mutant.id).finally(() => fresh.stop());
  }
  const reaching = runsAtLoad ? ranked.length : calling.length;
  const counts = { mutant, chosen: chosen.length, reaching };
  if (failure === undefined) return { ...counts, outcome: reaching === 0 ? "not reached" : "survived" };
  return { ...counts, outcome: failure.how === "timed out" ? failure.how : "killed" };
}

/** Takes tests from the start of the list until they have used up the time. */
function withinBudget(tests: readonly Test[], cpuMsMax: number): Test[] {
  let spentMs = 0;
  return tests.filter((test) => (spentMs += costMs(test)) - costMs(test) < cpuMsMax);
}

function inFirstFiles(tests: readonly Test[]): Test[] {
  const files = [...new Set(tests.map(({ file }) => file))].slice(0, FRESH_FILES_MAX);
  return tests.filter(({ file }) => files.includes(file));
}

function timeoutMs(test: Test): number {
  return SLOWDOWN_MAX * test.wallMs + ALLOWANCE_MS;
}

async function firstFailure(
  runner: TestProcess,
  { id }: Mutant,
  tests: readonly Test[],
  mutantAtLoad?: string,
): Promise<{ test: Test; how: "failed" | Breakdown } | undefined> {
  for (const test of tests) {
    const hitsMax = SLOWDOWN_MAX * (test.hits[id] ?? 0) + 100_000;
    const request = { file: test.file, index: test.index, mutant: id, hitsMax };
    const reply = await runner.run(request, timeoutMs(test), mutantAtLoad);
    if (typeof reply === "string") return { test, how: reply };
    if (!reply.hasPassed) return { test, how: "failed" };
  }
  return undefined;
}

async function passesUnmutated(runner: TestProcess, test: Test): Promise<boolean> {
  const reply = await runner.run({ file: test.file, index: test.index }, timeoutMs(test));
  return typeof reply !== "string" && reply.hasPassed;
}
