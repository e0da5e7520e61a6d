/** Upgrades of clusters that run a signed application. More than three would exceed the time limit for one file. */
import { testClusterUpgrade } from "./cluster_upgrade.ts";

for (const released of ["1.10.0", "1.11.0", "1.11.1"]) {
  testClusterUpgrade(released, { isSigned: true });
}
