/** Upgrades of clusters that run a signed application, from the releases that the other files have no time for. */
import { testClusterUpgrade } from "./cluster_upgrade.ts";

for (const released of ["1.11.2", "1.11.3"]) testClusterUpgrade(released, { isSigned: true });
