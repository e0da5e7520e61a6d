/** Runs the tests of `deno task ok` that have two sizes, at their full size. */
import { ROOT } from "../scripts/support/root.ts";
import { useFullSize } from "./support/size.ts";
import { importTests, suiteFiles, usesSizes } from "./lab/suites.ts";

useFullSize();
await importTests(suiteFiles().filter((file) => usesSizes(Deno.readTextFileSync(`${ROOT}/tests/${file}`))));
