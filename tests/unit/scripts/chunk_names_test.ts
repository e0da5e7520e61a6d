import { deepEqual } from "../../support/assert.ts";
import { numberChunks } from "../../../scripts/build/executable/chunk_names.ts";

Deno.test("numberChunks() gives names that do not depend on the bundler's hashes, also with circular imports", () => {
  const bundle = (a: string, b: string) =>
    new Map([
      [`chunk-${b}.js`, `import"./agent-${a}.js";`],
      [`agent-${a}.js`, `import"./chunk-${b}.js";"not-APARTXXX.js"`],
      ["main.js", `await import("./agent-${a}.js");import"./chunk-${b}.js";`],
    ]);
  const numbered = new Map([
    ["main.js", `await import("./agent-00000001.js");import"./chunk-00000002.js";`],
    ["agent-00000001.js", `import"./chunk-00000002.js";"not-APARTXXX.js"`],
    ["chunk-00000002.js", `import"./agent-00000001.js";`],
  ]);
  deepEqual(numberChunks(bundle("AAAAAAAA", "BBBBBBBB"), "main.js"), numbered);
  deepEqual(numberChunks(bundle("ZZZZ2222", "AAAA3333"), "main.js"), numbered);
});
