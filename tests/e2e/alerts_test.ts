/** Each alert has a situation. alerts_long_test.ts plays them. */
import { deepEqual } from "../support/assert.ts";
import { RULES } from "./alerts/rule_check.ts";
import { FAULTS } from "./alerts/situations.ts";

Deno.test("e2e: each alert has a fault for which it must fire", () => {
  const rules = Array.from(RULES.matchAll(/- alert: (\w+)/g), ([, name]) => name!);
  const tested = FAULTS.flatMap(({ alerts }) => alerts.map((alert) => alert.split(" ")[0]!));
  deepEqual(new Set(tested), new Set(rules));
});
