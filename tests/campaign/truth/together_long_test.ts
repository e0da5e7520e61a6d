import { TEST_SEED } from "../../support/property.ts";
import { assertCeilings, SMALL } from "./ceilings.ts";

Deno.test("truth: in 400 small clusters, no kind of wrong report occurs more often than allowed", () => {
  assertCeilings(SMALL, TEST_SEED, 400);
});
