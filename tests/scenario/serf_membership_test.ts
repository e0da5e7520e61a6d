import { deepEqual, equal, notEqual, ok } from "../support/assert.ts";
import { MessageType } from "../../lib/memberlist/messages/message_type.ts";
import { encodeLeave } from "../../lib/serf/intents/intent_messages.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";

const range = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);

Deno.test("serf: join: all nodes have the same members, tags and statuses", () => {
  const cluster = new SerfCluster({ seed: 1, size: 10 }, ({ name }) => ({
    options: { tags: new Map([["node", name], ["role", "test"]]) },
  }));
  cluster.form();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  const seen = cluster.node(3).life.serf.member("n8")!;
  deepEqual([...seen.tags], [["node", "n8"], ["role", "test"]]);
  for (const node of cluster.nodes) equal(node.countEvents("member-join"), 10);
  equal(cluster.countEvents("member-failed"), 0);
});

Deno.test("serf: leave: takes one to three seconds, and all nodes list the member as left, not failed", () => {
  const cluster = new SerfCluster({ seed: 2, size: 8 });
  cluster.form();
  const leaver = cluster.node(5);
  const startMs = cluster.world.clock.nowMs();
  const left = cluster.leave(leaver);
  ok(cluster.runUntil(() => left.done, 10_000));
  equal(left.error, undefined);
  const tookMs = cluster.world.clock.nowMs() - startMs;
  ok(tookMs >= 1000 && tookMs <= 3000, `${tookMs} ms`);
  leaver.shutdown();
  ok(cluster.settles(() => cluster.allSeeMember(leaver, "left")), cluster.describeMembers());
  cluster.runFor(30_000);
  for (const node of cluster.running) equal(node.countEvents("member-leave", "n5"), 1);
  ok(cluster.countEvents("member-failed") <= 1, "one may have missed the intent at first");
});

Deno.test("serf: leave: a member that joins again after 100 s is alive, also on members that never erase an incarnation", () => {
  // This node keeps nodes that left for ever, like HashiCorp's agents. All others have the default.
  const cluster = new SerfCluster({ seed: 12, size: 6 }, ({ name }) => ({
    memberlist: name === "n0" ? { leftMemoryMs: 1e12 } : {},
  }));
  cluster.form();
  const leaver = cluster.node(5);
  for (const role of ["a", "b", "c"]) {
    leaver.life.serf.setTags(new Map([["role", role]]), () => {});
    cluster.runFor(2_000);
  }
  cluster.leave(leaver);
  cluster.runFor(5_000);
  leaver.shutdown();
  cluster.runFor(100_000);
  const before = cluster.nodes.slice(0, 5).map((node) => node.countEvents("member-join", "n5"));
  leaver.start();
  cluster.join(leaver, cluster.node(1));
  ok(cluster.runUntil(() => cluster.allSeeMember(leaver, "alive"), 2_000), cluster.describeMembers());
  cluster.runFor(120_000);
  deepEqual(
    cluster.nodes.slice(0, 5).map((node) => node.countEvents("member-join", "n5")),
    before.map((n) => n + 1),
  );
  equal(cluster.countEvents("member-failed"), 0);
});

Deno.test("serf: leave: a member can join again through a member that never knew it", () => {
  for (let seed = 20; seed < 25; seed++) {
    const cluster = new SerfCluster({ seed, size: 6 });
    const [first, , , , leaver, newcomer] = cluster.nodes;
    for (const node of cluster.nodes.slice(0, 5)) {
      node.start();
      if (node !== first) cluster.join(node, first!);
    }
    cluster.runFor(10_000);
    cluster.leave(leaver!);
    cluster.runFor(5_000);
    leaver!.shutdown();
    cluster.runFor(60_000);
    newcomer!.start();
    cluster.join(newcomer!, first!);
    cluster.runFor(60_000);
    leaver!.start();
    cluster.join(leaver!, newcomer!);
    ok(cluster.runUntil(() => cluster.allSeeMember(leaver!, "alive"), 2_000), cluster.describeMembers());
    cluster.runFor(120_000);
    equal(cluster.countEvents("member-failed"), 0);
  }
});

Deno.test("serf: crash: the member is failed, not left, and alive again after its restart", () => {
  const cluster = new SerfCluster({ seed: 3, size: 8 });
  cluster.form();
  const node = cluster.node(5);
  node.crash();
  ok(cluster.settles(() => cluster.allSeeMember(node, "failed")), cluster.describeMembers());
  for (const other of cluster.running) equal(other.countEvents("member-failed", "n5"), 1);
  node.start();
  cluster.join(node, cluster.node(0));
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: force-leave: a failed member is listed as left on all nodes", () => {
  const cluster = new SerfCluster({ seed: 4, size: 8 });
  cluster.form();
  const node = cluster.node(5);
  node.crash();
  ok(cluster.settles(() => cluster.allSeeMember(node, "failed")));
  let outcome: Error | "done" | undefined;
  cluster.node(2).life.serf.forceLeave("n5", false, (error) => outcome = error ?? "done");
  ok(cluster.settles(() => outcome !== undefined && cluster.allSeeMember(node, "left")));
  equal(outcome, "done");
  for (const other of cluster.running) equal(other.countEvents("member-leave", "n5"), 1);
});

Deno.test("serf: force-leave: a live member refutes it and stays", () => {
  const cluster = new SerfCluster({ seed: 5, size: 8 });
  cluster.form();
  cluster.runFor(3000);
  cluster.node(2).life.serf.forceLeave("n5", false, () => {});
  cluster.runFor(500);
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  cluster.runFor(60_000);
  ok(cluster.membersConverged(), cluster.describeMembers());
  equal(cluster.countEvents("member-leave"), 0);
});

Deno.test("serf: prune: a failed member is erased on all nodes, and can join again as new", () => {
  const cluster = new SerfCluster({ seed: 6, size: 8 });
  cluster.form();
  const node = cluster.node(5);
  node.crash();
  ok(cluster.settles(() => cluster.allSeeMember(node, "failed")));
  // A prune is only gossiped. It is repeated for nodes that missed it, as an operator would do.
  for (let i = 0; i < 3 && !cluster.allSeeMember(node, "unknown"); i++) {
    cluster.node(i).life.serf.forceLeave("n5", true, () => {});
    cluster.runFor(10_000);
  }
  ok(cluster.allSeeMember(node, "unknown"), cluster.describeMembers());
  for (const other of cluster.running) equal(other.countEvents("member-reap", "n5"), 1);
  node.start();
  cluster.join(node, cluster.node(0));
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: prune: a live member that another program prunes is listed again on all nodes", () => {
  const cluster = new SerfCluster({ seed: 16, size: 8 });
  cluster.form();
  cluster.runFor(3000);
  const target = cluster.node(5);
  const { lamportTimes } = target.life.serf;
  const writer = new MsgpackWriter().byte(MessageType.user);
  encodeLeave(writer, { lTime: lamportTimes.member, node: target.name, prune: true });
  cluster.clearEvents();
  cluster.node(2).memberlist.onPacket(cluster.world.address(70), writer.copy());
  equal(cluster.node(2).life.sight(target.name), "unknown");
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  for (const node of cluster.nodes) ok(node.countEvents("member-join", target.name) <= 1);
  equal(cluster.node(2).countEvents("member-join", target.name), 1);
});

Deno.test("serf: reaper: failed and left members are erased after their timeouts", () => {
  const options = { reconnectTimeoutMs: 60_000, tombstoneTimeoutMs: 120_000 };
  const cluster = new SerfCluster({ seed: 7, size: 6 }, () => ({ options }));
  cluster.form();
  const [failed, leaver] = [cluster.node(4), cluster.node(5)];
  cluster.leave(leaver);
  cluster.runFor(5000);
  leaver.shutdown();
  failed.crash();
  ok(cluster.settles(() => cluster.allSeeMember(failed, "failed")), cluster.describeMembers());
  ok(cluster.settles(() => cluster.allSeeMember(failed, "unknown")), cluster.describeMembers());
  ok(cluster.allSeeMember(leaver, "left"), "it is still kept");
  ok(cluster.settles(() => cluster.allSeeMember(leaver, "unknown")), cluster.describeMembers());
  for (const node of cluster.running) equal(node.countEvents("member-reap"), 2);
});

Deno.test("serf: reaper: each node forgets failed members by its own list of tags, and they can return", () => {
  const reconnectTimeoutByTag = [{ tag: "role", value: "pod", timeoutMs: 60_000 }];
  const cluster = new SerfCluster({ seed: 12, size: 7 }, ({ name }) => ({
    options: {
      tags: new Map([["role", ["n5", "n6"].includes(name) ? "pod" : "machine"]]),
      ...(name !== "n0" && { reconnectTimeoutByTag }),
    },
  }));
  cluster.form();
  const [machine, pod, returning] = [cluster.node(4), cluster.node(5), cluster.node(6)];
  for (const node of [machine, pod, returning]) node.crash();
  cluster.runFor(120_000);
  const [without, ...others] = cluster.running;
  for (const { name } of [machine, pod, returning]) equal(without!.life.sight(name), "failed");
  for (const { life } of others) {
    deepEqual([machine, pod, returning].map(({ name }) => life.sight(name)), [
      "failed",
      "unknown",
      "unknown",
    ]);
  }
  returning.start();
  cluster.join(returning, without!);
  ok(cluster.settles(() => cluster.allSeeMember(returning, "alive")), cluster.describeMembers());
  cluster.runFor(120_000);
  ok(cluster.allSeeMember(returning, "alive"));
  for (const { life } of others) {
    equal(life.sight(pod.name), "unknown", "the node without the list does not bring it back");
  }
});

Deno.test("serf: reconnect: after a partition that is longer than memberlist keeps dead nodes, the sides join by themselves", () => {
  const cluster = new SerfCluster({ seed: 8, size: 9 });
  cluster.form();
  cluster.partition([range(0, 4), range(4, 9)]);
  cluster.runFor(600_000);
  equal(cluster.sight(cluster.node(0), cluster.node(8)), "unknown", "memberlist has erased it");
  equal(cluster.node(0).life.sight("n8"), "failed", "Serf has not");
  cluster.world.faults.heal();
  ok(cluster.runUntil(() => cluster.membersConverged(), 180_000), cluster.describeMembers());
  ok(cluster.world.network.counters.exchangesTimedOut > 5, "reconnects were tried in vain");
});

Deno.test("serf: reconnect: members contact restarted nodes that did not join", () => {
  const cluster = new SerfCluster({ seed: 9, size: 6 });
  cluster.form();
  const node = cluster.node(3);
  node.crash();
  ok(cluster.settles(() => cluster.allSeeMember(node, "failed")));
  cluster.runFor(120_000);
  equal(cluster.sight(cluster.node(0), node), "unknown", "gossip does not go to dead nodes");
  node.start();
  ok(cluster.runUntil(() => cluster.membersConverged(), 600_000), cluster.describeMembers());
});

Deno.test("serf: leave during a partition: nodes that missed it list the member as failed, and later as left", () => {
  const cluster = new SerfCluster({ seed: 10, size: 8 });
  cluster.form();
  cluster.partition([range(0, 4), range(4, 8)]);
  const leaver = cluster.node(1);
  const left = cluster.leave(leaver);
  ok(cluster.runUntil(() => left.done, 15_000));
  leaver.shutdown();
  const far = cluster.nodes.slice(4);
  ok(
    cluster.runUntil(() => far.every(({ life }) => life.sight("n1") === "failed"), 120_000),
    cluster.describeMembers(),
  );
  const near = [0, 2, 3].map((index) => cluster.node(index));
  ok(cluster.settles(() => near.every(({ life }) => life.sight("n1") === "left")), cluster.describeMembers());
  cluster.world.faults.heal();
  ok(cluster.runUntil(() => cluster.allSeeMember(leaver, "left"), 300_000), cluster.describeMembers());
});

Deno.test("serf: rejoin: a member that left is alive again, with its name and new tags", () => {
  const cluster = new SerfCluster({ seed: 11, size: 6 }, ({ lives }) => ({
    options: { tags: new Map([["life", String(lives)]]) },
  }));
  cluster.form();
  const node = cluster.node(4);
  const left = cluster.leave(node);
  ok(cluster.settles(() => left.done && cluster.allSeeMember(node, "left")));
  node.shutdown();
  node.start();
  cluster.join(node, cluster.node(0));
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  equal(cluster.node(1).life.serf.member("n4")!.tags.get("life"), "2");
  cluster.runFor(60_000);
  ok(cluster.membersConverged(), "old intents have no effect");
});

Deno.test("serf: tags: changes on many nodes reach all nodes, even with packet loss", () => {
  const cluster = new SerfCluster({ seed: 12, size: 12 });
  cluster.form();
  cluster.world.faults.setEverywhere({ lossRatio: 0.2, duplicateRatio: 0.1, reorderRatio: 0.1 });
  for (let round = 1; round <= 5; round++) {
    for (const node of cluster.nodes) node.life.setTags({ round: String(round), node: node.name });
    cluster.runFor(500);
  }
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  equal(cluster.node(0).life.serf.member("n7")!.tags.get("round"), "5");
  ok(cluster.world.network.counters.packetsLost > 30);
});

Deno.test("serf: coordinates: the distances of coordinates differ from the real round-trip times by less than 25 %", () => {
  const cluster = new SerfCluster({ seed: 13, size: 8 });
  cluster.form();
  // Two sites: 2 ms within a site, 40 ms between them.
  const site = (index: number) => index < 4 ? 0 : 1;
  cluster.nodes.forEach((from, a) => {
    cluster.nodes.forEach((to, b) => {
      const latencyMs = site(a) === site(b) ? 1 : 20;
      if (a !== b) cluster.world.faults.setLink(from.host, to.host, { latencyMs, jitterMs: 0.5 });
    });
  });
  cluster.runFor(600_000);
  const estimateMs = (from: number, to: number) => {
    const { serf } = cluster.node(from).life;
    const [own, other] = [serf.coordinateOf(`n${from}`)!, serf.coordinateOf(`n${to}`)!];
    const distance = Math.hypot(...own.vec.map((component, i) => component - other.vec[i]!));
    return (distance + own.height + other.height + own.adjustment + other.adjustment) * 1000;
  };
  for (const [from, to, rtt] of [[0, 1, 2.5], [5, 7, 2.5], [0, 7, 40.5], [6, 2, 40.5]] as const) {
    const found = estimateMs(from, to);
    ok(Math.abs(found - rtt) < 0.25 * rtt, `n${from} to n${to}: ${found} ms instead of ${rtt}`);
  }
});

Deno.test("serf: full outage: after all members crashed, they restart and form one cluster", () => {
  const cluster = new SerfCluster({ seed: 14, size: 8 });
  cluster.form();
  for (const node of cluster.nodes) node.crash();
  cluster.runFor(60_000);
  cluster.form();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: determinism: the same seed gives the same trace, another seed a different trace", () => {
  const run = (seed: number) => {
    const cluster = new SerfCluster({ seed, size: 8 });
    cluster.world.faults.setEverywhere({
      lossRatio: 0.1,
      duplicateRatio: 0.1,
      reorderRatio: 0.1,
      breakRatio: 0.1,
    });
    cluster.startAll();
    for (const node of cluster.nodes.slice(1)) cluster.join(node, cluster.node(0));
    cluster.runFor(10_000);
    cluster.node(6).crash();
    cluster.node(2).life.setTags({ a: "b" });
    cluster.runFor(30_000);
    cluster.node(1).life.serf.forceLeave("n6", false, () => {});
    cluster.leave(cluster.node(3));
    cluster.runFor(30_000);
    return cluster.digest();
  };
  equal(run(77), run(77));
  notEqual(run(77), run(78));
});
