/** Clusters reassemble after random reboots and power cuts. scripts/campaign/reboots.ts runs more seeds. */
import { deepEqual } from "../support/assert.ts";
import { runReboots, SITE_KINDS } from "../lab/reboots/run.ts";
import { seeds } from "../support/size.ts";

for (const [name, kind] of Object.entries(SITE_KINDS)) {
  Deno.test(`reboots: the hosts form one cluster again after random outages (${name})`, async () => {
    for (const seed of name === "init" ? seeds(6, 200) : seeds(2, 30)) {
      const command = `deno run -A scripts/campaign/reboots.ts --kind ${name} --seed ${seed}`;
      deepEqual((await runReboots(seed, kind)).breaches, [], command);
    }
  });
}
