/** Forged pings raise doubts about strangers. They must not starve the repairs that a cluster needs. */
import { equal, ok } from "../support/assert.ts";
import { Timer } from "../../lib/base/timer_heap.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { ping } from "../support/fakes/memberlist.ts";

/** From now on, each of `nodes` gets 100 pings per second from invented members at addresses where nobody answers. */
function flood(cluster: SerfCluster, nodes: SerfCluster["nodes"]): void {
  const { world } = cluster;
  let count = 0;
  const timer: Timer = new Timer(() => {
    const from = world.address(100 + count % 100);
    const sourceNode = `forged${count++}`;
    for (const { name, memberlist } of nodes) memberlist.onPacket(from, ping({ node: name, sourceNode }));
    world.clock.arm(timer, 10);
  });
  world.clock.arm(timer, 0);
}

Deno.test("forged pings: a partition still heals within seconds", () => {
  for (let seed = 1; seed <= 3; seed++) {
    const cluster = new SerfCluster({ seed, size: 4, checked: false });
    cluster.formAtOnce();
    cluster.partition([[0, 1], [2, 3]]);
    cluster.runFor(90_000);
    flood(cluster, cluster.nodes);
    cluster.runFor(10_000);
    cluster.world.faults.heal();
    ok(cluster.runUntil(() => cluster.membersConverged(), 5_000), cluster.describeMembers());
  }
});

Deno.test("forged pings: a member that restarts without a join finds its cluster, and tries to join no forged address", () => {
  for (let seed = 1; seed <= 3; seed++) {
    // Periodic push/pulls would find the member too.
    const cluster = new SerfCluster({ seed, size: 4 }, () => ({ memberlist: { pushPullIntervalMs: 0 } }));
    cluster.formAtOnce();
    const member = cluster.node(3);
    member.crash();
    member.start();
    flood(cluster, [member]);
    ok(cluster.runUntil(() => cluster.membersConverged(), 20_000), cluster.describeMembers());
    equal(member.memberlist.counters.pushPullsFailed, 0);
  }
});
