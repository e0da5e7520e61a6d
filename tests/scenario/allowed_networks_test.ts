import { equal, ok } from "../support/assert.ts";
import { parseNetwork } from "../../lib/base/ip_network.ts";
import { memberlistCluster } from "../../lib/sim/sim_cluster.ts";

/** Contains the nodes 0, 1 and 2. Node 3 has the address 10.0.0.4. */
const INSIDE = { allowedNetworks: [parseNetwork("10.0.0.0/30")!] };

Deno.test("cluster: allowed networks: a node of another network cannot join, and its packets are refused", () => {
  const cluster = memberlistCluster({ seed: 1, size: 4 }, () => ({ options: INSIDE }));
  const [first, second, third, outsider] = cluster.nodes;
  cluster.startAll();
  cluster.join(second!, first!);
  cluster.join(third!, first!);
  const result = cluster.join(outsider!, first!);
  ok(cluster.runUntil(() => result.contacted >= 0, 20_000));
  equal(result.contacted, 0);
  outsider!.memberlist.sendUser(first!.address, Uint8Array.of(8, 104, 105));
  cluster.runFor(5_000);
  equal(first!.memberlist.aliveCount, 3);
  equal(first!.life.delegate.heard.size, 0);
  ok(first!.memberlist.counters.addressesRefused >= 2);
});

Deno.test("cluster: allowed networks: a member of another network is refused, even if an allowed member knows it", () => {
  const cluster = memberlistCluster(
    { seed: 2, size: 4 },
    ({ name }) => name === "n1" ? {} : { options: INSIDE },
  );
  const [first, open, third, outsider] = cluster.nodes;
  cluster.startAll();
  cluster.join(outsider!, open!);
  cluster.runFor(2_000);
  cluster.join(open!, first!);
  cluster.join(third!, first!);
  cluster.runFor(60_000);
  equal(cluster.sight(open!, outsider!), "alive");
  for (const observer of [first!, third!]) {
    equal(cluster.sight(observer, outsider!), "unknown");
    equal(cluster.sight(observer, open!), "alive");
  }
});
