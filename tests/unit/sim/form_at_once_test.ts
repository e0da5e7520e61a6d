import { deepEqual, equal, ok } from "../../support/assert.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import { memberlistCluster } from "../../../lib/sim/sim_cluster.ts";

/**
 * Creates two equal clusters, and runs both for ten seconds. The first cluster is formed with formAtOnce(). The nodes
 * of the second cluster join.
 */
function twoClusters(size: number) {
  const options = { seed: 7, size };
  const choose = ({ name }: { name: string }) => ({ options: { tags: new Map([["role", name]]) } });
  const atOnce = new SerfCluster(options, choose);
  atOnce.formAtOnce();
  const joined = new SerfCluster(options, choose);
  joined.form();
  for (const cluster of [atOnce, joined]) cluster.runFor(10_000);
  return { atOnce, joined };
}

/** Returns every node's entries of all nodes. */
function knowledge(cluster: SerfCluster): string[] {
  return cluster.nodes.flatMap(({ name, memberlist, life }) => {
    const { aliveCount, nodeCount } = memberlist;
    const seen = cluster.nodes.map((subject) => {
      const node = memberlist.node(subject.name)!;
      const member = life.serf.member(subject.name)!;
      return [
        node.name,
        node.status,
        node.incarnation,
        node.address,
        node.meta,
        Object.values(node.versions),
        member.status,
        member.tags.get("role"),
        Object.values(member.versions),
      ].join(" ");
    });
    return [`${name} ${aliveCount} of ${nodeCount}`, ...seen];
  });
}

Deno.test("SimCluster.formAtOnce() produces the same state as real joins", () => {
  const { atOnce, joined } = twoClusters(12);
  ok(atOnce.membersConverged(), atOnce.describe());
  deepEqual(knowledge(atOnce), knowledge(joined));
});

Deno.test("SimCluster.formAtOnce(): the cluster then behaves like one formed by real joins", () => {
  const { atOnce, joined } = twoClusters(12);
  for (const cluster of [atOnce, joined]) {
    cluster.clearEvents();
    cluster.node(3).crash();
    cluster.leave(cluster.node(4));
    cluster.node(0).life.serf.userEvent("deploy", new Uint8Array(3), false);
    cluster.runFor(60_000);
    cluster.node(4).shutdown();
    cluster.node(3).start();
    cluster.join(cluster.node(3), cluster.node(0));
    ok(cluster.settles(() => cluster.membersConverged()), cluster.describe());
    cluster.runFor(60_000);
  }
  const { running } = joined;
  for (const type of ["member-failed", "member-leave", "member-join", "user"]) {
    const counts = [atOnce, joined].map((cluster) => cluster.countEvents(type));
    equal(counts[0], counts[1], type);
    ok(counts[0]! >= running.length - 1, `${type} happened`);
  }
  for (const node of atOnce.running) equal(node.life.userEvents.length, 1, node.name);
  deepEqual(
    atOnce.running.map(({ memberlist }) => [memberlist.aliveCount, memberlist.nodeCount]),
    joined.running.map(({ memberlist }) => [memberlist.aliveCount, memberlist.nodeCount]),
  );
});

Deno.test("SimCluster.formAtOnce() gives the same run for the same seed", () => {
  const digests = [1, 1, 2].map((seed) => {
    const cluster = memberlistCluster({ seed, size: 20, checked: false });
    cluster.formAtOnce();
    cluster.runFor(20_000);
    return cluster.digest();
  });
  equal(digests[0], digests[1]);
  ok(digests[0] !== digests[2]);
});

Deno.test("SimCluster.formAtOnce(): in a large cluster, few members exchange their states in the first 30 s", () => {
  const cluster = memberlistCluster({ seed: 1, size: 100, checked: false });
  cluster.formAtOnce();
  const count = () => cluster.nodes.reduce((sum, { memberlist }) => sum + memberlist.counters.pushPulls, 0);
  const before = count();
  cluster.runFor(30_000);
  // 100 members exchange their states every 90 s. Both sides count each exchange.
  const begun = (count() - before) / 2;
  ok(begun > 15 && begun < 50, `${begun} push/pulls`);
});
