import { assertSeeds } from "./seeds.ts";

Deno.test("Rollbacks keep their rules in random histories", async () => {
  await assertSeeds(1, 4, ["rule way-back", "rule not-back", "rule refused", "rule value"], "releases");
});
