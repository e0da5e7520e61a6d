import { TEST_SEED } from "../../support/property.ts";
import { assertSeeds } from "./seeds.ts";

Deno.test("Rollbacks keep their rules in many random histories", async () => {
  const rules = [
    "way-back",
    "not-back",
    "repair",
    "auto",
    "toggle",
    "taken-back",
    "anew",
    "bystander",
    "overtaken",
  ];
  await assertSeeds(TEST_SEED, 200, rules.map((rule) => `rule ${rule}`), "releases");
});
