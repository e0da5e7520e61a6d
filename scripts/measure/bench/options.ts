/** The arguments of `deno task bench`. */
import { resolve } from "node:path";
import { parseArgs } from "node:util";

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

const OPTIONS = {
  against: { type: "string" },
  "run-with-deno": { type: "boolean", default: false },
  quick: { type: "boolean", default: false },
  markdown: { type: "boolean", default: false },
  only: { type: "string" },
} as const;

/** Parses the arguments of `deno task bench`. @throws {Error} for an unknown argument, or a missing value. */
export function parseBenchOptions(args: readonly string[]): BenchOptions {
  // `deno task bench -- --quick` passes the `--` on.
  const { values } = parseArgs({ args: args.filter((arg) => arg !== "--"), options: OPTIONS });
  return {
    against: values.against,
    runsWithDeno: values["run-with-deno"],
    isQuick: values.quick,
    isMarkdown: values.markdown,
    only: values.only?.split(",") ?? [],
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
