/** What the tests of large clusters share. */
import { equal, ok } from "../support/assert.ts";
import { memberlistCluster } from "../../lib/sim/sim_cluster.ts";

/** The joins cause n * n messages, and each is sent a dozen times. Without compression, the tests are faster. */
export const PLAIN = { options: { compression: false } };

export function testAllJoin(size: number): void {
  Deno.test(`cluster: ${size} nodes: all join through one node, and agree`, () => {
    const cluster = memberlistCluster({ seed: size, size, checked: false }, () => PLAIN);
    cluster.startAll();
    for (const node of cluster.nodes.slice(1)) cluster.join(node, cluster.node(0));
    const areAllAlive = () => cluster.nodes.every(({ memberlist }) => memberlist.aliveCount === size);
    ok(cluster.runUntil(areAllAlive, 60_000, 100), cluster.describe());
    ok(cluster.converged(), cluster.describe());
    equal(cluster.countEvents("leave"), 0);
    equal(cluster.countEvents("join"), size * size);
  });
}
