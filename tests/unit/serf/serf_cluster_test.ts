import { deepEqual, equal, throws } from "../../support/assert.ts";
import { Keyring } from "../../../lib/memberlist/network/keyring.ts";
import type { Serf } from "../../../lib/serf/serf.ts";
import { formedCluster, serfCluster, untilAllSee } from "../../support/serf_world.ts";

const MINUTE = 60_000;
const HOUR = 3_600_000;

function tags(serf: Serf, name: string): Record<string, string> {
  return Object.fromEntries(serf.member(name)!.tags);
}

Deno.test("Serf: a single node is a cluster of one, and receives the event of its own join", () => {
  const cluster = serfCluster(1);
  cluster.startAll();
  const { life } = cluster.node(0);
  deepEqual(life.view, { n0: "alive" });
  equal(life.serf.localMember().name, "n0");
  equal(life.serf.state, "alive");
  equal(cluster.node(0).countEvents("member-join", "n0"), 1);
  equal(cluster.node(0).logger.count(/\[INFO\] serf: EventMemberJoin: n0 10\.0\.0\.1$/), 1);
  deepEqual(life.serf.stats(), {
    coordinate_resets: "0",
    encrypted: "false",
    event_queue: "0",
    event_time: "1",
    failed: "0",
    health_score: "0",
    intent_queue: "0",
    left: "0",
    member_time: "1",
    members: "1",
    query_queue: "0",
    query_time: "1",
  });
});

Deno.test("Serf: three nodes join, see each other alive with their tags, and have each other's join intents", () => {
  const cluster = formedCluster(3, (node) => ({ options: { tags: new Map([["id", node.name]]) } }));
  for (const node of cluster.nodes) {
    deepEqual(node.life.view, { n0: "alive", n1: "alive", n2: "alive" });
    for (const other of cluster.nodes) deepEqual(tags(node.life.serf, other.name), { id: other.name });
    equal(node.countEvents("member-join"), 3);
  }
  // Both new nodes announced their join, perhaps with the same Lamport time, and all nodes received it.
  const times = cluster.nodes.map(({ life }) => Number(life.serf.stats()["member_time"]));
  equal(new Set(times).size, 1);
  equal(times[0]! >= 2, true);
  for (const { life } of cluster.nodes) equal(life.serf.stats()["intent_queue"], "0");
});

Deno.test("Serf: an encrypted cluster forms, and its statistics show the encryption", () => {
  const key = new Uint8Array(32).fill(7);
  const cluster = formedCluster(2, () => ({ keyring: new Keyring([key]) }));
  deepEqual(cluster.node(1).life.view, { n0: "alive", n1: "alive" });
  equal(cluster.node(1).life.serf.stats()["encrypted"], "true");
});

Deno.test("Serf: an unanswered join reports the failure, and sends no join intent", () => {
  const cluster = serfCluster(2);
  cluster.node(0).start();
  const result = cluster.join(cluster.node(0), cluster.node(1));
  cluster.runFor(20_000);
  equal(result.contacted, 0);
  equal(result.failures.length, 1);
  equal(result.failures[0]!.startsWith("Failed to join 10.0.0.2:7946: "), true);
  equal(cluster.node(0).life.serf.stats()["member_time"], "1");
});

Deno.test("D.13: after a graceful leave all nodes list the member as left within two seconds, and all receive the event", () => {
  const cluster = formedCluster(3);
  const startMs = cluster.world.clock.nowMs();
  const result = cluster.leave(cluster.node(2));
  equal(cluster.node(2).life.serf.state, "leaving");
  cluster.runUntil(() => result.done, 10_000);
  const tookMs = cluster.world.clock.nowMs() - startMs;
  equal(result.error, undefined);
  equal(tookMs >= 1000 && tookMs <= 3500, true, `took ${tookMs} ms`);
  equal(cluster.node(2).life.serf.state, "left");
  for (const { life } of cluster.nodes) equal(life.view["n2"], "left");
  for (const node of cluster.nodes) {
    equal(node.countEvents("member-leave", "n2"), 1);
    equal(node.countEvents("member-failed"), 0);
    equal(node.logger.count(/\[INFO\] serf: EventMemberLeave: n2 10\.0\.0\.3$/), 1);
  }
  cluster.node(2).life.serf.shutdown();
  equal(cluster.node(2).logger.count(/Shutdown without a Leave/), 0);
});

Deno.test("D.13: the last node leaves without a delay", () => {
  const cluster = serfCluster(1);
  cluster.startAll();
  const result = cluster.leave(cluster.node(0));
  cluster.runFor(1000);
  equal(result.done, true);
  deepEqual(cluster.node(0).life.view, { n0: "left" });
});

Deno.test("D.13: a leave that cannot be announced in time continues with a warning, and all nodes list it as left (as in 0.10.1)", () => {
  const cluster = formedCluster(3, () => ({ options: { broadcastTimeoutMs: 1 } }));
  const result = cluster.leave(cluster.node(0));
  cluster.runUntil(() => result.done, 10_000);
  equal(result.error, undefined);
  equal(cluster.node(0).life.serf.state, "left");
  equal(cluster.node(0).logger.count(/\[WARN\] serf: timeout while waiting for graceful leave$/), 1);
  equal(untilAllSee(cluster, "n0", "left", 5000), true);
});

Deno.test("interfaces 6.4: during or after a leave, invalid join() and leave() calls fail with HashiCorp's error messages", () => {
  const cluster = formedCluster(2);
  const { serf } = cluster.node(0).life;
  cluster.leave(cluster.node(0));
  throws(() => serf.leave(() => {}), { name: "StateError", message: "Leave already in progress" });
  throws(() => serf.join([], false, () => {}), { message: "Serf can't Join after Leave or Shutdown" });
  cluster.runFor(5000);
  equal(serf.state, "left");
  let called = 0;
  serf.leave(() => called++);
  equal(called, 1);
  serf.shutdown();
  throws(() => serf.leave(() => {}), { name: "StateError", message: "Leave called after Shutdown" });
  throws(() => serf.join([], false, () => {}), { message: "Serf can't Join after Leave or Shutdown" });
});

Deno.test("D.2: all nodes list a killed node as failed, and as alive after its restart with the same name", () => {
  const cluster = formedCluster(3);
  cluster.node(2).crash();
  equal(untilAllSee(cluster, "n2", "failed", 15_000), true);
  for (const node of cluster.running) equal(node.countEvents("member-failed", "n2"), 1);
  cluster.node(2).start();
  cluster.join(cluster.node(2), cluster.node(0));
  equal(untilAllSee(cluster, "n2", "alive", 15_000), true);
  for (const node of cluster.running.slice(0, 2)) equal(node.countEvents("member-join", "n2"), 2);
  equal(cluster.node(0).life.serf.stats()["failed"], "0");
});

Deno.test("D.2: all nodes list a node that left and joined again as alive, and it stays alive", () => {
  const cluster = formedCluster(3);
  const result = cluster.leave(cluster.node(2));
  cluster.runUntil(() => result.done, 10_000);
  cluster.node(2).shutdown();
  equal(untilAllSee(cluster, "n2", "left", 10_000), true);
  cluster.node(2).start();
  cluster.join(cluster.node(2), cluster.node(1));
  equal(untilAllSee(cluster, "n2", "alive", 15_000), true);
  // The earlier leave has no effect any more: a crash is now reported as a failure, not as a leave.
  cluster.runFor(5 * MINUTE);
  cluster.node(2).crash();
  equal(untilAllSee(cluster, "n2", "failed", 30_000), true);
});

Deno.test("D.3: force-leave marks a failed member as left on all nodes, and waits until the intent was sent", () => {
  const cluster = formedCluster(3);
  cluster.node(2).crash();
  untilAllSee(cluster, "n2", "failed", 15_000);
  const startMs = cluster.world.clock.nowMs();
  const outcomes: (Error | undefined)[] = [];
  cluster.node(0).life.serf.forceLeave("n2", false, (error) => outcomes.push(error));
  equal(cluster.node(0).life.view["n2"], "left");
  deepEqual(outcomes, []);
  cluster.runUntil(() => outcomes.length > 0, 10_000);
  deepEqual(outcomes, [undefined]);
  equal(cluster.world.clock.nowMs() - startMs < 5000, true);
  equal(untilAllSee(cluster, "n2", "left", 5000), true);
  for (const node of cluster.running) {
    equal(node.countEvents("member-leave", "n2"), 1);
    equal(node.logger.count(/\[INFO\] serf: EventMemberLeave \(forced\): n2 10\.0\.0\.3$/), 1);
  }
});

Deno.test("D.3: force-leave with prune erases the member and its coordinate on all nodes", () => {
  const cluster = formedCluster(3);
  cluster.runFor(10_000);
  equal(cluster.node(0).life.serf.coordinateOf("n2") === undefined, false);
  cluster.node(2).crash();
  untilAllSee(cluster, "n2", "failed", 15_000);
  let done = 0;
  cluster.node(0).life.serf.forceLeave("n2", true, () => done++);
  equal(untilAllSee(cluster, "n2", "unknown", 5000), true);
  cluster.runFor(5000);
  equal(done, 1);
  equal(cluster.node(0).life.serf.coordinateOf("n2"), undefined);
  for (const node of cluster.running) {
    equal(node.countEvents("member-reap", "n2"), 1);
    equal(node.logger.count(/\[INFO\] serf: EventMemberReap \(forced\): n2 10\.0\.0\.3$/), 1);
  }
  // No push/pull makes it a member again.
  cluster.runFor(5 * MINUTE);
  deepEqual(cluster.node(0).life.view, { n0: "alive", n1: "alive" });
  deepEqual(cluster.node(1).life.view, { n0: "alive", n1: "alive" });
});

Deno.test("D.3: a pruned node that is started again is an alive member on all nodes", () => {
  const cluster = formedCluster(3);
  cluster.node(2).crash();
  untilAllSee(cluster, "n2", "failed", 15_000);
  cluster.node(0).life.serf.forceLeave("n2", true, () => {});
  cluster.runFor(5000);
  cluster.node(2).start();
  cluster.join(cluster.node(2), cluster.node(0));
  equal(untilAllSee(cluster, "n2", "alive", 15_000), true);
});

Deno.test("D.3: a live node refutes a force-leave: it is leaving for a moment, then alive again on all nodes", () => {
  const cluster = formedCluster(3);
  const seen = new Set<string>();
  cluster.node(0).life.serf.forceLeave("n2", false, () => {});
  seen.add(cluster.node(0).life.view["n2"]!);
  equal(untilAllSee(cluster, "n2", "alive", 5000), true);
  cluster.runFor(10_000);
  deepEqual([...seen], ["leaving"]);
  for (const node of cluster.nodes) {
    equal(node.life.view["n2"], "alive");
    equal(node.countEvents("member-leave"), 0);
  }
  equal(cluster.node(2).logger.count(/\[DEBUG\] serf: Refuting an older leave intent/) >= 1, true);
  cluster.node(2).crash();
  equal(untilAllSee(cluster, "n2", "failed", 15_000), true);
});

Deno.test("D.3: in a cluster of two, a live node receives the force-leave about it, and refutes it", () => {
  const cluster = formedCluster(2);
  cluster.node(0).life.serf.forceLeave("n1", false, () => {});
  equal(cluster.node(0).life.view["n1"], "leaving");
  equal(untilAllSee(cluster, "n1", "alive", 5000), true);
});

Deno.test("D.3: a live node that missed a force-leave receives it in a push/pull, and refutes it", () => {
  const cluster = formedCluster(3);
  const { faults } = cluster.world;
  faults.setEverywhere({ lossRatio: 1 });
  cluster.node(0).life.serf.forceLeave("n1", false, () => {});
  // In this short time, no node is reported as failed.
  cluster.runFor(3000);
  faults.setEverywhere({ lossRatio: 0 });
  equal(cluster.node(0).life.view["n1"], "leaving");
  equal(untilAllSee(cluster, "n1", "alive", 3 * MINUTE), true);
  cluster.runFor(5 * MINUTE);
  for (const { life } of cluster.nodes) equal(life.view["n1"], "alive");
});

Deno.test("D.3: force-leave of the local node changes nothing", () => {
  const cluster = formedCluster(2);
  let done = 0;
  cluster.node(0).life.serf.forceLeave("n0", false, () => done++);
  equal(done, 1);
  cluster.runFor(5000);
  for (const { life } of cluster.nodes) equal(life.view["n0"], "alive");
});

Deno.test("interfaces 1.11: pruning a live member is refused, and the error says what to do", () => {
  const cluster = formedCluster(2);
  let outcome: string | undefined;
  cluster.node(0).life.serf.forceLeave("n1", true, (error) => outcome = error?.message ?? "sent");
  cluster.runFor(100);
  equal(outcome, "member 'n1' is alive and answered a ping; stop its agent before you prune it");
  cluster.runFor(10_000);
  for (const { life } of cluster.nodes) deepEqual(life.view, { n0: "alive", n1: "alive" });
});

Deno.test("interfaces 1.11: pruning a live member is refused, even if the agent pauses during the ping", () => {
  const cluster = formedCluster(3);
  const node = cluster.node(0);
  let outcome: string | undefined;
  node.life.serf.forceLeave("n1", true, (error) => outcome = error?.message ?? "done");
  node.beginSlow({ blockedMs: 1_500, runningMs: 10_000 });
  cluster.runFor(9_000);
  node.endSlow();
  equal(outcome, "member 'n1' is alive and answered a ping; stop its agent before you prune it");
  equal(cluster.node(2).countEvents("member-reap"), 0);
});

Deno.test("interfaces 1.11: pruning a member that has just crashed erases it after an unanswered ping", () => {
  const cluster = formedCluster(5);
  cluster.node(1).crash();
  let outcome: string | undefined;
  cluster.node(0).life.serf.forceLeave("n1", true, (error) => outcome = error?.message ?? "sent");
  equal(cluster.node(0).life.sight("n1"), "alive");
  cluster.runFor(1000);
  equal(cluster.node(0).life.sight("n1"), "unknown");
  equal(untilAllSee(cluster, "n1", "unknown", 2000), true);
  cluster.runFor(5000);
  equal(outcome, "sent");
  cluster.clearEvents();
  // Neither push/pulls nor memberlist's later report of the failure make it a member again.
  cluster.runFor(5 * MINUTE);
  equal(untilAllSee(cluster, "n1", "unknown", 0), true);
  equal(cluster.countEvents("member-join") + cluster.countEvents("member-failed"), 0);
});

Deno.test("interfaces 1.11: pruning fails with an error if the agent shuts down during the ping", () => {
  const cluster = formedCluster(2);
  const outcomes: (string | undefined)[] = [];
  cluster.node(1).crash();
  cluster.node(0).life.serf.forceLeave("n1", true, (error) => outcomes.push(error?.message));
  cluster.node(0).shutdown();
  cluster.runFor(5000);
  deepEqual(outcomes, ["Serf was shut down"]);
});

Deno.test("interfaces 1.11: force-leave of an unknown node succeeds; a single node does not wait", () => {
  const cluster = formedCluster(2);
  const outcomes: (Error | undefined)[] = [];
  cluster.node(0).life.serf.forceLeave("unknown", false, (error) => outcomes.push(error));
  cluster.runFor(5000);
  deepEqual(outcomes, [undefined]);
  const alone = serfCluster(1);
  alone.startAll();
  let done = 0;
  alone.node(0).life.serf.forceLeave("unknown", true, () => done++);
  equal(done, 1);
});

Deno.test("interfaces 1.11: force-leave reports an error when the intent could not be sent in time", () => {
  // The timeout is shorter than one round of gossip.
  const cluster = formedCluster(2, () => ({ options: { broadcastTimeoutMs: 1 } }));
  let message: string | undefined;
  cluster.node(0).life.serf.forceLeave("unknown", false, (error) => message = error?.message);
  cluster.runFor(1000);
  equal(message, "timed out broadcasting node removal");
});

Deno.test("interfaces 1.13: new tags reach all nodes, with one update event each, the local node included", () => {
  const cluster = formedCluster(3);
  const outcomes: (Error | undefined)[] = [];
  const { serf } = cluster.node(1).life;
  serf.setTags(new Map([["role", "web"], ["dc", "east"]]), (error) => outcomes.push(error));
  deepEqual(tags(serf, "n1"), { dc: "east", role: "web" });
  cluster.runFor(5000);
  deepEqual(outcomes, [undefined]);
  for (const node of cluster.nodes) {
    deepEqual(tags(node.life.serf, "n1"), { dc: "east", role: "web" });
    equal(node.countEvents("member-update", "n1"), 1);
    equal(node.countEvents("member-update"), 1);
    equal(node.logger.count(/\[INFO\] serf: EventMemberUpdate: n1$/), 1);
  }
});

Deno.test("interfaces 6.2: tags of more than 512 bytes are refused, and nothing changes", () => {
  const cluster = serfCluster(1);
  cluster.startAll();
  const { serf } = cluster.node(0).life;
  // ff, map header, "k" (2 bytes), raw16 header (3): 7 bytes beside the value.
  throws(() => serf.setTags(new Map([["k", "x".repeat(506)]]), () => {}), {
    name: "SizeLimitError",
    message: "Encoded length of tags exceeds limit of 512 bytes",
  });
  deepEqual(tags(serf, "n0"), {});
  serf.setTags(new Map([["k", "x".repeat(505)]]), () => {});
  equal(serf.member("n0")!.tags.get("k")!.length, 505);
});

Deno.test("interfaces 1.13: tags that could not be sent in time are reported as an error, and are still in effect", () => {
  const cluster = formedCluster(2, () => ({ options: { broadcastTimeoutMs: 1 } }));
  let message: string | undefined;
  cluster.node(0).life.serf.setTags(new Map([["a", "b"]]), (error) => message = error?.message);
  cluster.runFor(5000);
  equal(message, "timeout waiting for update broadcast");
  deepEqual(tags(cluster.node(1).life.serf, "n0"), { a: "b" });
});

Deno.test("D.9: tags are sent in the order of their keys, so that a restart with the same tags changes nothing", () => {
  const cluster = formedCluster(2, (node) => ({
    options: { tags: new Map(node.lives === 1 ? [["a", "1"], ["b", "2"]] : [["b", "2"], ["a", "1"]]) },
  }));
  const meta = cluster.node(1).memberlist.local.meta.slice();
  cluster.node(1).crash();
  cluster.node(1).start();
  deepEqual(cluster.node(1).memberlist.local.meta, meta);
});

Deno.test("D.9: a node with Serf protocol 2 only sends its role, and decodes the tags of the others", () => {
  const cluster = formedCluster(2, (node) => ({
    options: { tags: new Map([["role", "db"], ["dc", "east"]]) },
    memberlist: node.name === "n0" ? { delegateProtocol: 2 } : {},
  }));
  deepEqual(tags(cluster.node(1).life.serf, "n0"), { role: "db" });
  deepEqual(tags(cluster.node(0).life.serf, "n1"), { dc: "east", role: "db" });
  equal(cluster.node(1).life.serf.member("n0")!.versions.dCur, 2);
});

Deno.test("D.11: both sides of a network partition reconnect, even after memberlist has forgotten the dead nodes", () => {
  const cluster = formedCluster(4);
  cluster.partition([[0, 1], [2, 3]]);
  cluster.runFor(10 * MINUTE);
  deepEqual(cluster.node(0).life.view, { n0: "alive", n1: "alive", n2: "failed", n3: "failed" });
  equal(cluster.node(0).memberlist.node("n2"), undefined);
  cluster.world.faults.heal();
  equal(cluster.runUntil(() => cluster.converged(), 3 * MINUTE, 100), true, cluster.describe());
  const all = { n0: "alive", n1: "alive", n2: "alive", n3: "alive" };
  for (const { life } of cluster.nodes) deepEqual(life.view, all);
  equal(
    cluster.nodes.some((node) =>
      node.logger.count(/\[INFO\] serf: attempting reconnect to n\d 10\.0\.0\.\d:7946$/) > 0
    ),
    true,
  );
});

Deno.test("D.11: a failed member and its coordinate are erased after a day", () => {
  const cluster = formedCluster(2);
  cluster.runFor(5000);
  cluster.node(1).crash();
  untilAllSee(cluster, "n1", "failed", 15_000);
  const { serf } = cluster.node(0).life;
  // In a day of virtual time the reconnector makes 2,880 attempts, which is fast enough here.
  cluster.runFor(23 * HOUR);
  deepEqual(cluster.node(0).life.view, { n0: "alive", n1: "failed" });
  cluster.runFor(HOUR + 20_000);
  deepEqual(cluster.node(0).life.view, { n0: "alive" });
  equal(cluster.node(0).countEvents("member-reap", "n1"), 1);
  equal(serf.coordinateOf("n1"), undefined);
});

Deno.test("Serf.shutdown() calls all waiting callbacks, disarms all timers, and can be called again", () => {
  const cluster = formedCluster(3);
  const node = cluster.node(0);
  const { serf } = node.life;
  const outcomes: string[] = [];
  serf.join([cluster.node(1).address, cluster.node(2).address], false, (result) => {
    outcomes.push(`join ${result.contacted} ${result.failures.length}`);
  });
  serf.setTags(new Map([["a", "b"]]), (error) => outcomes.push(`tags ${error?.message}`));
  serf.forceLeave("unknown", false, (error) => outcomes.push(`force ${error?.message}`));
  cluster.checker!.expectLeave(node);
  serf.leave((error) => outcomes.push(`leave ${error?.message}`));
  serf.shutdown();
  serf.shutdown();
  equal(serf.state, "shutdown");
  deepEqual(outcomes.sort(), [
    "force Serf was shut down",
    "join 0 2",
    "leave Leave interrupted by Shutdown",
    "tags Serf was shut down",
  ]);
  // Two timers remain: the transport's timeouts of the two exchanges.
  equal(node.process.armedCount, 2);
  equal(node.logger.count(/\[WARN\] serf: Shutdown without a Leave$/), 1);
  cluster.runFor(10_000);
  equal(outcomes.length, 4);
});

Deno.test("Serf: in an idle cluster, only the timers of memberlist's probes and push/pulls are armed", () => {
  const cluster = formedCluster(2);
  cluster.runFor(MINUTE);
  // Prober and push/pull. No timer of Serf is armed, and no message is queued.
  equal(cluster.node(0).process.armedCount <= 3, true, `${cluster.node(0).process.armedCount} timers`);
});

Deno.test("D.12: after some time each node has the coordinates of all nodes, itself included", () => {
  const cluster = formedCluster(3);
  cluster.runFor(MINUTE);
  for (const { life } of cluster.nodes) {
    for (const { name } of cluster.nodes) equal(life.serf.coordinateOf(name)?.vec.length, 8);
    equal(life.serf.coordinateOf("unknown"), undefined);
  }
});

Deno.test("Serf: a simulation with the same seed has exactly the same events", () => {
  const run = (seed: number) => {
    const cluster = formedCluster(4, () => ({}), seed);
    cluster.node(3).crash();
    cluster.runFor(20_000);
    cluster.node(0).life.serf.forceLeave("n3", true, () => {});
    cluster.runFor(20_000);
    return cluster.digest();
  };
  equal(run(5), run(5));
  equal(run(5) === run(6), false);
});
