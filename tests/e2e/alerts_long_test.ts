/** Each alert fires for its faults, and none in a healthy cluster. */
import { testAlerts } from "./alerts/rule_check.ts";
import { FAULTS, HEALTHY } from "./alerts/situations.ts";

[...FAULTS, ...HEALTHY].forEach(testAlerts);
