/** A member list that is full of terminated instances must not slow down the end of a network partition. */
import { ok } from "../support/assert.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { sized } from "../support/size.ts";

Deno.test("200 old failures do not delay the healing of a partition", () => {
  const cluster = new SerfCluster({ seed: 1, size: 204, checked: false, traced: false });
  cluster.formAtOnce();
  const live = cluster.nodes.slice(0, 4);
  for (const node of cluster.nodes.slice(4)) node.crash();
  const isWhole = () => live.every(({ memberlist }) => memberlist.aliveCount === 4);
  ok(cluster.runUntil(isWhole, 3_600_000, 10_000));
  for (const groups of [[[0, 1], [2, 3]], [[0], [1, 2, 3]]]) {
    const timesMs = Array.from({ length: sized(15, 101) }, () => {
      cluster.runFor(60_000);
      cluster.partition(groups);
      cluster.runFor(60_000);
      ok(!isWhole() && live[0].life.serf.members().length === 204);
      cluster.world.faults.heal();
      const startMs = cluster.world.clock.nowMs();
      ok(cluster.runUntil(isWhole, 600_000, 50));
      return cluster.world.clock.nowMs() - startMs;
    }).sort((a, b) => a - b);
    const medianMs = timesMs[timesMs.length >> 1];
    ok(medianMs <= 3_000, `${JSON.stringify(groups)}: ${medianMs} ms`);
  }
});
