/** The installed package on Bun, which uses the library's ports for Node.js. */
import { THEIRS } from "../lab/binaries.ts";
import { testApi } from "./library_api.ts";
import { testSameClasses } from "./loaders.ts";
import { inProject, installArchive, LIBRARY_PROGRAMS, run } from "./project.ts";

/** The package `bun` would need its install script to find this one. */
const BUN = `@oven/bun-${Deno.build.os}-${Deno.build.arch.replace("x86_64", "x64")}`;

Deno.test({
  name: "the library runs on Bun",
  ignore: THEIRS === undefined,
  fn: (t) =>
    inProject("docs/library.md", LIBRARY_PROGRAMS, async (folder) => {
      await installArchive(folder, `${BUN}@1.5.0`);
      const bun = `${folder}/node_modules/${BUN}/bin/bun`;
      await t.step("import and require give the same classes", () => testSameClasses(folder, bun));
      await t.step("the example that partitions a test network runs", async () =>
        void await run(folder, bun, "partition.js"));
      await t.step("all calls work, with members and clients", () =>
        testApi(folder, "calls", [[bun]]));
    }),
});
