/** Runs the tests once to measure their coverage, and then against each mutant. */
import { Coverage } from "./coverage.ts";
import { importerSearch } from "./importers.ts";
import { instrument } from "./instrument.ts";
import type { Targets } from "./targets.ts";
import { TestProcess } from "./test_process.ts";
import { judge, type Verdict } from "./trial.ts";

const FILES_PER_PROGRESS_LINE = 25;

export interface MutationOptions {
  /** The project's directory. All other paths are relative to it. */
  readonly root: string;
  readonly targets: Targets;
  readonly testFiles: readonly string[];
  /** The CPU time budget for testing one mutant. The mutant survives if no test kills it within this budget. */
  readonly cpuMsPerMutant: number;
  readonly jobs: number;
}

export interface Observer {
  onProgress(text: string): void;
  onVerdict(verdict: Verdict): void;
}

/** @param directory an empty directory, which receives everything that the run writes. */
export async function testMutants(
  { root, targets, testFiles, cpuMsPerMutant, jobs }: MutationOptions,
  directory: string,
  signal: AbortSignal,
  { onProgress, onVerdict }: Observer,
): Promise<void> {
  const { mutants, importMap } = await instrument(root, targets, directory);
  const mutantsByFile = Map.groupBy(mutants, ({ file }) => file);
  const testsImporting = importerSearch(root, testFiles);
  const files = testsImporting(mutantsByFile.keys());
  const settings = { root, importMap, directory, signal };
  const runners = Array.from({ length: jobs }, () => new TestProcess(settings));
  const coverage = new Coverage();
  try {
    onProgress(
      `Running ${files.length} test files, to find the tests that reach each of ${mutants.length} mutants`,
    );
    await shareOut(files, runners, async (file, runner) => {
      const index = files.indexOf(file);
      if (index > 0 && index % FILES_PER_PROGRESS_LINE === 0) {
        onProgress(`${index} of ${files.length} test files`);
      }
      for (const title of await coverage.measure(runner, file)) {
        onProgress(`Leaving out a test that fails without a mutant: ${file}: ${title}`);
      }
    });
    for (const [file, inFile] of mutantsByFile) {
      onProgress(`Testing ${inFile.length} mutants of ${file}`);
      const ranked = coverage.rank(inFile, testsImporting([file]));
      await shareOut(inFile, runners, async (mutant, runner) => {
        const trial = { mutant, ranked, runsAtLoad: coverage.runsAtLoad(mutant), cpuMsMax: cpuMsPerMutant };
        onVerdict(await judge(trial, runner, settings));
      });
    }
  } finally {
    await Promise.all(runners.map((runner) => runner.stop()));
  }
}

/** Gives each item to the next runner that is free. */
async function shareOut<Item>(
  items: readonly Item[],
  runners: readonly TestProcess[],
  work: (item: Item, runner: TestProcess) => Promise<void>,
): Promise<void> {
  const waiting = items.values();
  const loops = runners.map(async (runner) => {
    for (const item of waiting) await work(item, runner);
  });
  // After an interruption, every loop must have stopped its processes before their directory is removed.
  await Promise.allSettled(loops);
  await Promise.all(loops);
}
