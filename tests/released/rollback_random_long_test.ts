/** The checker of rollouts, with simulated hosts that begin on the code of version 1.5.0. */
import { assertSeeds } from "../campaign/rollouts/seeds.ts";

Deno.test("released: rollbacks follow the deployment rules in random histories with an upgrade from 1.5.0", async () => {
  await assertSeeds(
    1,
    60,
    ["action upgrades one", "rule never-worked", "rule taken-back"],
    "upgrade",
  );
});

Deno.test("released: a rollback warns if a failed rollback's version stays retained while a member is away", async () => {
  await assertSeeds(1798966886, 1, ["rule taken-back"], "upgrade");
});
