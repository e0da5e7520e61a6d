import { assertSeeds } from "./seeds.ts";

Deno.test("Rollbacks follow the deployment rules in many random histories", async () => {
  const rules = [
    "never-worked",
    "named",
    "auto",
    "toggle",
    "taken-back",
    "at-once",
    "bystander",
    "overtaken",
  ];
  await assertSeeds(1, 200, rules.map((rule) => `rule ${rule}`), "releases");
});
