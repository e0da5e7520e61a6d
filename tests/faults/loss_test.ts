/**
 * Loss of UDP and TCP packets on every link: a cluster forms, events arrive, and running members are not
 * declared failed.
 */
import { survive } from "./survive_loss.ts";
import { NAMES, noFailureReports, noWidespreadReports, testFaults } from "../lab/faults/fault_cluster.ts";

/**
 * Maximum number of members that can miss one refutation. By the protocol's formula, each member misses it with a
 * probability of 1/400 at 25 % loss.
 */
const FEW = 3;

testFaults("faults: 5 % loss on all links: no member is declared failed", 5, async (cluster) => {
  noFailureReports(await survive(cluster, 0.05), NAMES);
  cluster.nothingCameTwice();
});

testFaults(
  "faults: 25 % loss on all links: at most three members declare the same member failed",
  25,
  async (cluster) => {
    noWidespreadReports(await survive(cluster, 0.25), FEW);
    cluster.nothingCameTwice();
  },
);
