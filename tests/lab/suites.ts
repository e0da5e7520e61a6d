/**
 * Divides the test files of `deno task ok` into the suites of `tests/suites`. Deno gives each module that it tests a new
 * isolate, which loads and compiles the agent's code anew. For 500 files, that took more time than most tests. The
 * files of a suite share one isolate, so a test must restore what it changes in a module or in a global.
 */
import { ROOT } from "../../scripts/support/root.ts";

/**
 * The folders of each suite. A file belongs to the suite with the longest folder that contains it. Deno starts the
 * suites in the order of their names, so the long ones come first, and the short ones even out the workers.
 */
export const SUITES: Readonly<Record<string, readonly string[]>> = {
  // These tests start many programs, which gets slower as the test process grows.
  "0_system": ["contract", "unit/app", "unit/platform", "unit/scripts"],
  "1_deployments": ["campaign/rollouts", "scenario/rollouts", "scenario/deploy"],
  "2_scenarios": ["scenario", "paper"],
  "3_campaigns": ["campaign", "scenario/doctor"],
  "4_agent": ["unit", "golden"],
  "5_core": ["unit/base", "unit/wire", "unit/memberlist", "unit/serf", "unit/coordinate", "unit/sim"],
  // The fuzzer replaces the global Uint8Array, so its suite has no other tests.
  "6_fuzz": ["fuzz"],
};

/** The test files of all suites, as paths in `tests`. */
export function suiteFiles(): string[] {
  const topFolders = Object.values(SUITES).flat().filter((folder) => !folder.includes("/"));
  return topFolders.flatMap(filesIn).filter((file) => /(?<!_long)_test\.ts$/.test(file)).sort();
}

/** @param path of a file or a folder in `tests`. @returns the name of its suite. */
export function suiteOf(path: string): string | undefined {
  const suite = Object.keys(SUITES).find((name) => SUITES[name]!.includes(path));
  return suite ?? (path.includes("/") ? suiteOf(path.slice(0, path.lastIndexOf("/"))) : undefined);
}

/** True if this source text imports size.ts. */
export function usesSizes(source: string): boolean {
  return /^import .*\/size\.ts";$/m.test(source);
}

/** Registers the tests of a suite. */
export function importSuite(name: string): Promise<void> {
  return importTests(suiteFiles().filter((file) => suiteOf(file) === name));
}

/** @param files paths in `tests`. */
export async function importTests(files: readonly string[]): Promise<void> {
  for (const file of files) await import(`../${file}`);
}

function filesIn(folder: string): string[] {
  return Array.from(Deno.readDirSync(`${ROOT}/tests/${folder}`)).flatMap(({ name, isDirectory }) =>
    isDirectory ? filesIn(`${folder}/${name}`) : [`${folder}/${name}`]
  );
}
