/** The failure detector. protocol.md C.10, SWIM sections 3.1 and 4.3, Lifeguard IV-A. */
import { deepEqual, equal, notDeepEqual, ok } from "../../../support/assert.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { MessageType } from "../../../../lib/memberlist/messages/messages.ts";
import { type NodeState, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { memberlistCluster } from "../../../../lib/sim/sim_cluster.ts";
import {
  ack,
  alive,
  dead,
  type Message,
  nack,
  suspect,
  World,
  type WorldOptions,
} from "../../../support/fakes/memberlist.ts";
import { ObservedWorld, overload } from "../worlds.ts";

/** Creates a memberlist with "other" and `helpers` more nodes, and with empty queues. */
function probing(helpers = 0, chosen: WorldOptions = {}): { world: World; other: NodeState } {
  const world = new World({ ...chosen, options: { gossipIntervalMs: 1, ...chosen.options } });
  const other = world.addNode("other", 2);
  for (let i = 0; i < helpers; i++) world.addNode(`h${i}`, 10 + i);
  world.runFor(0.5);
  for (let i = 0; i < 40; i++) world.clock.runFor(0.1);
  return { world, other };
}

/** Advances the clock until a ping to `to` is sent. @returns the ping. */
function untilPing(world: World, to = "127.0.0.2:7946"): Message {
  let found: Message | undefined;
  world.transport.take();
  world.clock.runUntil(() => {
    for (const message of world.takeMessages()) {
      if (message.ping === undefined) continue;
      if (message.to === to) return (found = message) !== undefined;
      // All other nodes acknowledge their pings.
      world.receive(ack(message.ping.seqNo));
    }
    return false;
  }, 60_000);
  ok(found !== undefined, `no ping to ${to}`);
  return found;
}

Deno.test("Prober: a ping carries the target's name, and the sender's name and address (C.10.1)", () => {
  const { world } = probing();
  const { ping } = untilPing(world);
  equal(ping!.node, "other");
  equal(ping!.sourceNode, "me");
  deepEqual([...ping!.sourceAddr], [127, 0, 0, 1]);
  equal(ping!.sourcePort, 7946);
});

Deno.test("Prober: the first tick is within the first interval, the others are one interval apart (C.10)", () => {
  const { world } = probing();
  const { ping } = untilPing(world);
  const firstMs = world.clock.nowMs();
  ok(firstMs < 1000, `${firstMs}`);
  world.receive(ack(ping!.seqNo));
  untilPing(world);
  equal(world.clock.nowMs() - firstMs, 1000);
});

Deno.test("Prober: the phase of the ticks is random", () => {
  const first = [1, 2, 3].map((seed) => {
    const { world } = probing(0, { seed });
    untilPing(world);
    return world.clock.nowMs();
  });
  equal(new Set(first).size, 3);
});

Deno.test("Prober: an ack lowers the health score, and the delegate receives its payload and round-trip time (C.10.3)", () => {
  const { world } = probing();
  world.receive(suspect("me", 1, "x"));
  equal(world.memberlist.healthScore, 1);
  const { ping } = untilPing(world);
  world.runFor(20);
  world.receive(ack(ping!.seqNo, Uint8Array.of(1, 2)));
  equal(world.memberlist.healthScore, 0);
  equal(world.delegate.pings.length, 1);
  const { name, rttMs, payload } = world.delegate.pings[0]!;
  equal(name, "other");
  equal(Math.round(rttMs), 20);
  deepEqual([...payload], [1, 2]);
  equal(Math.round(world.memberlist.counters.roundTripMs.sum), 20);
  deepEqual(world.metrics.valuesOf("memberlist.probeNode"), [20]);
});

Deno.test("Prober: only the first ack counts, and acks with unknown sequence numbers are ignored (C.10)", () => {
  const { world } = probing();
  const { ping } = untilPing(world);
  world.receive(ack(ping!.seqNo + 1));
  equal(world.delegate.pings.length, 0);
  world.receive(ack(ping!.seqNo));
  world.receive(ack(ping!.seqNo));
  equal(world.delegate.pings.length, 1);
});

Deno.test("Prober: an ack for another agent's ping is ignored, even if both agents have just started", () => {
  const { world } = probing();
  const { world: another } = probing(0, { name: "another", seed: 2 });
  untilPing(world);
  world.receive(ack(untilPing(another).ping!.seqNo));
  equal(world.delegate.pings.length, 0);
});

Deno.test("Prober: if no ack arrives in time, the agent asks three peers to ping the target, and also tries TCP (C.10.4)", () => {
  const { world } = probing(5);
  const { ping } = untilPing(world);
  world.transport.take();
  world.runFor(499);
  equal(world.takeMessages().length, 0);
  world.runFor(1);
  const asked = world.takeMessages();
  equal(asked.length, 3);
  equal(new Set(asked.map(({ to }) => to)).size, 3);
  for (const { to, indirectPing } of asked) {
    ok(to !== "127.0.0.2:7946");
    equal(indirectPing!.seqNo, ping!.seqNo);
    equal(indirectPing!.node, "other");
    equal(indirectPing!.nack, true);
    equal(indirectPing!.port, 7946);
    deepEqual([...indirectPing!.target], [127, 0, 0, 2]);
    equal(indirectPing!.sourceNode, "me");
    deepEqual([...indirectPing!.sourceAddr], [127, 0, 0, 1]);
    equal(indirectPing!.sourcePort, 7946);
  }
  equal(world.transport.exchanges.length, 1);
  equal(world.transport.exchanges[0]!.to, "127.0.0.2:7946");
  equal(Math.round(world.transport.exchanges[0]!.timeoutMs), 500);
  equal(world.transport.exchanges[0]!.request[0], MessageType.ping);
  ok(world.logger.lines.includes("DEBUG memberlist: Failed UDP ping: other (timeout reached)"));
});

Deno.test("Prober: only live peers other than the target are asked for indirect pings", () => {
  const { world } = probing(3);
  world.receive(suspect("h0", 1, "x"));
  world.receive(dead("h1", 1, "x"));
  untilPing(world);
  world.transport.take();
  world.runFor(500);
  deepEqual(
    world.takeMessages().filter((message) => message.indirectPing !== undefined).map(({ to }) => to),
    ["127.0.0.12:7946"],
  );
});

Deno.test("Prober: nack requests and TCP pings are skipped for members whose protocol version is too old", () => {
  const { world } = probing();
  world.receive(
    alive({ node: "h", addr: Uint8Array.of(127, 0, 0, 9), vsn: Uint8Array.of(1, 3, 2, 2, 5, 5) }),
  );
  world.receive(alive({ incarnation: 2, vsn: Uint8Array.of(1, 2, 2, 2, 5, 5) }));
  world.runFor(5);
  untilPing(world);
  world.transport.take();
  world.runFor(500);
  equal(world.takeMessages().find(({ indirectPing }) => indirectPing)!.indirectPing!.nack, false);
  equal(world.transport.exchanges.length, 0);
});

Deno.test("Prober: TCP pings can be disabled", () => {
  const { world } = probing(0, { options: { tcpPings: false } });
  untilPing(world);
  world.runFor(600);
  equal(world.transport.exchanges.length, 0);
});

Deno.test("Prober: a late ack prevents a suspicion, and yields a round-trip time unless it was forwarded (C.10.4)", () => {
  for (const isForwarded of [false, true]) {
    const { world, other } = probing(3);
    const { ping } = untilPing(world);
    world.runFor(700);
    world.receive(ack(ping!.seqNo, isForwarded ? undefined : Uint8Array.of(1)));
    const times = world.delegate.pings.filter(({ name }) => name === "other").map(({ rttMs }) => rttMs);
    deepEqual(times.map(Math.round), isForwarded ? [] : [700]);
    world.runFor(5);
    equal(other.status, NodeStatus.alive);
    equal(world.memberlist.counters.probesFailed, 0);
  }
});

Deno.test("Prober: a probe that is answered only over TCP succeeds at the deadline, logs a warning, and lowers the health score (C.10.4)", () => {
  const { world, other } = probing();
  world.receive(suspect("me", 1, "x"));
  const { ping } = untilPing(world);
  world.runFor(600);
  world.transport.exchanges[0]!.sink.onReply(ack(ping!.seqNo));
  equal(world.memberlist.healthScore, 1, "a UDP ack may still come");
  world.runFor(1401);
  equal(other.status, NodeStatus.alive);
  equal(world.memberlist.healthScore, 0);
  deepEqual(world.logger.matching("Was able"), [
    "WARN memberlist: Was able to connect to other over TCP but UDP probes failed: UDP is blocked, or this " +
    "agent is not reachable at its advertised address 127.0.0.1:7946",
  ]);
});

Deno.test("Prober: a wrong, malformed or missing reply over TCP does not count as an ack", () => {
  for (const reply of [ack(4711), nack(1), Uint8Array.of(2, 0xc1), null]) {
    const { world, other } = probing();
    untilPing(world);
    world.runFor(600);
    world.transport.exchanges[0]!.sink.onReply(reply);
    world.runFor(500);
    equal(other.status, NodeStatus.suspect);
    equal(world.logger.matching("ERR memberlist: Failed fallback TCP ping: ").length, 1);
  }
});

Deno.test("Prober: a target that sends no ack by the deadline is suspected, and the suspicion is gossiped (C.10.5)", () => {
  const { world, other } = probing();
  untilPing(world);
  world.runFor(600);
  world.transport.exchanges[0]!.sink.onError(new TransportError("refused", "dial tcp: connection refused"));
  world.runFor(399);
  equal(other.status, NodeStatus.alive);
  world.transport.take();
  world.runFor(2);
  equal(other.status, NodeStatus.suspect);
  ok(world.logger.lines.includes("INFO memberlist: Suspect other has failed, no acks received"));
  ok(world.logger.lines.includes("ERR memberlist: Failed fallback TCP ping: dial tcp: connection refused"));
  world.runFor(5);
  const news = world.takeMessages().find((message) => message.suspect !== undefined)!;
  deepEqual(news.suspect, { incarnation: 1, node: "other", from: "me", refused: false });
  equal(world.memberlist.counters.probesFailed, 1);
});

Deno.test("Prober: a target that raises its incarnation during a failed probe is not suspected", () => {
  const { world, other } = probing();
  untilPing(world);
  world.receive(alive({ incarnation: 2 }));
  world.runFor(1001);
  equal(world.memberlist.counters.probesFailed, 1);
  equal(other.status, NodeStatus.alive);
});

Deno.test("Prober: a failed probe causes no suspicion if another node has taken over the target's name", () => {
  const { world, other } = probing();
  world.receive(alive({ incarnation: 5 }));
  untilPing(world);
  world.receive(dead("other", 5, "other"));
  world.receive(alive({ incarnation: 6, addr: Uint8Array.of(127, 0, 0, 3) }));
  world.runFor(1001);
  equal(world.memberlist.counters.probesFailed, 1);
  equal(other.status, NodeStatus.alive);
  equal(other.incarnation, 6);
});

Deno.test("Prober: without indirect pings, a failed probe raises the health score by 1 (C.10.5)", () => {
  const { world } = probing();
  untilPing(world);
  world.runFor(1001);
  equal(world.memberlist.healthScore, 1);
});

Deno.test("Prober: with indirect pings, a failed probe raises the health score by the number of missing nacks (C.10.5, Lifeguard IV-A)", () => {
  for (const [nacks, score] of [[3, 0], [2, 1], [0, 3]] as const) {
    const { world } = probing(3);
    const { ping } = untilPing(world);
    world.runFor(600);
    for (let i = 0; i < nacks; i++) world.receive(nack(ping!.seqNo));
    world.runFor(401);
    equal(world.memberlist.counters.probesFailed, 1);
    equal(world.memberlist.healthScore, score, `${nacks} nacks`);
  }
});

Deno.test("Prober: the health score extends the deadline, not the timeout of the direct ping (C.10.1)", () => {
  const { world, other } = probing();
  world.receive(suspect("me", 1, "x"));
  world.receive(suspect("me", 2, "x"));
  equal(world.memberlist.healthScore, 2);
  untilPing(world);
  world.runFor(499);
  equal(world.transport.exchanges.length, 0);
  world.runFor(1);
  equal(world.transport.exchanges.length, 1, "helpers and TCP come after the plain timeout");
  equal(Math.round(world.transport.exchanges[0]!.timeoutMs), 2500);
  world.runFor(2499);
  equal(other.status, NodeStatus.alive);
  world.runFor(2);
  equal(other.status, NodeStatus.suspect);
});

Deno.test("Prober: a ping to a suspect includes the suspicion, with CRC and without gossip (C.10.2)", () => {
  const { world } = probing();
  world.receive(suspect("other", 4, "x"));
  world.runFor(20);
  world.delegate.queue.push(Uint8Array.of(8, 1, 2, 3));
  world.transport.take();
  let probe: Uint8Array | undefined;
  world.clock.runUntil(() => {
    probe = world.transport.take().find(({ bytes }) => bytes.includes(7) && bytes[0] === MessageType.crc)
      ?.bytes;
    return probe !== undefined;
  }, 5000);
  world.transport.packets.push({ to: "127.0.0.2:7946", bytes: probe! });
  const messages = world.takeMessages();
  equal(messages.length, 2);
  deepEqual(messages[0]!.suspect, { incarnation: 4, node: "other", from: "me", refused: false });
  equal(messages[1]!.ping!.node, "other");
});

Deno.test("Prober: if a ping cannot be sent, indirect pings are requested at once (0.10.1)", () => {
  const { world } = probing(1);
  const { ping } = untilPing(world);
  world.transport.isRefusing = true;
  world.receive(ack(ping!.seqNo));
  const before = world.transport.exchanges.length;
  world.runFor(1000);
  equal(world.transport.exchanges.length, before + 1);
  ok(world.transport.exchanges.at(-1)!.timeoutMs > 999);
});

Deno.test("Prober: only one probe runs at a time; after a long probe the next one begins at once (C.10)", () => {
  const { world } = probing(0);
  untilPing(world);
  const begunMs = world.clock.nowMs();
  world.memberlist.onPacket(world.memberlist.local.address, suspect("me", 1, "x"));
  world.runFor(1001);
  equal(world.memberlist.counters.probes, 2, "the next one begins when the first is over");
  equal(Math.round(world.clock.nowMs() - begunMs), 1001);
});

Deno.test("Prober: every alive node is probed once per round, and dead ones are not (C.10, SWIM 4.3)", () => {
  const world = new World({ isAnswering: true });
  for (let i = 2; i < 10; i++) world.addNode(`n${i}`, i);
  world.receive(suspect("n9", 1, "x"));
  world.receive(dead("n9", 1, "x"));
  world.runFor(12_000);
  world.transport.take();
  const probed: string[] = [];
  world.clock.runUntil(
    () => {
      for (const { ping } of world.takeMessages()) if (ping !== undefined) probed.push(ping.node);
      return probed.length >= 70;
    },
    80_000,
    1,
  );
  const times = new Map<string, number>();
  for (const name of probed.slice(0, 70)) times.set(name, (times.get(name) ?? 0) + 1);
  equal(times.has("n9"), false);
  equal(times.has("me"), false);
  equal(times.size, 7);
  for (const [name, count] of times) ok(Math.abs(count - 10) <= 1, `${name}: ${count}`);
});

Deno.test("Prober: in a cluster of two, the other node is probed at every tick", () => {
  const world = new World({ isAnswering: true });
  world.addNode("other", 2);
  world.runFor(20_000);
  ok(world.memberlist.counters.probes >= 19, `${world.memberlist.counters.probes}`);
});

Deno.test("Prober: dead nodes are removed after gossipToTheDeadMs, and nodes that left after leftMemoryMs (F.1)", () => {
  const world = new World({ isAnswering: true, options: { leftMemoryMs: 100_000, refutableDeaths: false } });
  world.runFor(20_000);
  world.addNode("stays", 2);
  world.addNode("dies", 3);
  world.addNode("leaves", 4);
  world.receive(suspect("dies", 1, "x"));
  world.receive(dead("dies", 1, "x"));
  world.receive(dead("leaves", 1, "leaves"));
  world.delegate.take();
  world.runFor(29_000);
  equal(world.memberlist.nodeCount, 4);
  world.runFor(4_000);
  deepEqual(world.memberlist.nodes.map(({ name }) => name).sort(), ["leaves", "me", "stays"]);
  world.runFor(65_000);
  equal(world.memberlist.nodeCount, 3);
  world.runFor(6_000);
  deepEqual(world.memberlist.nodes.map(({ name }) => name).sort(), ["me", "stays"]);
  deepEqual(world.delegate.take(), [], "the layer above keeps its own memory");
});

Deno.test("Prober: the local node is never removed, even after a leave", () => {
  const world = new World({ isAnswering: true, options: { leftMemoryMs: 30_000 } });
  world.addNode("other", 2);
  world.memberlist.leave(1000, () => {});
  world.runFor(60_000);
  equal(world.memberlist.node("me"), world.memberlist.local);
});

Deno.test("Prober: stop() ends the current probe, and no other probe follows", () => {
  const { world, other } = probing();
  untilPing(world);
  world.memberlist.stop();
  equal(world.clock.armedCount, 0);
  world.runFor(10_000);
  equal(other.status, NodeStatus.alive);
  equal(world.memberlist.counters.probes, 1);
});

Deno.test("Prober: ticks that the process missed during a pause are skipped", () => {
  const cluster = memberlistCluster({ seed: 5, size: 2, checked: false });
  cluster.form();
  cluster.runFor(5_000);
  const { counters } = cluster.node(0).memberlist;
  const before = counters.probes;
  cluster.node(0).process.blockFor(20_000);
  cluster.runFor(20_900);
  ok(counters.probes - before <= 3, `${counters.probes - before}`);
  cluster.runFor(10_000);
  ok(counters.probes - before >= 10, `${counters.probes - before}`);
});

Deno.test("Prober: an ack that arrived during a pause of this process prevents a suspicion, and raises the health score", () => {
  const cluster = memberlistCluster({ seed: 6, size: 2, checked: false });
  cluster.form();
  const node = cluster.node(0);
  const { counters } = node.memberlist;
  const before = counters.probes;
  ok(cluster.world.clock.runUntil(() => counters.probes > before, 5_000));
  node.process.blockFor(3_000);
  cluster.runFor(3_001);
  equal(counters.probesFailed, 0);
  ok(counters.roundTripMs.sum < 100, "the pause is no round-trip time");
  ok(node.memberlist.healthScore > 0, `${node.memberlist.healthScore}`);
  cluster.runFor(10_000);
  equal(node.memberlist.healthScore, 0);
});

Deno.test("Prober: a probe that expired during a pause of this process causes no suspicion", () => {
  for (const stillMs of [1_100, 3_000, 9_000]) {
    const cluster = memberlistCluster({ seed: 6, size: 5, checked: false });
    cluster.form();
    cluster.runFor(10_000);
    const node = cluster.node(0);
    const { counters } = node.memberlist;
    const before = counters.probes;
    // The ack to this probe is lost.
    cluster.world.faults.setEverywhere({ lossRatio: 1 });
    ok(cluster.world.clock.runUntil(() => counters.probes > before, 5_000, 0));
    cluster.runFor(1);
    cluster.world.faults.setEverywhere({ lossRatio: 0 });
    node.process.blockFor(stillMs);
    ok(cluster.world.clock.runUntil(() => node.memberlist.healthScore > 0, stillMs + 100, 0));
    cluster.runFor(100);
    equal(counters.probesFailed, 0, `${stillMs} ms`);
  }
});

Deno.test("Prober: among three simulated nodes, a crash is detected after 4 to 8 seconds", () => {
  const cluster = memberlistCluster({ seed: 11, size: 3 }, () => ({ options: { deathWatch: false } }));
  cluster.form();
  cluster.runFor(10_000);
  const crashMs = cluster.world.clock.nowMs();
  cluster.node(1).crash();
  ok(cluster.runUntil(() => cluster.allSee(cluster.node(1), "dead"), 20_000));
  const tookMs = cluster.world.clock.nowMs() - crashMs;
  ok(tookMs >= 4_000 && tookMs < 8_000, `${tookMs}`);
});

Deno.test("Prober: TCP pings need protocol version 3, and only peers with version 4 are expected to send a nack", () => {
  const { world } = probing();
  for (const pMax of [3, 4]) {
    const vsn = Uint8Array.of(1, pMax, 2, 2, 5, 5);
    world.receive(alive({ node: `v${pMax}`, addr: Uint8Array.of(127, 0, 0, pMax), vsn }));
  }
  world.receive(alive({ incarnation: 2, vsn: Uint8Array.of(1, 3, 2, 2, 5, 5) }));
  const { ping } = untilPing(world);
  world.runFor(500);
  deepEqual(world.takeMessages().flatMap(({ to, indirectPing }) => indirectPing?.nack ? to : []), [
    "127.0.0.4:7946",
  ]);
  equal(world.transport.exchanges.length, 1);
  world.receive(nack(ping!.seqNo));
  world.runFor(501);
  deepEqual([world.memberlist.counters.probesFailed, world.memberlist.healthScore], [1, 0]);
});

Deno.test("Prober: if the agent is paused past the deadline, it raises its health score, and records neither a round trip nor a lost ping", () => {
  for (const isAcked of [true, false]) {
    const world = new ObservedWorld();
    const other = world.addNode("other", 2);
    const { ping } = untilPing(world);
    world.pause(1_100);
    if (isAcked) world.receive(ack(ping!.seqNo));
    world.runFor(2);
    deepEqual([world.memberlist.healthScore, world.delegate.pings, other.status], [1, [], NodeStatus.alive]);
    deepEqual([world.memberlist.unreached.isEmpty, world.observations], [true, []]);
    equal(world.memberlist.counters.probes, 2, "probing goes on");
  }
});

Deno.test("Prober: each probe records its round-trip time, or which of UDP and TCP failed", () => {
  type Answer = (world: World, seqNo: number) => void;
  const failTcp = (kind: "refused" | "timeout"): Answer => (world) =>
    world.transport.exchanges[0]!.sink.onError(new TransportError(kind, kind));
  const [lost, udp, suspected] = ["onPingLost other", "onUdpFailure other", "onSuspicion other me"];
  const cases: [Answer, string[]][] = [
    [(world, seqNo) => world.receive(ack(seqNo, Uint8Array.of(1))), ["onRoundTrip other 600"]],
    [(world, seqNo) => world.receive(ack(seqNo)), [lost]],
    [(world, seqNo) => world.transport.exchanges[0]!.sink.onReply(ack(seqNo)), [lost, udp]],
    [() => {}, [lost, udp, suspected]],
    [failTcp("timeout"), ["onTcpFailure other timeout", lost, udp, suspected]],
    // A host that refuses connections is not losing packets.
    [failTcp("refused"), ["onTcpFailure other refused", udp, suspected]],
  ];
  for (const [answer, expected] of cases) {
    const world = new ObservedWorld();
    world.addNode("other", 2);
    const { ping } = untilPing(world);
    world.runFor(600);
    answer(world, ping!.seqNo);
    world.runFor(401);
    deepEqual(world.observations.map((line) => line.replace(/[\d.]+$/, (ms) => (+ms).toFixed())), expected);
  }
});

Deno.test("Prober: a connection that is refused after its probe has ended does not hide the next lost ping", () => {
  const world = new ObservedWorld();
  world.addNode("other", 2);
  untilPing(world);
  world.runFor(1_100);
  world.transport.exchanges[0]!.sink.onError(new TransportError("refused", "refused"));
  world.runFor(2_000);
  equal(world.observations.filter((line) => line === "onPingLost other").length, 2);
});

Deno.test("Prober: an overloaded agent waits longer for acks, and counts its probes as degraded", () => {
  const world = new World({ isAnswering: true, canPause: true, options: { pushPullIntervalMs: 0 } });
  const other = world.addNode("other", 2);
  world.runFor(3_000);
  deepEqual(world.metrics.valuesOf("memberlist.degraded.probe"), []);
  overload(world);
  world.runFor(4_000);
  world.stopAnswering();
  untilPing(world);
  world.transport.exchanges.length = 0;
  world.runFor(4_000);
  equal(world.transport.exchanges.length, 0, "the direct ping has not timed out");
  world.runFor(1_100);
  deepEqual([world.transport.exchanges.length, other.status], [1, NodeStatus.alive]);
  ok(world.metrics.valuesOf("memberlist.degraded.probe").length > 0);
});

Deno.test("Prober: the log line for a failed probe names another live member that advertises the same address", () => {
  for (
    const [host, hasLeft, note] of [
      [2, false, " (other and twin both advertise 127.0.0.2:7946)"],
      [2, true, ""],
      [3, false, ""],
    ] as const
  ) {
    const { world } = probing();
    untilPing(world);
    world.addNode("twin", host);
    if (hasLeft) world.receive(dead("twin", 1, "twin"));
    world.runFor(1_001);
    deepEqual(world.logger.matching("Suspect"), [
      `INFO memberlist: Suspect other has failed, no acks received${note}`,
    ]);
  }
});

Deno.test("Prober: a node that left with an incarnation of 2^31 or more is removed as early as a dead node", () => {
  const world = new World({ options: { gossipToTheDeadMs: 2_000 } });
  for (const [name, incarnation] of [["real", 2 ** 31 - 1], ["forged", 2 ** 31]] as const) {
    world.addNode(name, 2, incarnation);
    world.receive(dead(name, incarnation, name));
  }
  world.runFor(4_000);
  deepEqual(world.memberlist.nodes.map(({ name }) => name).sort(), ["me", "real"]);
});

Deno.test("Prober: the order of the probes changes from round to round (SWIM 4.3)", () => {
  const world = new World({ isAnswering: true });
  for (let i = 2; i < 8; i++) world.addNode(`n${i}`, i);
  world.runFor(18_000);
  const names = world.delegate.pings.map(({ name }) => name);
  notDeepEqual(names.slice(6, 12), names.slice(12, 18));
});

Deno.test("Prober: a long pause is followed by a single probe", () => {
  const { world } = probing(0, { isAnswering: true, canPause: true });
  untilPing(world);
  world.runFor(100);
  world.pause(20_000);
  world.runFor(100);
  equal(world.memberlist.counters.probes, 2);
});
