/** Finds out which tests reach each mutant, and in which order to try them. */
import type { Mutant } from "./instrument.ts";
import type { Hits } from "./messages.ts";
import { type TestProcess, UNTIMED_MS_MAX } from "./test_process.ts";

/** A test that passed without a mutant. */
export interface Test {
  readonly file: string;
  readonly index: number;
  readonly cpuMs: number;
  readonly wallMs: number;
  readonly hits: Hits;
}

/** Added to each test's CPU time, for the request and its reply. */
const OVERHEAD_MS = 2;

export function costMs(test: Test): number {
  return test.cpuMs + OVERHEAD_MS;
}

export class Coverage {
  readonly #testsByFile = new Map<string, Test[]>();
  readonly #runAtLoad = new Set<string>();

  /** Runs the tests of a file without a mutant. @returns the titles of the tests that failed, and are left out. */
  async measure(runner: TestProcess, file: string): Promise<string[]> {
    const loaded = await runner.load(file);
    if (typeof loaded === "string") return ["(all tests, because the file did not load)"];
    for (const id of Object.keys(loaded.hits)) this.#runAtLoad.add(id);
    const failed: string[] = [];
    const passed: Test[] = [];
    for (const [index, title] of loaded.titles.entries()) {
      const startMs = performance.now();
      const reply = await runner.run({ file, index }, UNTIMED_MS_MAX);
      if (typeof reply === "string" || !reply.hasPassed) failed.push(title);
      else passed.push({ ...reply, file, index, wallMs: performance.now() - startMs });
    }
    this.#testsByFile.set(file, passed);
    return failed;
  }

  /** True if the mutant's code runs while modules load, as the value of a constant does. */
  runsAtLoad(mutant: Mutant): boolean {
    return this.#runAtLoad.has(mutant.id);
  }

  /**
   * Ranks the tests by how likely they are to kill a source file's mutants, relative to their cost. Thousands of tests
   * pass through the engine's common paths, but a test that reaches a file's rare paths is probably about that file.
   * @param mutants the source file's mutants.
   * @param files the test files that import the source file, nearest first. This order decides if no test calls the
   *   file's code, for example because it has only constants.
   */
  rank(mutants: readonly Mutant[], files: readonly string[]): Test[] {
    const tests = files.flatMap((file) => this.#testsByFile.get(file) ?? []);
    const scores = new Map(tests.map((test) => [test, 0]));
    for (const { id } of mutants) {
      const reaching = tests.filter(({ hits }) => id in hits);
      for (const test of reaching) scores.set(test, scores.get(test)! + 1 / reaching.length / costMs(test));
    }
    const name = `/${mutants[0]!.file.replace(/^.*\/|\.tsx?$/g, "")}_test.ts`;
    const isOwn = (test: Test) => Number(test.file.endsWith(name));
    return tests.sort((a, b) => isOwn(b) - isOwn(a) || scores.get(b)! - scores.get(a)!);
  }
}
