import { assertSeeds } from "./seeds.ts";
import { sized } from "../../support/size.ts";

Deno.test("Rollouts follow the deployment rules in random fleets", async () => {
  const rules = ["spare", "proof", "evidence", "order", "twice", "dns", "good"];
  await assertSeeds(1, sized(4, 8), [
    ...rules.map((rule) => `rule ${rule}`),
    "result FAILED",
    "rollout waits",
  ]);
});
