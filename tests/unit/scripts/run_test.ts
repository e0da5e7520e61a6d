import { deepEqual } from "../../support/assert.ts";
import { run } from "../../../scripts/build/executable/run.ts";
import { ROOT } from "../../../scripts/support/root.ts";

Deno.test("a program that the build starts with an empty environment gets SystemRoot, which Windows needs", async () => {
  const program = `import { run } from "./scripts/build/executable/run.ts";
    console.log((await run("/", "/usr/bin/env", [], {}, true)).text.trim());`;
  const { text } = await run(ROOT, Deno.execPath(), ["eval", program], {
    SystemRoot: "C:/Windows",
    OTHER: "x",
  });
  deepEqual(text.trim().split("\n").sort(), ["NO_COLOR=1", "SystemRoot=C:/Windows"]);
});
