/** npm installs the library from a git URL. TypeScript checks its types, and the programs of docs/library.md run on Deno. */
import { THEIRS } from "../lab/binaries.ts";
import { ROOT } from "../../scripts/support/root.ts";
import { PACKAGES, type Project, testPrograms } from "./library_programs.ts";
import { testFakeImmediates, testLoading } from "./loaders.ts";
import { inProject, LIBRARY_PROGRAMS as PROGRAMS, oldDeno, run } from "./project.ts";
import { testNewTypeScript, testOldTypeScript, writeTypedPrograms } from "./typed_programs.ts";

Deno.test({
  name: "the programs of library.md run under Deno, with the package from a git URL, and its types are right",
  ignore: THEIRS === undefined,
  fn: (t) =>
    inProject("docs/library.md", PROGRAMS, async (folder) => {
      await run(folder, "npm", "install", "--allow-git=all", `git+file://${ROOT}`, ...PACKAGES);
      await writeTypedPrograms(folder);
      await t.step("TypeScript 5.0 and 5.6", () => testOldTypeScript(folder));
      await t.step("TypeScript 6", () => testNewTypeScript(folder));
      await run(folder, Deno.execPath(), "check", "typed.ts", "released.ts", ...PROGRAMS);
      await testLoading(t, folder, Deno.execPath(), "run", "--allow-read");
      // Without --unstable-net, the library uses `node:dgram` for UDP.
      const projects: Project[] = [
        { folder, runtime: [Deno.execPath(), "run", "--allow-net", "--unstable-net"], network: "127.20.74" },
        { folder, runtime: [await oldDeno(), "run", "--allow-net", "--allow-sys"], network: "127.20.75" },
      ];
      for (const project of projects) {
        await run(folder, project.runtime[0], "run", "partition.js");
        await testFakeImmediates(folder, ...project.runtime);
        await testPrograms(project);
      }
    }),
});
