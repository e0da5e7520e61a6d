/** Nodes that restart without a snapshot and without an address to join. The others still list them as alive. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";

/** A cluster in which one node, the last one, was killed and started again after a second. */
function restarted(seed: number, size: number, replayOnReturn = false, disk?: SimDisk) {
  const cluster = new SerfCluster(
    { seed, size },
    () => ({ options: { replayOnReturn }, storage: disk?.open() }),
  );
  cluster.form();
  cluster.runFor(3_000);
  const node = cluster.node(size - 1);
  node.life.serf.userEvent("deploy", Uint8Array.of(1), false);
  cluster.runFor(2_000);
  node.crash();
  cluster.runFor(1_000);
  node.start();
  return { cluster, node };
}

Deno.test("serf: restart without a join: the node finds its cluster within three seconds", () => {
  for (const size of [2, 3, 10]) {
    for (let seed = 1; seed <= 5; seed++) {
      const { cluster } = restarted(seed, size);
      ok(cluster.runUntil(() => cluster.membersConverged(), 3_000), cluster.describeMembers());
      cluster.runFor(10_000);
      equal(cluster.countEvents("member-failed"), 0);
    }
  }
});

Deno.test("serf: restart without a join: the node delivers old user events only with replayOnReturn, and all new ones", () => {
  for (const [replayOnReturn, events] of [[false, ["restart"]], [true, ["deploy", "restart"]]] as const) {
    const { cluster, node } = restarted(1, 3, replayOnReturn);
    cluster.runFor(3_000);
    cluster.node(0).life.serf.userEvent("restart", null, false);
    cluster.runFor(40_000);
    deepEqual(node.life.userEvents.map(({ name }) => name), events);
  }
});

Deno.test("serf: restart without a join: a file that is not a snapshot does not bring old user events back", () => {
  const disk = new SimDisk();
  disk.content = new TextEncoder().encode("{}");
  const { cluster, node } = restarted(1, 3, false, disk);
  cluster.runFor(40_000);
  ok(cluster.membersConverged(), cluster.describeMembers());
  deepEqual(node.life.userEvents, []);
});

Deno.test("serf: restart without a join: the node finds all members, even if it first hears of only one", () => {
  const { cluster, node } = restarted(2, 10);
  cluster.node(0).life.setTags({ role: "web" });
  ok(cluster.runUntil(() => node.life.serf.members().length > 1, 3_000));
  ok(cluster.runUntil(() => cluster.membersConverged(), 3_000), cluster.describeMembers());
});

Deno.test("serf: restart without a join: a node that leaves right after its restart is listed as left", () => {
  const { cluster, node } = restarted(3, 5);
  cluster.runFor(2_000);
  cluster.leave(node);
  ok(cluster.runUntil(() => cluster.allSeeMember(node, "left"), 5_000), cluster.describeMembers());
});

Deno.test("serf: restart without a join: the node does a push/pull even if it learned of all members through gossip", () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { cluster, node } = restarted(seed, 2);
    cluster.node(0).life.setTags({ role: "web" });
    ok(cluster.runUntil(() => node.life.memberlist.counters.pushPulls > 0, 3_000), `seed ${seed}`);
  }
});
