/** Clusters reassemble after random reboots and power cuts. scripts/campaign/reboots.ts runs more seeds. */
import { deepEqual } from "../support/assert.ts";
import { runReboots } from "../lab/reboots/run.ts";
import { seeds } from "../support/size.ts";

Deno.test("reboots: random outages end in one cluster", async () => {
  for (const seed of seeds(6, 200)) {
    deepEqual(
      (await runReboots(seed)).breaches,
      [],
      `deno run -A scripts/campaign/reboots.ts --seed ${seed}`,
    );
  }
});
