/** Retained values in an upgrade from each release that has them. */
import { testDeployingReleases } from "./released.ts";
import { TITLE, upgradeAndBack } from "./retained_upgrade.ts";

testDeployingReleases(TITLE, upgradeAndBack);
