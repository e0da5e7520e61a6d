/**
 * Runs test files that start real agents. These tests mostly wait, so the files run in parallel. Each has its own
 * process and its own network namespace, in which every address and port is free. Without permission to create
 * namespaces, the files run one at a time.
 *
 *     deno run -A scripts/check/run_tests.ts [--full] [--jobs N] [--host-network] [--filter TEXT] FOLDER|FILE...
 *
 * `--full` adds the folders' `*_long_test.ts` files. `--jobs` is the number of files to run at once. With `--jobs 1`,
 * the default, the tests use this machine's network. With `--host-network` they do so for any number of jobs: this is
 * for tests that download packages, and give their hosts networks of their own. Files start in the order of the
 * arguments, so name a long one before its folder. No file runs twice, even after a failure. At the end, the script
 * prints the output of the failed files, and a command to repeat each failed test. With `--filter`, it runs a test only
 * if the test's name contains the text.
 */
import { parseArgs } from "node:util";
import { sleep } from "../../tests/lab/waiting.ts";
import { repeatFile } from "./repeat.ts";

/** Starts the loopback interface, with a private address for agents that choose their own. Then runs the arguments. */
const SET_UP =
  '(PATH=$PATH:/usr/sbin:/sbin; ip link set lo up && ip address add 10.0.0.1/32 dev lo) && exec "$@"';
/** The command prefix for running in a new network namespace. */
const ISOLATED = ["unshare", "--net", "sh", "-c", SET_UP, "sh"];
/** The timeout per file, so that a hanging file cannot block the report on the others. The slowest takes ten minutes. */
const FILE_MS_MAX = 20 * 60_000;
/** Staggers the first files. If they all started their agents at once, the agents would stall for seconds. */
const START_GAP_MS = 4_000;

interface FileResult {
  readonly file: string;
  readonly hasPassed: boolean;
  readonly seconds: number;
  readonly output: string;
}

/** @returns a folder's test files in alphabetical order, or just `path` if it is a file. */
function testFiles(path: string, isFull: boolean): string[] {
  if (Deno.statSync(path).isFile) return [path];
  return Array.from(Deno.readDirSync(path), ({ name }) => `${path}/${name}`)
    .filter((file) => file.endsWith("_test.ts") && (isFull || !file.endsWith("_long_test.ts"))).sort();
}

function canIsolate(): boolean {
  try {
    return new Deno.Command(ISOLATED[0]!, { args: [...ISOLATED.slice(1), "true"] }).outputSync().success;
  } catch {
    return false;
  }
}

async function runFile(
  file: string,
  prefix: readonly string[],
  filter: string | undefined,
): Promise<FileResult> {
  const startMs = performance.now();
  // `--quiet` would hide the agents' logs that a failed test prints.
  const test = [
    Deno.execPath(),
    "test",
    "--no-check",
    "--allow-all",
    ...filter === undefined ? [] : [`--filter=${filter}`],
    file,
  ];
  // Log to a file, because any agent left behind by a failed test would keep a pipe open.
  const log = await Deno.makeTempFile({ prefix: "serf-test-output-" });
  const args = ["-c", 'exec "$@" >"$0" 2>&1', log, ...prefix, ...test];
  const child = new Deno.Command("sh", { args, stdin: "null" }).spawn();
  const limit = setTimeout(() => child.kill("SIGINT"), FILE_MS_MAX);
  const { success } = await child.status;
  clearTimeout(limit);
  const output = await Deno.readTextFile(log);
  await Deno.remove(log);
  return { file, hasPassed: success, seconds: (performance.now() - startMs) / 1000, output };
}

function print({ file, hasPassed, seconds, output }: FileResult): void {
  console.log(`--- ${file}: ${hasPassed ? "ok" : "FAILED"}, ${seconds.toFixed(0)} s\n${output.trim()}\n`);
}

/** Runs `jobs` files at a time, and prints those that pass. @returns the others. */
async function runAll(
  files: readonly string[],
  jobs: number,
  run: (file: string) => Promise<FileResult>,
): Promise<FileResult[]> {
  const waiting = files.values();
  const failed: FileResult[] = [];
  await Promise.all(Array.from({ length: Math.min(jobs, files.length) }, async (_, job) => {
    await sleep(job * START_GAP_MS);
    for (const file of waiting) {
      const result = await run(file);
      if (result.hasPassed) print(result);
      else {
        failed.push(result);
        console.log(`--- ${file}: FAILED; its output follows at the end\n`);
      }
    }
  }));
  return failed;
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    full: { type: "boolean", default: false },
    jobs: { type: "string", default: "1" },
    "host-network": { type: "boolean", default: false },
    filter: { type: "string" },
  },
});
const files = [...new Set(positionals.flatMap((path) => testFiles(path, values.full)))];
const jobs = Number(values.jobs);
if (files.length === 0) throw new RangeError("name a folder or a file with tests");
if (!Number.isInteger(jobs) || jobs < 1) throw new RangeError(`--jobs: ${values.jobs} is no number of files`);
const isIsolated = jobs > 1 && !values["host-network"] && canIsolate();
const run = (file: string) => runFile(file, isIsolated ? ISOLATED : [], values.filter);
// The files of one run share their downloads (tests/systems/downloads.ts).
const cache = await Deno.makeTempDir({ prefix: "serf-test-cache-" });
Deno.env.set("SERF_TEST_CACHE", cache);
const failed = await runAll(files, isIsolated || values["host-network"] ? jobs : 1, run);
await Deno.remove(cache, { recursive: true });
failed.forEach(print);
for (const command of failed.flatMap(({ file, output }) => repeatFile(file, isIsolated ? jobs : 1, output))) {
  console.log(`repeat: ${command}`);
}
console.log(`${files.length} files; failed: ${failed.map(({ file }) => file).join(" ") || "none"}`);
Deno.exitCode = failed.length > 0 ? 1 : 0;
