/** The situations that alerts_test.ts leaves out. */
import { testAlerts } from "./alerts/rule_check.ts";
import { FAULTS, HEALTHY } from "./alerts/situations.ts";

[...FAULTS, ...HEALTHY].filter(({ isVariant }) => isVariant).forEach(testAlerts);
