/** Upgrades from the releases that have applications but no signatures. */
import { testClusterUpgrade } from "./cluster_upgrade.ts";

for (const released of ["1.6.0", "1.7.0"]) testClusterUpgrade(released, { isSigned: false });
