/** Registers a test for each target. */
import { ok } from "../../support/assert.ts";
import { TEST_SEED } from "../../support/property.ts";
import { BATCH_CASES, runBatch } from "./fuzz_run.ts";
import type { Target } from "./target.ts";

/** Number of cases per target. `FUZZ_CASES` changes the default. `deno task fuzz` runs more cases. */
const CASES = Number(Deno.env.get("FUZZ_CASES") ?? 1_000);

export function testTargets(targets: readonly Target[]): void {
  for (const target of targets) {
    Deno.test(`fuzz: ${target.name}: ${CASES} hostile inputs break no rule (seed ${TEST_SEED})`, async () => {
      let cases = 0;
      let refused = 0;
      for (let batch = 0; cases < CASES; batch++) {
        const result = await runBatch(target, TEST_SEED, batch);
        cases += BATCH_CASES;
        refused += result.refused;
      }
      // If the target accepts or refuses too few inputs, the mutations are too strong or too weak.
      ok(cases - refused > cases / 50, `${refused} of ${cases} were refused`);
      if (target.refusals.length > 0) ok(refused > cases / 200, `only ${refused} of ${cases} were refused`);
    });
  }
}
