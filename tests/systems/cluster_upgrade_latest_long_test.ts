/** The upgrade of a cluster that runs the latest release and a signed application. */
import { RELEASES } from "../../scripts/check/released.ts";
import { testClusterUpgrade } from "./cluster_upgrade.ts";

testClusterUpgrade(Object.keys(RELEASES).at(-1), { isSigned: true, triesStatic: true });
