/**
 * Mutation testing: makes small changes to the code, one at a time, and lists the changes that no test of
 * `deno task ok` notices. See "Test the tests" in tests/README.md.
 *
 *     deno task mutate [--since COMMIT] [--tests PATH]... [--seconds N] [--jobs N] [FOLDER|FILE[:LINE[-LINE]]]...
 */
import { dirname, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { suiteFiles, suiteOf } from "../../tests/lab/suites.ts";
import { ROOT } from "../support/root.ts";
import { type MutationOptions, testMutants } from "./mutation_run.ts";
import { describeSurvivor, summarize } from "./report.ts";
import { changedLines, namedLines } from "./targets.ts";
import { isSurvivor, type Verdict } from "./trial.ts";

/** Converts a path on the command line to a path in the project. Tasks run in the project's root. */
function inProject(path: string): string {
  return relative(ROOT, resolve(Deno.env.get("INIT_CWD") ?? ".", path));
}

function positive(option: string, text: string): number {
  if (!(Number(text) > 0)) throw new RangeError(`Invalid --${option}: ${text}. Use a positive number`);
  return Number(text);
}

/** The fuzz tests are left out, because they cannot share a process with other tests. */
function testFilesIn(paths: readonly string[]): string[] {
  const all = suiteFiles().filter((file) => suiteOf(file) !== suiteOf("fuzz")).map((file) => `tests/${file}`);
  return paths.flatMap((path) => {
    const files = all.filter((file) => file === path || dirname(file).concat("/").startsWith(`${path}/`));
    if (files.length > 0) return files;
    throw new RangeError(`No test of \`deno task ok\` found in ${path}. Pass a path such as tests/unit`);
  });
}

async function parseArguments(args: string[]): Promise<MutationOptions> {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      since: { type: "string" },
      tests: { type: "string", multiple: true },
      seconds: { type: "string", default: "10" },
      jobs: { type: "string", default: String(navigator.hardwareConcurrency) },
    },
  });
  const paths = positionals.map(inProject);
  if (values.since === undefined && paths.length === 0) {
    throw new RangeError("Nothing to mutate. Name a file or folder, or pass --since COMMIT");
  }
  return {
    root: ROOT,
    targets:
      await (values.since === undefined
        ? namedLines(ROOT, paths)
        : changedLines(ROOT, values.since, paths.length > 0 ? paths : ["lib"])),
    testFiles: [...new Set(testFilesIn(values.tests?.map(inProject) ?? ["tests"]))],
    cpuMsPerMutant: positive("seconds", values.seconds) * 1000,
    jobs: Math.ceil(positive("jobs", values.jobs)),
  };
}

const options = await parseArguments(Deno.args).catch((error: Error) => {
  console.error(`mutate: ${error.message}`);
  Deno.exit(2);
});
const directory = await Deno.makeTempDir({ prefix: "mutate-" });
const interruption = new AbortController();
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  Deno.addSignalListener(signal, () => interruption.abort());
}
const verdicts: Verdict[] = [];
try {
  await testMutants(options, directory, interruption.signal, {
    onProgress: (text) => console.error(text),
    onVerdict(verdict) {
      verdicts.push(verdict);
      if (isSurvivor(verdict)) console.log(describeSurvivor(verdict));
    },
  });
} catch (error) {
  if (!interruption.signal.aborted) throw error;
  console.error("Interrupted. The summary covers only the mutants that were tested.");
  Deno.exitCode = 130;
} finally {
  await Deno.remove(directory, { recursive: true });
}
for (const line of summarize(verdicts)) console.log(line);
