/** The library as users have it: npm installs its archive in a project, where the programs of docs/library.md run. */
import { THEIRS } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { testContents } from "./contents.ts";
import { testApi, testExamples } from "./library_api.ts";
import { PACKAGES, testPrograms } from "./library_programs.ts";
import * as loaders from "./loaders.ts";
import { inProject, installArchive, LIBRARY_PROGRAMS as PROGRAMS, oldDeno, run } from "./project.ts";

Deno.test("deno.json has a valid entry for JSR", async () => {
  await run(ROOT, Deno.execPath(), "publish", "--dry-run", "--allow-dirty");
});

Deno.test({
  name: "the programs of library.md run under Node.js, with the package from npm's archive",
  ignore: THEIRS === undefined,
  fn: (t) =>
    inProject("docs/library.md", PROGRAMS, async (folder) => {
      const archive = await installArchive(folder, ...PACKAGES);
      await t.step("it contains only the expected files and modules", () => testContents(folder, archive));
      const tools = await loaders.installTools(folder);
      await t.step("publint and attw find no problems", () => loaders.testLinters(folder, tools, archive));
      await t.step("Jest loads it", () => loaders.testJest(folder, tools));
      await t.step("esbuild bundles it", () => loaders.testEsbuild(folder));
      await t.step("Rollup bundles it", () => loaders.testRollup(folder, tools));
      await t.step("a stack trace shows the line numbers of the source files", () =>
        loaders.testSourceMap(folder));
      await loaders.testLoading(t, folder, "node");
      await run(folder, "node", "partition.js");
      await testPrograms({ folder, runtime: ["node"], network: "127.20.73" });
      await t.step("all calls work, with members and clients, on Node.js and Deno", () =>
        testApi(folder, "calls"));
      await t.step("the examples in TypeScript work", () =>
        testExamples(folder));
    }),
});

Deno.test("the oldest Deno passes the contract tests of the ports for Node.js", async () => {
  const options = ["--no-config", "--no-lock", "--no-check", "--allow-all"];
  await run(ROOT, await oldDeno(), "test", ...options, "tests/contract/node_suites.ts");
});
