import { LIBRARY } from "../../../scripts/build/declarations.ts";
import { findMissingFunctions } from "../../../scripts/build/npm/node_functions.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { deepEqual } from "../../support/assert.ts";
import { longTest } from "../../support/size.ts";

longTest("the library can reach no function that Node.js 20.15 lacks", () => {
  deepEqual(findMissingFunctions(ROOT, LIBRARY), []);
});

Deno.test("newer functions are found in all files that can be loaded, and only there", async () => {
  const files = {
    "mod.ts": [
      'import type { T } from "./types.ts";',
      'export { a } from "./static.ts";',
      'export const load = () => import("./late.ts");',
      "[1].map(String).toSorted().findLast(Boolean)?.isWellFormed(); Symbol.dispose;",
    ],
    "types.ts": ["export type T = 1;", "Promise.withResolvers();"],
    "static.ts": ["export const a = [1].values().map(String);", "const { groupBy } = Map;"],
    "late.ts": [
      "export const b = new Set().union(new Set());",
      "Iterator.from([]);",
      "new DisposableStack();",
    ],
  };
  const folder = await Deno.makeTempDir();
  try {
    for (const [name, lines] of Object.entries(files)) {
      await Deno.writeTextFile(`${folder}/${name}`, lines.join("\n"));
    }
    deepEqual(findMissingFunctions(folder, ["mod"]), [
      "static.ts:1: map",
      "static.ts:2: groupBy",
      "late.ts:1: union",
      "late.ts:2: Iterator",
      "late.ts:2: from",
      "late.ts:3: DisposableStack",
    ]);
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});
