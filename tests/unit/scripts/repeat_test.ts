/** A failure prints a command that runs only the failed test. */
import { deepEqual, equal, match } from "../../support/assert.ts";
import { run } from "../../../scripts/build/executable/run.ts";
import { repeatFile, repeatParallel } from "../../../scripts/check/repeat.ts";

const TESTS = `
Deno.test("it passes", () => {});
Deno.test("it's => $wrong", () => { console.log("some output"); throw new Error(); });
Deno.test("with steps", async (t) => { await t.step("a step", () => { throw new Error(); }); });`;

/** The words from `--filter` on. */
const filters = (commands: readonly string[]) => commands.map((command) => command.split(" --filter ")[1]);
const EXPECTED = [`'it'\\''s => $wrong' a_test.ts`, "'with steps' a_test.ts"];

Deno.test("each failed test gets one command to rerun it, whether the files ran in parallel or alone", async () => {
  const directory = await Deno.makeTempDir();
  try {
    await Deno.writeTextFile(`${directory}/a_test.ts`, TESTS);
    await Deno.writeTextFile(`${directory}/b_test.ts`, 'Deno.test("it passes too", () => {});');
    const outputOf = async (...args: string[]) =>
      (await run(directory, Deno.execPath(), ["test", "--no-check", ...args], { DENO_JOBS: "2" })).text;
    deepEqual(filters(repeatParallel(await outputOf("--quiet", "--parallel"))), EXPECTED);
    deepEqual(filters(repeatFile("a_test.ts", 2, await outputOf("a_test.ts"))), EXPECTED);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

Deno.test("a file that has failed outside its tests is repeated as a whole", () => {
  const commands = repeatFile("a_test.ts", 5, "error: Module not found");
  equal(commands.length, 1);
  match(commands[0]!, /^deno task build .* && .*SERF_BINARY=\S+ deno task test:files --jobs 5 a_test\.ts$/);
});
