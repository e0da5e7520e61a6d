/** Retained values in an upgrade from the latest release. retained_long_test.ts has all releases. */
import { testReleased } from "./released.ts";
import { TITLE, upgradeAndBack } from "./retained_upgrade.ts";

testReleased(TITLE, upgradeAndBack);
