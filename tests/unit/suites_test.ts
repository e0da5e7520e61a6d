/** No test file of `deno task ok` may be left out of its suites, or out of the run at full size. */
import { quickSources } from "../../scripts/check/tiers.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { suiteFiles, suiteOf, SUITES, usesSizes } from "../lab/suites.ts";

Deno.test("suites: every suite has an entry point in tests/suites", () => {
  const names = Object.keys(SUITES);
  const files = Array.from(Deno.readDirSync(`${ROOT}/tests/suites`), ({ name }) => name).sort();
  deepEqual(files, names.map((name) => `${name}.ts`));
  for (const name of names) {
    ok(
      Deno.readTextFileSync(`${ROOT}/tests/suites/${name}.ts`).includes(`await importSuite("${name}");`),
      name,
    );
  }
});

Deno.test("suites: a file belongs to the suite with the longest folder that contains it", () => {
  equal(suiteOf("scenario/deploy/new/a_test.ts"), "1_deployments");
  equal(suiteOf("scenario/deployment/a_test.ts"), "2_scenarios");
  equal(suiteOf("e2e/a_test.ts"), undefined);
});

Deno.test("suites: every quick test file in a suite's folders is included, and no other file uses the size helpers", () => {
  const sources = [...quickSources()].map(([path, source]) => ({
    file: path.slice("tests/".length),
    source,
  }));
  const files = suiteFiles();
  const expected = sources.filter(({ file }) => file.endsWith("_test.ts") && suiteOf(file) !== undefined);
  deepEqual(files, expected.map(({ file }) => file).sort());
  const neverFull = sources.filter(({ file, source }) => usesSizes(source) && !files.includes(file));
  deepEqual(neverFull.map(({ file }) => file), []);
});
