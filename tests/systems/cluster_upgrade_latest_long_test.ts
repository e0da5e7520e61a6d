/** Upgrades of clusters that run one of the two latest releases and a signed application. */
import { RELEASES } from "../../scripts/check/released.ts";
import { testClusterUpgrade } from "./cluster_upgrade.ts";

const [previous, latest] = Object.keys(RELEASES).slice(-2);
testClusterUpgrade(previous, { isSigned: true });
testClusterUpgrade(latest, { isSigned: true, triesStatic: true });
