/** Upgrades of clusters that run a signed application. */
import { testClusterUpgrade } from "./cluster_upgrade.ts";

for (const released of ["1.8.0", "1.9.0", "1.9.1", "1.10.0"]) {
  testClusterUpgrade(released, { isSigned: true });
}
