import { deepEqual, equal, ok } from "../support/assert.ts";
import { LogLevel } from "../../lib/base/ports.ts";
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { SerfCluster } from "../../lib/sim/serf_cluster.ts";
import { SimDisk } from "../../lib/sim/sim_storage.ts";
import { seeds } from "../support/size.ts";

/** A cluster in which each node has a snapshot on its own disk. */
function snapshotCluster(seed: number, size: number, rejoinAfterLeave = false) {
  const disks = Array.from({ length: size }, () => new SimDisk());
  const cluster = new SerfCluster({ seed, size, logLevel: LogLevel.info }, ({ name }) => ({
    storage: disks[Number(name.slice(1))]!.open(),
    options: { rejoinAfterLeave },
  }));
  const logged = (index: number, text: string) =>
    cluster.node(index).logger.lines.filter((line) => line.includes(text)).length;
  return { cluster, disks, logged };
}

Deno.test("serf: snapshot: a node that crashes and restarts rejoins its cluster by itself", () => {
  const { cluster, logged } = snapshotCluster(1, 6);
  cluster.form();
  cluster.runFor(2000);
  const node = cluster.node(4);
  node.crash();
  cluster.runFor(1000);
  node.start();
  ok(cluster.runUntil(() => cluster.membersConverged(), 3000), cluster.describeMembers());
  equal(logged(4, "Re-joined to previously known node"), 1);
});

Deno.test("serf: snapshot: a restarted node forgets a member that left while the node was down", () => {
  const { cluster, disks } = snapshotCluster(1, 4);
  cluster.form();
  cluster.runFor(2000);
  const [node, leaver] = [cluster.node(1), cluster.node(2)];
  const lastLine = () => new TextDecoder().decode(disks[1]!.content).match(/^(?:not-)?alive: n2\b/gm)?.at(-1);
  equal(lastLine(), "alive: n2");
  node.crash();
  cluster.leave(leaver);
  cluster.runFor(10_000);
  leaver.shutdown();
  // By now, the leave is no longer gossiped.
  cluster.runFor(120_000);
  node.start();
  cluster.runFor(5000);
  ok(lastLine() !== "alive: n2");
});

Deno.test("serf: snapshot: after a full outage the nodes rejoin by themselves, whatever order they start in", () => {
  const { cluster } = snapshotCluster(2, 8);
  cluster.form();
  cluster.runFor(5000);
  for (const node of cluster.nodes) node.crash();
  cluster.runFor(60_000);
  for (const index of [5, 2, 7, 0, 1, 6, 3, 4]) {
    cluster.node(index).start();
    cluster.runFor(700);
  }
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: snapshot: after a power failure of all nodes, they rejoin by themselves", () => {
  const { cluster, disks } = snapshotCluster(3, 8);
  cluster.form();
  cluster.runFor(5000);
  // Nodes that were shut down once have synced their snapshot.
  for (const node of cluster.nodes) node.shutdown();
  for (const node of cluster.nodes) node.start();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  const random = new SeededRandom(3);
  for (const node of cluster.nodes) node.crash();
  for (const disk of disks) disk.cutPower(random);
  cluster.runFor(60_000);
  cluster.startAll();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: snapshot: a node that left rejoins only if rejoinAfterLeave is set", () => {
  for (const rejoins of [false, true]) {
    const { cluster, logged } = snapshotCluster(4, 5, rejoins);
    cluster.form();
    cluster.runFor(2000);
    const node = cluster.node(2);
    const left = cluster.leave(node);
    ok(cluster.settles(() => left.done && cluster.allSeeMember(node, "left")), cluster.describeMembers());
    node.shutdown();
    node.start();
    cluster.runFor(10_000);
    equal(cluster.membersConverged(), rejoins, cluster.describeMembers());
    equal(logged(2, "Ignoring previous leave in snapshot"), rejoins ? 1 : 0);
    equal(logged(2, "Attempting re-join"), rejoins ? 1 : 0);
  }
});

Deno.test("serf: snapshot: a restart after a leave logs why the node is alone, and the option to rejoin", () => {
  const { cluster, logged } = snapshotCluster(14, 3);
  const reason = "The snapshot records that this node left the cluster";
  cluster.form();
  cluster.runFor(2000);
  const node = cluster.node(1);
  const left = cluster.leave(node);
  ok(cluster.settles(() => left.done), cluster.describeMembers());
  node.shutdown();
  equal(logged(1, reason), 0);
  node.start();
  cluster.runFor(2000);
  equal(logged(1, reason), 1);
  ok(
    node.logger.lines.some((line) => line.includes(reason) && line.includes("-rejoin (rejoin_after_leave)")),
  );
  // The snapshot now only has the name of the node itself.
  node.crash();
  node.start();
  equal(logged(1, reason), 2);
  equal(logged(0, reason), 0);
});

Deno.test("serf: snapshot: a node that is alone after a crash does not blame a leave before its last join", () => {
  const { cluster, logged } = snapshotCluster(15, 2);
  cluster.form();
  const [other, node] = [cluster.node(0), cluster.node(1)];
  const left = cluster.leave(node);
  ok(cluster.settles(() => left.done), cluster.describeMembers());
  node.shutdown();
  node.start();
  cluster.join(node, other);
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  other.crash();
  ok(cluster.settles(() => cluster.allSeeMember(other, "failed")), cluster.describeMembers());
  const reason = "The snapshot records that this node left the cluster";
  equal(logged(1, reason), 1);
  node.crash();
  node.start();
  equal(logged(1, reason), 1);
});

Deno.test("serf: snapshot: events from before a crash are not delivered again", () => {
  const { cluster, disks } = snapshotCluster(5, 5);
  cluster.form();
  const sender = cluster.node(0).life.serf;
  for (let i = 0; i < 5; i++) sender.userEvent(`old ${i}`, new Uint8Array(0), false);
  ok(cluster.settles(() => cluster.nodes.every(({ life }) => life.userEvents.length === 5)));
  const node = cluster.node(3);
  cluster.runFor(1000);
  node.crash();
  sender.userEvent("missed", new Uint8Array(0), false);
  cluster.runFor(1000);
  node.start();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  cluster.runFor(60_000);
  deepEqual(node.life.userEvents.map(({ name }) => name), ["missed"]);
  ok(new TextDecoder().decode(disks[3]!.content).includes("event-clock: "));
});

Deno.test("serf: snapshot: full and failing disks cause no failure, and the snapshot is written when they work again", () => {
  const { cluster, disks } = snapshotCluster(6, 6);
  for (const disk of disks) disk.failsToWrite = true;
  cluster.form();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
  for (const disk of disks) disk.failsToWrite = false;
  cluster.runFor(31_000);
  for (const node of cluster.nodes) node.crash();
  cluster.runFor(1000);
  cluster.startAll();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: snapshot: nodes rejoin over IPv6", () => {
  const disks = Array.from({ length: 4 }, () => new SimDisk());
  const cluster = new SerfCluster({ seed: 7, size: 4, family: "ipv6" }, ({ name }) => ({
    storage: disks[Number(name.slice(1))]!.open(),
  }));
  cluster.form();
  cluster.runFor(2000);
  for (const node of cluster.nodes) node.crash();
  cluster.runFor(1000);
  cluster.startAll();
  ok(cluster.settles(() => cluster.membersConverged()), cluster.describeMembers());
});

Deno.test("serf: snapshot: a node that cannot reach any member logs that, and runs alone", () => {
  const { cluster, logged } = snapshotCluster(8, 3);
  cluster.form();
  cluster.runFor(2000);
  for (const node of cluster.nodes) node.crash();
  cluster.runFor(1000);
  cluster.node(1).start();
  ok(cluster.runUntil(() => logged(1, "Failed to re-join any previously known node") === 1, 60_000));
  equal(logged(1, "Attempting re-join"), 2);
});

Deno.test("serf: snapshot: nodes that all restart at the same time form one cluster", () => {
  for (const seed of seeds(5, 20)) {
    const { cluster } = snapshotCluster(seed, 8);
    cluster.form();
    cluster.runFor(5000);
    for (const node of cluster.nodes) node.shutdown();
    for (const node of cluster.nodes) node.start();
    ok(cluster.settles(() => cluster.membersConverged()), `seed ${seed}: ${cluster.describeMembers()}`);
  }
});
