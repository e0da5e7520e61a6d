import { TEST_SEED } from "../../support/property.ts";
import { assertSeeds } from "./seeds.ts";

Deno.test("Rollouts follow the deployment rules in many random fleets", async () => {
  const rules = [
    "spare",
    "proof",
    "evidence",
    "turns",
    "order",
    "twice",
    "dns",
    "good",
    "failures",
    "stop",
    "deployed",
  ];
  await assertSeeds(TEST_SEED, 200, [
    ...rules.map((rule) => `rule ${rule}`),
    "result UNKNOWN",
    "rollout killed",
    "rule never-worked",
    "rule toggle",
    "rule green",
  ]);
});
