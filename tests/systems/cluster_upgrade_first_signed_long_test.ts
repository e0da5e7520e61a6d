/** Upgrades of clusters that run a signed application, from the first releases that could. */
import { testClusterUpgrade } from "./cluster_upgrade.ts";

for (const released of ["1.8.0", "1.9.0", "1.9.1"]) testClusterUpgrade(released, { isSigned: true });
