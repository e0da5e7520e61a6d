import { assertSeeds } from "./seeds.ts";

Deno.test("Rollbacks follow the deployment rules in random histories", async () => {
  await assertSeeds(
    1,
    4,
    ["rule untouched", "rule never-worked", "rule taken-back", "rule value"],
    "releases",
  );
});
