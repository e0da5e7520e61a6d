/** The checker of rollouts, with simulated hosts that begin on the code of the released version. */
import { assertSeeds } from "../campaign/rollouts/seeds.ts";

Deno.test("released: rollbacks follow the deployment rules in random histories with an upgrade", async () => {
  await assertSeeds(
    1,
    60,
    ["action upgrades one", "rule never-worked", "rule taken-back"],
    "upgrade",
  );
});
