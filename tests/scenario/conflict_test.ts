import { deepEqual, equal, ok } from "../support/assert.ts";
import { LogLevel } from "../../lib/base/ports.ts";
import { versionBytes } from "../../lib/memberlist/messages/messages.ts";
import { encodeAlive } from "../../lib/memberlist/messages/state_messages.ts";
import { MemberStatus } from "../../lib/serf/members/member.ts";
import { MemberlistLife } from "../../lib/sim/memberlist_life.ts";
import { memberlistCluster } from "../../lib/sim/sim_cluster.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { SimNode } from "../../lib/sim/sim_node.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";

Deno.test("cluster: name conflict: a second node with the same name is refused, and both sides report it", () => {
  const cluster = memberlistCluster({ seed: 1, size: 5 });
  cluster.form();
  const twin = new SimNode<MemberlistLife>(
    cluster.world,
    "n2",
    cluster.world.address(70),
    (node, ports) => new MemberlistLife(node, ports, {}),
    LogLevel.warn,
  );
  twin.start();
  cluster.join(twin, cluster.node(0));
  cluster.runFor(10_000);
  ok(cluster.node(0).countEvents("conflict", "n2") > 0, "the contacted node reports it");
  ok(twin.countEvents("conflict", "n2") > 0, "the new node reports it");
  for (const node of cluster.nodes) {
    equal(node.memberlist.node("n2")!.address.toString(), "10.0.0.3:7946", "the first one keeps its name");
  }
  twin.shutdown();
  cluster.runFor(60_000);
  ok(cluster.converged(), cluster.describe());
  equal(cluster.countEvents("leave"), 0);
});

Deno.test("serf: name conflict: of two agents with the same name, the members keep the first known one", () => {
  for (const size of [2, 3, 5]) {
    const cluster = new SerfCluster({ seed: size, size });
    cluster.form();
    const twin = cluster.twinOf(cluster.node(1), cluster.world.address(70));
    twin.start();
    cluster.join(twin, cluster.node(0));
    cluster.runFor(60_000);
    ok(twin.life.quit, `${size} members: the second agent ends`);
    ok(cluster.nodes.every(({ life }) => !life.quit), `${size} members: all others run`);
  }
});

Deno.test("serf: name conflict: if the second agent leaves, the first one stays alive", () => {
  for (const [seed, afterMs] of [[2, 500], [3, 2_000], [5, 100]]) {
    const cluster = new SerfCluster({ seed, size: 10, checked: false });
    cluster.formAtOnce();
    cluster.runFor(5_000);
    const first = cluster.node(1);
    const twin = cluster.twinOf(first, cluster.world.address(70));
    twin.start();
    cluster.join(twin, cluster.node(0));
    cluster.runFor(afterMs);
    cluster.leave(twin);
    ok(!cluster.runUntil(() => !cluster.allSeeMember(first, "alive"), 20_000), cluster.describeMembers());
  }
});

Deno.test("serf: name conflict: the first agent can leave while the second one runs, and after it has exited", () => {
  for (const afterMs of [2_000, 60_000]) {
    const cluster = new SerfCluster({ seed: 1, size: 10, checked: false });
    cluster.formAtOnce();
    cluster.runFor(5_000);
    const first = cluster.node(1);
    const twin = cluster.twinOf(first, cluster.world.address(70));
    twin.start();
    cluster.join(twin, first);
    cluster.runFor(afterMs);
    cluster.leave(first);
    const hasLeft = () => cluster.node(0).life.serf.member("n1")!.status === MemberStatus.left;
    ok(cluster.runUntil(hasLeft, 5_000), cluster.describeMembers());
  }
});

Deno.test("serf: name conflict: two agents without other members both stay", () => {
  const cluster = new SerfCluster({ seed: 1, size: 1 });
  cluster.form();
  const node = cluster.node(0);
  const twin = cluster.twinOf(node, cluster.world.address(70));
  twin.start();
  cluster.join(twin, node);
  cluster.runFor(60_000);
  ok(!twin.life.quit && !node.life.quit);
});

Deno.test("serf: name conflict: a forged alive message does not shut down an agent that is alone or whose only peer is down", () => {
  for (const size of [1, 2]) {
    const cluster = new SerfCluster({ seed: size, size });
    cluster.form();
    const target = cluster.node(0);
    if (size === 2) cluster.node(1).crash();
    const writer = new MsgpackWriter();
    const addr = Uint8Array.of(127, 0, 0, 9);
    const { versions } = target.memberlist.local;
    encodeAlive(writer, {
      incarnation: 9,
      node: target.name,
      addr,
      port: 7946,
      meta: new Uint8Array(0),
      vsn: versionBytes(versions),
    });
    target.memberlist.onPacket(cluster.world.address(70), writer.copy());
    cluster.runFor(60_000);
    ok(!target.life.quit, `${size} members`);
  }
});

Deno.test("cluster: versions: nodes with different Serf protocols form one cluster, and know each other's versions", () => {
  const cluster = memberlistCluster({ seed: 3, size: 4 }, ({ name }) => ({
    options: { delegateProtocol: 2 + Number(name.slice(1)) },
  }));
  cluster.form();
  deepEqual(
    [0, 1, 2, 3].map((index) => cluster.node(3).memberlist.node(`n${index}`)!.versions.dCur),
    [2, 3, 4, 5],
  );
  cluster.node(0).crash();
  ok(cluster.settles(() => cluster.allSee(cluster.node(0), "dead", "unknown")), cluster.describe());
});

Deno.test("cluster: metadata: after many updates on many nodes, all nodes have the last update of each node", () => {
  const cluster = memberlistCluster({ seed: 4, size: 16 });
  cluster.form();
  cluster.world.faults.setEverywhere({ lossRatio: 0.2, duplicateRatio: 0.1, reorderRatio: 0.2 });
  for (let round = 1; round <= 10; round++) {
    for (const node of cluster.nodes) {
      node.life.updateMeta(Uint8Array.of(round));
    }
    cluster.runFor(300);
  }
  ok(cluster.settles(), cluster.describe());
  for (const node of cluster.nodes) equal(node.memberlist.node("n7")!.meta[0], 10);
  equal(cluster.countEvents("leave"), 0);
  ok(cluster.world.network.counters.packetsLost > 100);
});

Deno.test("cluster: metadata: an update is complete when it has reached its transmit limit", () => {
  const cluster = memberlistCluster({ seed: 5, size: 6 });
  cluster.form();
  let outcome: Error | "done" | undefined;
  cluster.node(1).life.updateMeta(Uint8Array.of(1), (error) => outcome = error ?? "done");
  equal(outcome, undefined);
  ok(cluster.runUntil(() => outcome !== undefined, 5000));
  equal(outcome, "done");
  ok(cluster.settles(), cluster.describe());
  equal(cluster.node(4).countEvents("update", "n1"), 1);
});
