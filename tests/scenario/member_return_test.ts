/** A member that returns after a leave is alive for all others, and its next crash is a failure. protocol.md D.3, D.8. */
import { equal, ok } from "../support/assert.ts";
import { PROFILES } from "../../lib/memberlist/options.ts";
import { ANY_HOST, CutKind } from "../../lib/sim/faults.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { seeds } from "../support/size.ts";

Deno.test("return: a crash 60 s after a wrong advertised address was fixed is reported as a failure, not a leave", () => {
  for (const seed of seeds(4, 30)) {
    const cluster: SerfCluster = new SerfCluster({ seed, size: 9 }, ({ name, lives }) => ({
      memberlist: PROFILES.local,
      advertise: name === "n8" && lives === 1 ? cluster.world.address(99) : undefined,
    }));
    const member = cluster.node(8);
    const others = cluster.nodes.slice(0, 8);
    for (const node of others) {
      node.start();
      if (node !== others[0]) cluster.join(node, others[0]!);
    }
    cluster.runFor(3_000);
    member.start();
    cluster.join(member, others[seed % 8]!);
    ok(cluster.runUntil(() => cluster.allSeeMember(member, "failed"), 60_000), cluster.describeMembers());
    const left = cluster.leave(member);
    ok(cluster.runUntil(() => left.done, 20_000));
    member.shutdown();
    cluster.runFor(1_000 + 100 * seed);
    member.start();
    cluster.join(member, others[3 * seed % 8]!);
    ok(cluster.runUntil(() => cluster.allSeeMember(member, "alive"), 1_000), cluster.describeMembers());
    ok(!cluster.runUntil(() => !cluster.allSeeMember(member, "alive"), 60_000), cluster.describeMembers());
    cluster.clearEvents();
    member.crash();
    ok(cluster.runUntil(() => cluster.allSeeMember(member, "failed"), 20_000), cluster.describeMembers());
    cluster.runFor(60_000);
    equal(cluster.countEvents("member-leave"), 0, `seed ${seed}`);
  }
});

Deno.test("force-leave: a member that misses the refutation of a running member lists it as alive within 5 s", () => {
  const cluster = new SerfCluster({ seed: 2, size: 5 });
  cluster.formAtOnce();
  cluster.runFor(2_000);
  const { faults } = cluster.world;
  const [operator, member] = [cluster.node(0), cluster.node(4)];
  operator.life.serf.forceLeave(member.name, false, () => {});
  faults.cut(ANY_HOST, operator.host, CutKind.datagrams);
  cluster.runFor(1_500);
  equal(operator.life.sight(member.name), "leaving");
  faults.repair(ANY_HOST, operator.host);
  cluster.runFor(3_500);
  ok(cluster.allSeeMember(member, "alive"), cluster.describeMembers());
  member.crash();
  ok(cluster.runUntil(() => cluster.allSeeMember(member, "failed"), 30_000), cluster.describeMembers());
  equal(cluster.countEvents("member-leave"), 0);
});

for (const loss of [0, 0.05]) {
  Deno.test(`leave: half of ten members leave at once, with ${100 * loss} % packet loss: the others report leaves, and no failure`, () => {
    for (const seed of seeds(6, 30)) {
      const cluster = new SerfCluster({ seed, size: 10 });
      cluster.formAtOnce();
      cluster.runFor(2_000);
      cluster.world.faults.setEverywhere({ lossRatio: loss });
      const leavers = cluster.nodes.slice(5);
      const leaves = leavers.map((node) => cluster.leave(node));
      ok(cluster.runUntil(() => leaves.every(({ done }) => done), 20_000));
      for (const node of leavers) node.shutdown();
      cluster.runFor(20_000);
      equal(cluster.countEvents("member-failed"), 0, `seed ${seed}`);
      for (const node of cluster.running) equal(node.countEvents("member-leave"), 5, `seed ${seed}`);
    }
  });
}
