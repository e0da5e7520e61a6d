import { equal, ok } from "../support/assert.ts";
import { memberlistCluster } from "../../lib/sim/sim_cluster.ts";
import { PLAIN, testAllJoin } from "./large_cluster.ts";
import { sized } from "../support/size.ts";

const SIZE = sized(60, 200);

testAllJoin(SIZE);

Deno.test(`cluster: ${SIZE} nodes: all report ten crashes, and no other failure`, () => {
  const cluster = memberlistCluster({ seed: SIZE, size: SIZE, checked: false }, () => PLAIN);
  cluster.form();
  const victims = cluster.nodes.slice(-10);
  for (const node of victims) node.crash();
  const startMs = cluster.world.clock.nowMs();
  const allGone = () => victims.every((node) => cluster.allSee(node, "dead", "unknown"));
  ok(cluster.runUntil(allGone, 120_000, 50), cluster.describe());
  const tookMs = cluster.world.clock.nowMs() - startMs;
  ok(tookMs < 60_000, `all knew after ${tookMs} ms`);
  equal(cluster.countEvents("leave"), (SIZE - 10) * 10);
});
