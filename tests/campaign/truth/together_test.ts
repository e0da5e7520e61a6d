import { deepEqual } from "../../support/assert.ts";
import { assertCeilings, ceilingOf, SMALL } from "./ceilings.ts";
import { sized } from "../../support/size.ts";

Deno.test("truth: wrong reports stay within their limits when all the stories run at once", () => {
  assertCeilings(SMALL, 1, sized(3, 12));
});

Deno.test("truth: a ceiling is a quantile of the binomial distribution", () => {
  // Ten coins all show heads once in 1 024 tries. Of 20 coins, 19 or more do so once in 50 000, and 18 once in 5 000.
  deepEqual([ceilingOf(10, 0.5), ceilingOf(20, 0.5), ceilingOf(100, 0)], [10, 18, 0]);
});
