/**
 * Finds the failed tests in the output of `deno test`, and writes a command for each that runs only this test.
 *
 *     deno run --allow-env --allow-read scripts/check/repeat.ts < OUTPUT
 */
import { dirname } from "node:path";
import { isScript, isStatic, OURS, STATIC } from "../../tests/lab/binaries.ts";

/** The environment variables that affect what a test does, followed by those that only certain test folders need. */
const SEEDS = ["TEST_SEED", "FUZZ_CASES"];
const BY_FOLDER: Readonly<Record<string, readonly string[]>> = {
  "tests/systems": ["DEBIAN_ROOT", "KUBERNETES_BIN", "SERF_RELEASED"],
  "tests/released": ["SERF_RELEASED"],
};

const STATIC_FLAGS = "--static --output dist/static";

/**
 * Matches a failed test in `--parallel` output, where lines start with the file name. Lines for steps do not match,
 * because they are indented or have an extra part.
 */
const FAILED_IN_PARALLEL = /^\.\/(\S+) => ((?:(?! \.\.\. ).)+) \.\.\. FAILED/gm;
/** Matches an entry in the failure list. It names the file that registered the test, which may not be the test file. */
const FAILURE = /^((?:(?! \.\.\. ).)+)(?: \.\.\. .*)? => \S+:\d+:\d+$/gm;

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}

function variables(file: string): string {
  const names = [...SEEDS, ...BY_FOLDER[dirname(file)] ?? []];
  return names.filter((name) => Deno.env.has(name)).map((name) => `${name}=${quoted(Deno.env.get(name)!)} `)
    .join("");
}

/** @param output the output of `deno test --parallel`. */
export function repeatParallel(output: string): string[] {
  return Array.from(output.matchAll(FAILED_IN_PARALLEL), ([, file, name]) => {
    return `${variables(file!)}deno test -A --no-check --filter ${quoted(name!)} ${file}`;
  });
}

function buildFlags(): string {
  if (OURS !== undefined && isScript(OURS)) return "--run-with-deno --output dist/with-deno";
  return OURS !== undefined && isStatic(OURS) ? STATIC_FLAGS : "--output dist";
}

/**
 * Returns commands that rerun a file's failed tests. They build the executable first, because CI deletes its build.
 * @param output the output from running `file` on its own.
 */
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
