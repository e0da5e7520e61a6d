import { testMixed } from "../support/mixed_cluster.ts";
import { lifeOfACluster } from "./cluster_life.ts";

testMixed(
  "interop: agents of both programs agree about joins, failures and leaves without encryption",
  { network: "127.0.50" },
  (cluster) => lifeOfACluster(cluster, false),
);
