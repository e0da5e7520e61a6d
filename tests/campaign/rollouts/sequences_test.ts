import { runTrial } from "../../lab/rollouts/sequences/trial.ts";
import { deepEqual } from "../../support/assert.ts";

Deno.test("The judge finds no violation in a failed release, its fix, a canary and their rollbacks", async () => {
  const operations = [
    "v1 R app=1 env=e1",
    "v2 R K app=2 fail=b",
    "v2 R K env=e2",
    "v3 K app=3 @a",
    "rb",
    "rb v1",
  ];
  const { violations, length } = await runTrial(operations);
  deepEqual([violations, length], [[], operations.length]);
});
