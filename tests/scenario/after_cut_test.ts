/** What members report after a cut, and about members that they have not heard of. See catch_up.ts. */
import { equal, ok } from "../support/assert.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { seeds } from "../support/size.ts";

const SEEDS = seeds(3, 20);

/** Restarts nodes, so that they forget what they have heard. They join the first node. */
function restart(cluster: SerfCluster, nodes: readonly SerfCluster["nodes"][number][]): void {
  for (const node of nodes) {
    node.crash();
    node.start();
    cluster.join(node, cluster.node(0));
  }
}

Deno.test("partition: a member that was cut off for 40 s does not make departed members reappear on restarted ones", () => {
  for (const seed of SEEDS) {
    const cluster = new SerfCluster({ seed, size: 10 });
    cluster.formAtOnce();
    cluster.runFor(2_000);
    const [crashed, leaver, cutOff] = cluster.nodes.slice(7);
    cluster.partition([[9], [0, 1, 2, 3, 4, 5, 6, 7, 8]]);
    crashed!.crash();
    const left = cluster.leave(leaver!);
    ok(cluster.runUntil(() => left.done, 20_000));
    leaver!.shutdown();
    cluster.runFor(20_000);
    restart(cluster, cluster.nodes.slice(1, 6));
    cluster.runFor(20_000);
    cluster.clearEvents();
    cluster.world.faults.heal();
    cluster.runFor(15_000);
    const { life } = cutOff!;
    equal(`${life.sight("n7")} ${life.sight("n8")}`, "failed left", `seed ${seed}`);
    for (const { name } of [crashed!, leaver!]) {
      equal(cluster.countEvents("member-join", name), 0, `seed ${seed}`);
    }
  }
});

Deno.test("pause: a member that resumes does not make a crashed member reappear on restarted ones", () => {
  for (const seed of SEEDS.slice(0, 8)) {
    const cluster = new SerfCluster({ seed, size: 8 });
    cluster.formAtOnce();
    const paused = cluster.node(7);
    const crashed = cluster.node(6);
    cluster.runFor(2_000);
    paused.beginSlow({ blockedMs: 60_000, runningMs: 1e6 });
    // This alive message waits in the socket of the paused member.
    crashed.life.setTags({ role: "db" });
    cluster.runFor(1_000);
    crashed.crash();
    cluster.runFor(50_000);
    restart(cluster, cluster.nodes.slice(1, 6));
    cluster.runFor(5_000);
    cluster.clearEvents();
    cluster.runFor(15_000);
    for (const node of cluster.nodes.slice(0, 6)) {
      equal(node.countEvents("member-join", "n6"), 0, `seed ${seed}`);
    }
  }
});

Deno.test("partition: members that missed a leave list the member as left within 15 s after the partition heals", () => {
  for (const seed of SEEDS) {
    const cluster = new SerfCluster({ seed, size: 10 });
    cluster.formAtOnce();
    cluster.runFor(2_000);
    cluster.partition([[7, 8, 9], [0, 1, 2, 3, 4, 5, 6]]);
    const leaver = cluster.node(6);
    const left = cluster.leave(leaver);
    ok(cluster.runUntil(() => left.done, 20_000));
    leaver.shutdown();
    cluster.runFor(60_000);
    // These members no longer know about the leave.
    restart(cluster, cluster.nodes.slice(1, 3));
    cluster.runFor(2_000);
    cluster.world.faults.heal();
    const members = cluster.nodes.slice(7);
    const isKnown = () => members.every(({ life }) => life.sight("n6") === "left");
    ok(cluster.runUntil(isKnown, 15_000), `seed ${seed}: ${cluster.describeMembers()}`);
  }
});

Deno.test("return: a member that left and returns at a crashed member's address is listed as alive within a second", () => {
  for (const seed of SEEDS) {
    const cluster = new SerfCluster({ seed, size: 8 });
    cluster.formAtOnce();
    const returning = cluster.node(6);
    const crashed = cluster.node(7);
    returning.life.serf.setTags(new Map([["role", "a"]]), () => {});
    cluster.runFor(2_000);
    const left = cluster.leave(returning);
    ok(cluster.runUntil(() => left.done, 20_000));
    returning.shutdown();
    // The others forget the incarnation of the member that left.
    restart(cluster, cluster.nodes.slice(1, 6));
    cluster.runFor(10_000);
    crashed.crash();
    returning.address = crashed.address;
    returning.start();
    cluster.join(returning, cluster.node(1));
    ok(cluster.runUntil(() => cluster.allSeeMember(returning, "alive"), 1_000), cluster.describeMembers());
  }
});

Deno.test("join: nine agents that start at the same time and join two of them know each other within 6 s", () => {
  for (const seed of seeds(20, 60)) {
    const cluster = new SerfCluster({ seed, size: 9 });
    cluster.startAll();
    for (const [index, node] of cluster.nodes.entries()) {
      cluster.join(
        node,
        ...[0, 1, 2].filter((other) => other !== index).slice(seed % 2, 2).map((i) => cluster.node(i)),
      );
    }
    ok(
      cluster.runUntil(() => cluster.membersConverged(), 6_000),
      `seed ${seed}: ${cluster.describeMembers()}`,
    );
  }
});

Deno.test("partition: push/pulls return to their normal rate soon after a total network outage", () => {
  const cluster = new SerfCluster({ seed: 1, size: 5 });
  cluster.formAtOnce();
  cluster.runFor(2_000);
  const leaver = cluster.node(4);
  const left = cluster.leave(leaver);
  ok(cluster.runUntil(() => left.done, 20_000));
  leaver.shutdown();
  cluster.partition([[0], [1], [2], [3]]);
  cluster.runFor(30_000);
  cluster.world.faults.heal();
  cluster.runFor(60_000);
  ok(cluster.membersConverged(), cluster.describeMembers());
  const exchanges = () =>
    cluster.running.reduce((sum, { memberlist }) => sum + memberlist.counters.pushPulls, 0);
  const before = exchanges();
  cluster.runFor(60_000);
  // Each of the four members begins two in a minute, and both sides count it.
  ok(exchanges() - before <= 20, `${exchanges() - before}`);
});
