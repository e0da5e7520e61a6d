/** `deno task mutate`, on a small project whose surviving mutants are known. */
import { dirname } from "node:path";
import { run } from "../../../scripts/build/executable/run.ts";
import { instrument } from "../../../scripts/mutate/instrument.ts";
import { testMutants } from "../../../scripts/mutate/mutation_run.ts";
import { describeSurvivor, summarize } from "../../../scripts/mutate/report.ts";
import { changedLines, namedLines } from "../../../scripts/mutate/targets.ts";
import { isSurvivor } from "../../../scripts/mutate/trial.ts";
import { deepEqual, equal, ok, rejects } from "../../support/assert.ts";

/** scripts/check/tiers.ts would take a literal line for an import of this file. */
const importLine = (names, path) => `import { ${names} } from "${path}";`;

const PROJECT = {
  "deno.json": "{}",
  "lib/limit.ts": `export const LIMIT = 2 * 5;
export const UNIT = "byte";
`,
  "lib/queue.ts": `${importLine("LIMIT", "./limit.ts")}
export const seen = new Set();
export const isFull = (size) => size >= LIMIT;
export const remember = (name) => seen.add(name + 1);
export const next = (size) => size + 1;
export const unused = (logger) => logger.log(LogLevel.warn, "text");
`,
  // A failure of the second test leaves state behind, with which the test fails for any later mutant too.
  "tests/queue_test.ts": `import { ok } from "node:assert";
${importLine("isFull, next, remember, seen", "../lib/queue.ts")}
Deno.test("is full", (t) => t.step("above the limit", () => ok(isFull(11) && !isFull(9))));
Deno.test({ name: "remembers", fn() { next(1); remember(1); ok(seen.delete(2) && seen.size === 0); } });
Deno.test("is broken", () => { Deno.writeTextFileSync("litter", ""); ok(!isFull(10)); });
`,
  "tests/other_test.ts": `throw new Error("this file reaches no mutant");`,
};

async function git(root, ...args) {
  const env = { GIT_CONFIG_GLOBAL: "/dev/null", GIT_CONFIG_NOSYSTEM: "1" };
  const outcome = await run(
    root,
    "git",
    ["-c", "user.name=a", "-c", "user.email=a@example.org", ...args],
    env,
  );
  ok(outcome.ok, outcome.text);
  return outcome.text;
}

async function inProject(test) {
  const directory = await Deno.realPath(await Deno.makeTempDir());
  const root = `${directory}/project`;
  try {
    for (const [file, text] of Object.entries(PROJECT)) {
      await Deno.mkdir(dirname(`${root}/${file}`), { recursive: true });
      await Deno.writeTextFile(`${root}/${file}`, text);
    }
    for (const args of [["init"], ["add", "."], ["commit", "-m", "first"]]) await git(root, ...args);
    await test(root, directory);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

Deno.test("mutate lists exactly the surviving mutants, and leaves the project unchanged", () =>
  inProject(async (root, directory) => {
    const testFiles = ["tests/other_test.ts", "tests/queue_test.ts"];
    const options = {
      root,
      targets: await namedLines(root, ["lib"]),
      testFiles,
      cpuMsPerMutant: 1e6,
      jobs: 1,
    };
    const [progress, verdicts] = [[], []];
    await testMutants(options, directory, new AbortController().signal, {
      onProgress: (text) => progress.push(text),
      onVerdict: (verdict) => verdicts.push(verdict),
    });
    deepEqual(verdicts.filter(isSurvivor).map(describeSurvivor), [
      'lib/limit.ts:2:21: `"byte"` -> `""` (survived 2 of 2 tests)',
      "lib/queue.ts:3:33: `size >= LIMIT` -> `size > LIMIT` (survived 1 of 1 tests)",
      "lib/queue.ts:5:21: `(size) => size + 1` -> `() => undefined` (survived 2 of 2 tests)",
      "lib/queue.ts:5:31: `size + 1` -> `size - 1` (survived 1 of 1 tests)",
      'lib/queue.ts:6:23: `(logger) => logger.log(LogLevel.warn, "text")` -> `() => undefined` (survived 2 of 2 tests)',
    ]);
    deepEqual(summarize(verdicts), ["lib: 7 of 12 mutants killed (58 %), 0 by a timeout"]);
    deepEqual(progress.filter((text) => text.startsWith("Leaving out")), [
      "Leaving out a test that fails without a mutant: tests/queue_test.ts: is broken",
    ]);
    equal(await git(root, "status", "--porcelain"), "");
  }));

Deno.test("mutate selects the lines that were named, or that changed since a commit", () =>
  inProject(async (root) => {
    const named = await namedLines(root, ["lib/queue.ts:2", "lib/queue.ts:4-5"]);
    deepEqual([...named], [["lib/queue.ts", [{ first: 2, last: 2 }, { first: 4, last: 5 }]]]);
    await rejects(namedLines(root, ["lib/typo.ts"]), /No TypeScript file found at lib\/typo.ts/);

    const edited = PROJECT["lib/queue.ts"].replace(/.*Set.*\n/, "").replace("size + 1;", "\n  size + 2;");
    await Deno.writeTextFile(`${root}/lib/queue.ts`, edited);
    await Deno.rename(`${root}/lib/limit.ts`, `${root}/lib/new.ts`);
    await Deno.writeTextFile(`${root}/tests/other_test.ts`, "");
    deepEqual([...await changedLines(root, "HEAD", ["lib"])], [
      ["lib/queue.ts", [{ first: 4, last: 5 }]],
      ["lib/new.ts", [{ first: 1, last: Number.MAX_SAFE_INTEGER }]],
    ]);
    await rejects(changedLines(root, "typo", ["lib"]), /git diff failed: .*typo/);
  }));

Deno.test("mutate selects a mutant by its first line, even if it continues on other lines", () =>
  inProject(async (root, directory) => {
    await Deno.writeTextFile(`${root}/lib/limit.ts`, "f(1 + 1);\nlet a = 1 +\n  2;\nlet b = 3 + 4;\n");
    const { mutants } = await instrument(root, await namedLines(root, ["lib/limit.ts:2"]), directory);
    deepEqual(mutants.map(({ original, replacement }) => [original, replacement]), [["1 +\n  2", "1 - 2"]]);
  }));
