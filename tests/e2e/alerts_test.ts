/** Each alert fires for its fault, and none in a healthy cluster. alerts_long_test.ts has more situations. */
import { deepEqual } from "../support/assert.ts";
import { RULES, testAlerts } from "./alerts/rule_check.ts";
import { FAULTS, HEALTHY } from "./alerts/situations.ts";

const QUICK = [...FAULTS, ...HEALTHY].filter(({ isVariant }) => isVariant !== true);

Deno.test("e2e: each alert has a fault for which it must fire", () => {
  const rules = Array.from(RULES.matchAll(/- alert: (\w+)/g), ([, name]) => name!);
  const tested = QUICK.flatMap(({ alerts }) => alerts.map((alert) => alert.split(" ")[0]!));
  deepEqual(new Set(tested), new Set(rules));
});

QUICK.forEach(testAlerts);
