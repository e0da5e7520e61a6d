import { equal, ok } from "../support/assert.ts";
import { memberlistCluster } from "../../lib/sim/sim_cluster.ts";
import { PLAIN, testAllJoin } from "./large_cluster.ts";

testAllJoin(200);

Deno.test("cluster: 200 nodes: all report ten crashes, and no other failure", () => {
  const cluster = memberlistCluster({ seed: 200, size: 200, checked: false }, () => PLAIN);
  cluster.form();
  const victims = cluster.nodes.slice(190);
  for (const node of victims) node.crash();
  const startMs = cluster.world.clock.nowMs();
  const allGone = () => victims.every((node) => cluster.allSee(node, "dead", "unknown"));
  ok(cluster.runUntil(allGone, 120_000, 50), cluster.describe());
  const tookMs = cluster.world.clock.nowMs() - startMs;
  ok(tookMs < 60_000, `all knew after ${tookMs} ms`);
  equal(cluster.countEvents("leave"), 190 * 10);
});
