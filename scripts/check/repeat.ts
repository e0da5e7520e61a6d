/**
 * Finds the failed tests in the output of `deno test`, and writes a command for each that runs only this test.
 *
 *     deno run --allow-env --allow-read scripts/check/repeat.ts < OUTPUT
 */
import { dirname } from "node:path";
import { isScript, isStatic, OURS, STATIC } from "../../tests/lab/binaries.ts";

/** The variables that decide what a test does, and those that only the tests of a folder need. */
const SEEDS = ["TEST_SEED", "FUZZ_CASES"];
const BY_FOLDER: Readonly<Record<string, readonly string[]>> = {
  "tests/systems": ["DEBIAN_ROOT", "KUBERNETES_BIN", "SERF_RELEASED"],
  "tests/released": ["SERF_RELEASED"],
};

const STATIC_FLAGS = "--static --output dist/static";

/** With `--parallel`, the line of a test begins with its file. The line of a step is indented, or has a further part. */
const FAILED_IN_PARALLEL = /^\.\/(\S+) => ((?:(?! \.\.\. ).)+) \.\.\. FAILED/gm;
/** An entry of the list of failures. Its file has registered the test, but need not be the test's file. */
const FAILURE = /^((?:(?! \.\.\. ).)+)(?: \.\.\. .*)? => \S+:\d+:\d+$/gm;

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

function variables(file: string): string {
  const names = [...SEEDS, ...BY_FOLDER[dirname(file)] ?? []];
  return names.filter((name) => Deno.env.has(name)).map((name) => `${name}=${quoted(Deno.env.get(name)!)} `)
    .join("");
}

/** @param output of `deno test --parallel`. */
export function repeatParallel(output: string): string[] {
  return Array.from(output.matchAll(FAILED_IN_PARALLEL), ([, file, name]) => {
    return `${variables(file!)}deno test -A --no-check --filter ${quoted(name!)} ${file}`;
  });
}

function buildFlags(): string {
  if (OURS !== undefined && isScript(OURS)) return "--run-with-deno --output dist/with-deno";
  return OURS !== undefined && isStatic(OURS) ? STATIC_FLAGS : "--output dist";
}

/** The commands build the executable first, because CI removes its own. @param output of a run of `file` alone. */
export function repeatFile(file: string, jobs: number, output: string): string[] {
  const build = buildFlags();
  const binary = `SERF_BINARY=$PWD/${build.split(" ").at(-1)}/serf`;
  const withStatic = STATIC !== undefined && /^tests\/(?:packages|static|systems)\//.test(file)
    ? `deno task build ${STATIC_FLAGS} && SERF_STATIC=$PWD/dist/static/serf `
    : "";
  const test = `${variables(file)}${binary} deno task test:files --jobs ${jobs}`;
  const command = `deno task build ${build} && ${withStatic}${test}`;
  const failures = output.split(/^ FAILURES $/m)[1] ?? "";
  const names = new Set(Array.from(failures.matchAll(FAILURE), ([, name]) => name!));
  // A file can also fail outside its tests, or hang.
  return names.size === 0
    ? [`${command} ${file}`]
    : [...names].map((name) => `${command} --filter ${quoted(name)} ${file}`);
}

if (import.meta.main) {
  for (const command of repeatParallel(await new Response(Deno.stdin.readable).text())) {
    console.log(`repeat: ${command}`);
  }
}
