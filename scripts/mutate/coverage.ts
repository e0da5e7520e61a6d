/** Finds out which tests reach each mutant, and in which order to try them. */
import { existsSync } from "node:fs";
import { importsOf } from "../check/layers.ts";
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

/** Selects the test files that import one of `sources`, directly or through other files. */
export function filesImporting(
  root: string,
  testFiles: readonly string[],
  sources: Iterable<string>,
): string[] {
  const importers = new Map<string, string[]>();
  const visited = new Set(testFiles);
  for (const file of visited) {
    if (!/\.tsx?$/.test(file) || !existsSync(`${root}/${file}`)) continue;
    for (const target of importsOf(file, Deno.readTextFileSync(`${root}/${file}`))) {
      visited.add(target);
      importers.set(target, [...importers.get(target) ?? [], file]);
    }
  }
  const reaching = new Set(sources);
  for (const file of reaching) importers.get(file)?.forEach((importer) => reaching.add(importer));
  return testFiles.filter((file) => reaching.has(file));
}

export class Coverage {
  readonly #tests: Test[] = [];
  readonly #runAtLoad = new Set<string>();

  /** Runs the tests of a file without a mutant. @returns the titles of those that failed, and are left out. */
  async measure(runner: TestProcess, file: string): Promise<string[]> {
    const loaded = await runner.load(file);
    if (typeof loaded === "string") return ["(all tests, because the file did not load)"];
    for (const id of Object.keys(loaded.hits)) this.#runAtLoad.add(id);
    const failed: string[] = [];
    for (const [index, title] of loaded.titles.entries()) {
      const startMs = performance.now();
      const reply = await runner.run({ file, index }, UNTIMED_MS_MAX);
      if (typeof reply === "string" || !reply.hasPassed) failed.push(title);
      else this.#tests.push({ ...reply, file, index, wallMs: performance.now() - startMs });
    }
    return failed;
  }

  /** True if the mutant's code runs while modules load, as the value of a constant does. */
  runsAtLoad(mutant: Mutant): boolean {
    return this.#runAtLoad.has(mutant.id);
  }

  /**
   * Sorts the tests by how likely they are to kill a mutant of one source file for their cost. Thousands of tests pass
   * through the engine's common paths, but a test that reaches a file's rare paths is probably about that file.
   * @param mutants those of the source file.
   */
  rank(mutants: readonly Mutant[]): Test[] {
    const scores = new Map(this.#tests.map((test) => [test, 0]));
    for (const { id } of mutants) {
      const reaching = this.#tests.filter(({ hits }) => id in hits);
      for (const test of reaching) scores.set(test, scores.get(test)! + 1 / reaching.length / costMs(test));
    }
    const name = `/${mutants[0]!.file.replace(/^.*\/|\.tsx?$/g, "")}_test.ts`;
    const isOwn = (test: Test) => Number(test.file.endsWith(name));
    return this.#tests.toSorted((a, b) => isOwn(b) - isOwn(a) || scores.get(b)! - scores.get(a)!);
  }
}
