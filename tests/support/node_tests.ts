/** Runs tests in Node.js. */
import { ROOT } from "../../scripts/support/root.ts";
import { run } from "../../scripts/build/executable/run.ts";

const DENO_TEST = `import { test as nodeTest } from "node:test";
const test = (options, fn) => nodeTest(options.name ?? options, { skip: options.ignore }, fn);
Object.assign(globalThis, { Deno: { test } });
`;

/**
 * Runs test files in Node.js. They use only `Deno.test(name, fn)`, `needing()` and Node.js modules.
 * @param files paths relative to the project's directory.
 * @throws {Error} with the output of the failed tests, or if no test ran.
 */
export async function testInNode(files: readonly string[]): Promise<void> {
  const directory = await Deno.makeTempDir({ prefix: "serf-node-" });
  try {
    const imports = files.map((file) => `await import(${JSON.stringify(`file://${ROOT}/${file}`)});\n`);
    await Deno.writeTextFile(`${directory}/tests.ts`, DENO_TEST + imports.join(""));
    await Deno.writeTextFile(`${directory}/package.json`, `{ "type": "module" }`);
    const options = ["--quiet", "--frozen", "--code-splitting", "--outdir", directory];
    await succeed(Deno.execPath(), ["bundle", ...options, `${directory}/tests.ts`]);
    const report = await succeed("node", ["--test-reporter=tap", `${directory}/tests.js`]);
    if (!/^# pass [1-9]/m.test(report)) throw new Error(`No test ran:\n${report}`);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

async function succeed(command: string, args: readonly string[]): Promise<string> {
  const { ok, text } = await run(ROOT, command, args);
  if (!ok) throw new Error(`${command} ${args[0]} failed:\n${withoutPassed(text)}`);
  return text;
}

/** Removes the tests that have passed from a report in the Test Anything Protocol. */
function withoutPassed(report: string): string {
  return report.replace(/^ok .*\n(?: .*\n)*/gm, "");
}
