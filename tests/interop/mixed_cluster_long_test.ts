/** In the quick tier, mixed_keys_test.ts has an encrypted cluster of both programs. */
import { testMixed } from "../support/mixed_cluster.ts";
import { lifeOfACluster } from "./cluster_life.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

testMixed(
  "interop: agents of both programs agree about joins, failures and leaves with encryption",
  { network: "127.0.51", args: [`-encrypt=${KEY}`] },
  (cluster) => lifeOfACluster(cluster, true),
);
