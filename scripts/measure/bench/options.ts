/** The arguments of `deno task bench`. */
import { resolve } from "node:path";
import { parseOptions } from "../../support/arguments.ts";

export interface BenchOptions {
  /** The path of the peer's executable, or its name on $PATH. By default, $HASHICORP_SERF or `/usr/bin/serf`. */
  readonly against: string | undefined;
  /** True to run our program and the empty one on the Deno that runs the benchmark, in place of the executables. */
  readonly runsWithDeno: boolean;
  readonly isQuick: boolean;
  readonly isMarkdown: boolean;
  /**
   * Only groups with one of these texts in their name are measured. An empty list selects all groups.
   */
  readonly only: readonly string[];
}

const USAGE = [
  "--against PATH|NAME",
  "--run-with-deno",
  "--quick",
  "--markdown",
  "--only GROUP,...",
];

/** Parses the arguments of `deno task bench`. @throws {Error} for an unknown argument, or a missing value. */
export function parseBenchOptions(args: readonly string[]): BenchOptions {
  const options = parseOptions(args, USAGE);
  const valueOf = (name: string) => options.get(name)?.at(-1);
  return {
    against: valueOf("--against"),
    runsWithDeno: options.has("--run-with-deno"),
    isQuick: options.has("--quick"),
    isMarkdown: options.has("--markdown"),
    only: valueOf("--only")?.split(",") ?? [],
  };
}

/**
 * Finds an executable.
 *
 * @param name the path of the executable, with a slash, or only its file name.
 * @param path the directories to search for a file name, separated by colons, as in $PATH.
 * @returns the path of the executable; undefined if no directory has it.
 */
export function findProgram(name: string, path: string): string | undefined {
  if (name.includes("/")) return resolve(name);
  for (const directory of path.split(":")) {
    try {
      if (Deno.statSync(`${directory}/${name}`).isFile) return `${directory}/${name}`;
    } catch {
      // This directory does not have the file. Try the next one.
    }
  }
  return undefined;
}
