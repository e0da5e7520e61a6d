import { equal, ok } from "../support/assert.ts";
import { Address } from "../../lib/base/address.ts";
import { memberlistCluster } from "../../lib/sim/sim_cluster.ts";
import { suspect } from "../support/fakes/memberlist.ts";

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

Deno.test("cluster: partition: both sides declare each other failed, and agree again after one node joins (symmetric)", () => {
  const cluster = memberlistCluster({ seed: 1, size: 12 });
  cluster.form();
  cluster.partition([range(0, 4), range(4, 12)]);
  const minority = cluster.nodes.slice(0, 4);
  const majority = cluster.nodes.slice(4);
  const split = () => cluster.converged(minority) && cluster.converged(majority);
  ok(cluster.settles(split), cluster.describe());
  ok(cluster.world.network.counters.packetsCut > 50);
  cluster.world.faults.heal();
  cluster.join(cluster.node(2), cluster.node(9));
  ok(cluster.settles(), cluster.describe());
});

Deno.test("cluster: partition: after a long partition both sides have erased each other, until one node joins again", () => {
  const cluster = memberlistCluster({ seed: 2, size: 10 });
  cluster.form();
  cluster.partition([range(0, 4), range(4, 10)]);
  cluster.runFor(180_000);
  cluster.world.faults.heal();
  cluster.runFor(60_000);
  equal(cluster.sight(cluster.node(0), cluster.node(9)), "unknown");
  cluster.join(cluster.node(0), cluster.node(9));
  ok(cluster.settles(), cluster.describe());
});

Deno.test("cluster: partition: after 10 s without network, a node is alive again within 4 s", () => {
  for (const seed of [1, 3, 5, 7]) {
    const cluster = memberlistCluster({ seed, size: 10 });
    cluster.formAtOnce();
    cluster.partition([[1], [0, ...range(2, 10)]]);
    cluster.runFor(10_000);
    ok(cluster.allSee(cluster.node(1), "dead"), cluster.describe());
    cluster.world.faults.heal();
    ok(cluster.runUntil(() => cluster.allSee(cluster.node(1), "alive"), 4_000), cluster.describe());
  }
});

Deno.test("cluster: partition: a partition of 1.5 seconds causes no failure", () => {
  for (const seed of [11, 12, 13, 14, 15]) {
    const cluster = memberlistCluster({ seed, size: 12 });
    cluster.form();
    cluster.partition([range(0, 6), range(6, 12)]);
    cluster.runFor(1500);
    cluster.world.faults.heal();
    ok(cluster.settles(), cluster.describe());
    equal(cluster.countEvents("leave"), 0);
    ok(cluster.world.network.counters.packetsCut > 5);
  }
});

Deno.test("cluster: partition: if no packet from the minority arrives, it is declared failed, and a join heals this (asymmetric)", () => {
  const cluster = memberlistCluster({ seed: 3, size: 12 });
  cluster.form();
  cluster.partition([range(0, 3), range(3, 12)], "oneWay");
  const isGone = (index: number) =>
    cluster.nodes.slice(3).every((node) => cluster.sight(node, cluster.node(index)) !== "alive");
  ok(cluster.settles(() => range(0, 3).every(isGone)), cluster.describe());
  ok(cluster.world.network.counters.packetsCut > 50);
  cluster.world.faults.heal();
  cluster.join(cluster.node(1), cluster.node(5));
  ok(cluster.settles(), cluster.describe());
});

Deno.test("cluster: partition: after a time in which the minority receives no packet, a join makes all nodes agree (asymmetric)", () => {
  const cluster = memberlistCluster({ seed: 4, size: 12 });
  cluster.form();
  cluster.partition([range(3, 12), range(0, 3)], "oneWay");
  cluster.runFor(60_000);
  ok(cluster.world.network.counters.packetsCut > 50);
  cluster.world.faults.heal();
  cluster.join(cluster.node(1), cluster.node(5));
  ok(cluster.settles(), cluster.describe());
});

Deno.test("cluster: partition: a refutation that misses one member of the same half causes no failure", () => {
  // There are no push/pulls, because they would deliver the refutation.
  const options = { pushPullIntervalMs: 0 };
  const cluster = memberlistCluster({ seed: 5, size: 25 }, () => ({ options }));
  cluster.form();
  cluster.partition([range(0, 12), range(12, 25)]);
  cluster.runFor(500);
  const accused = cluster.node(0);
  const uninformed = cluster.node(1);
  const from = Address.fromHost("127.0.0.1", 7946);
  const { incarnation } = accused.memberlist.local;
  for (const node of [accused, uninformed]) {
    node.memberlist.onPacket(from, suspect(accused.name, incarnation, cluster.node(2).name));
  }
  // The refutation is gossiped while no packet reaches this member.
  const toUninformed = (lossRatio: number) => {
    for (const node of cluster.nodes) {
      cluster.world.faults.setLink(node.host, uninformed.host, { lossRatio });
    }
  };
  toUninformed(1);
  cluster.runFor(2500);
  equal(accused.memberlist.local.incarnation, incarnation + 1);
  equal(cluster.sight(uninformed, accused), "suspect");
  toUninformed(0);
  cluster.runFor(60_000);
  equal(cluster.countEvents("leave", accused.name), 13, "only the other half has declared it failed");
  equal(cluster.sight(uninformed, accused), "alive");
});
