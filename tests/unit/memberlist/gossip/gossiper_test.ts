/** Gossip. protocol.md C.11. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { BroadcastQueue } from "../../../../lib/memberlist/state/broadcast_queue.ts";
import { MembershipBroadcasts } from "../../../../lib/memberlist/membership/membership_broadcasts.ts";
import { NodeState, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { alive, dead, messagesOf, suspect, World } from "../../../support/fakes/memberlist.ts";

/** There are no probes, so that all packets are gossip. */
const GOSSIP_ONLY = { options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0 } };

Deno.test("Gossiper: no timer is armed while the queues are empty", () => {
  const world = new World(GOSSIP_ONLY);
  world.addNode("other", 2);
  world.runFor(10_000);
  equal(world.memberlist.counters.gossips > 0, true);
  const armed = world.clock.armedCount;
  const sent = world.memberlist.counters.packetsSent;
  world.runFor(3_600_000);
  equal(world.memberlist.counters.packetsSent, sent);
  equal(world.clock.armedCount, armed);
  equal(armed, 1, "the probe's tick, which is far away");
});

Deno.test("Gossiper: without other members no timer is armed, and the first new member receives the queued messages", () => {
  const world = new World(GOSSIP_ONLY);
  world.runFor(10_000);
  equal(world.memberlist.counters.packetsSent, 0);
  equal(world.clock.armedCount, 1);
  world.addNode("other", 2);
  world.runFor(1);
  const names = world.takeMessages().map(({ alive }) => alive!.node).sort();
  deepEqual(names, ["me", "other"]);
});

Deno.test("Gossiper: ticks are one interval apart, at a random phase (C.11)", () => {
  const phases = [1, 2, 3].map((seed) => {
    const world = new World({ options: { ...GOSSIP_ONLY.options, eagerGossip: false }, seed });
    world.addNode("other", 2);
    const times: number[] = [];
    world.transport.onSent = () => times.push(world.clock.nowMs());
    world.runFor(1000);
    for (let i = 1; i < times.length; i++) equal(Math.round(times[i]! - times[i - 1]!), 200);
    // After a pause, the ticks have the same phase.
    world.runFor(1234);
    world.receive(alive({ incarnation: 2 }));
    world.runFor(200);
    const offset = (times.at(-1)! - times[0]!) % 200;
    ok(Math.min(offset, 200 - offset) < 1e-6, `${offset}`);
    return times[0]!;
  });
  for (const phase of phases) ok(phase > 0 && phase <= 200, `${phase}`);
  equal(new Set(phases).size, 3);
});

/** Creates a memberlist with `others` other members and empty queues. `sentMs` has the times of its later packets. */
function rested(others: number, options = {}) {
  const world = new World({ options: { ...GOSSIP_ONLY.options, ...options } });
  for (let i = 2; i < others + 2; i++) world.addNode(`n${i}`, i);
  world.runFor(60_000);
  world.transport.take();
  const startMs = world.clock.nowMs();
  const sentMs: number[] = [];
  world.transport.onSent = () => sentMs.push(world.clock.nowMs() - startMs);
  return { world, sentMs };
}

/** A message about another member. It is passed on. */
const NEWS = alive({ node: "n2", addr: Uint8Array.of(127, 0, 0, 2), incarnation: 2 });

Deno.test("Gossiper: a received message is forwarded to gossipNodes members at once, and then again at the following ticks", () => {
  const { world, sentMs } = rested(9);
  world.receive(NEWS);
  equal(sentMs.length, 0, "not from within the packet: more messages may follow");
  world.runFor(5000);
  equal(sentMs.length, 8, "as often as the transmit limit says");
  deepEqual(sentMs.slice(0, 3), [0, 0, 0]);
  ok(sentMs[3]! > 0 && sentMs[3]! <= 200, `${sentMs}`);
  equal(sentMs[3], sentMs[5]);
  equal(Math.round(sentMs[6]! - sentMs[3]!), 200);
});

Deno.test("Gossiper: a message that this agent creates is sent to four members at once, and again at the next two ticks", () => {
  const starts: Record<string, (world: World) => void> = {
    "a message of the layer above": ({ delegate, memberlist }) => {
      for (let i = 0; i < 8; i++) delegate.queue.push(new Uint8Array(1300).fill(8));
      memberlist.onBroadcastQueued("own");
    },
    "new metadata": (world) => world.updateMeta(() => {}),
    "a leave": ({ memberlist }) => memberlist.leave(5000, () => {}),
    "a refutation": (world) => world.receive(suspect("me", 1, "n3")),
  };
  for (const [what, start] of Object.entries(starts)) {
    const { world, sentMs } = rested(9);
    start(world);
    world.runFor(5000);
    // The transmit limit is 8, and gossipNodes is 3.
    deepEqual(sentMs.slice(0, 4), [0, 0, 0, 0], what);
    equal(new Set(world.transport.take().slice(0, 4).map(({ to }) => to)).size, 4, what);
    equal(sentMs.length, 8, what);
    ok(sentMs[4]! > 0 && sentMs[4] === sentMs[6], `${what}: ${sentMs}`);
    equal(Math.round(sentMs[7]! - sentMs[6]!), 200, what);
  }
});

Deno.test("MembershipBroadcasts: a message counts as own if the local node created it, even about another node, and otherwise as relayed", () => {
  const origins: string[] = [];
  const onBroadcastQueued = (urgency: string) => origins.push(urgency);
  const news = new MembershipBroadcasts(
    new BroadcastQueue({ retransmitMult: 4, nodeCount: () => 9, onBroadcastQueued, first: "newest" }),
    "me",
  );
  for (const from of ["me", "n3"]) {
    news.suspect({ incarnation: 1, node: "n2", from, refused: false });
    news.dead({ incarnation: 1, node: "n2", from, refused: false });
    news.alive(new NodeState(from, Address.fromHost("127.0.0.1", 7946), NodeStatus.alive, 0));
  }
  deepEqual(origins, ["own", "own", "own", "relayed", "relayed", "relayed"]);
});

/** Queues `messages` messages every `gapMs` for ten seconds. @returns the times of the packets. */
function trickle(gapMs: number, messages: number): number[] {
  const { world, sentMs } = rested(1);
  for (let ms = 0; ms < 10_000; ms += gapMs) {
    for (let i = 0; i < messages; i++) world.delegate.queue.push(Uint8Array.of(8, i));
    world.memberlist.onBroadcastQueued("relayed");
    world.runFor(gapMs);
  }
  return sentMs;
}

Deno.test("Gossiper: early rounds are at least 10 ms apart, and 20 per second on average", () => {
  const steady = trickle(50, 1);
  equal(steady.length, 200, "each message at once");
  const fast = trickle(2, 1);
  const early = fast.filter((_, i) => i === 0 || fast[i]! - fast[i - 1]! >= 9.99);
  // Only the 50 regular ticks can follow another round within 10 ms.
  ok(fast.length - early.length <= 50, `${fast.length} rounds, ${early.length} of them 10 ms after the last`);
  ok(fast.length <= 50 + 10 + 200, `${fast.length}`);
});

Deno.test("Gossiper: early rounds with many messages are less frequent", () => {
  const sentMs = trickle(5, 30);
  // There are 5 regular ticks per second. 20 early rounds per second are allowed, and one with 30 messages counts as 6.
  ok(sentMs.length >= 50 && sentMs.length <= 50 + 10 + 200 / 6, `${sentMs.length}`);
});

Deno.test("Gossiper: messages that are queued together are sent in one packet, even in an early round", () => {
  const { world } = rested(1);
  for (let i = 0; i < 20; i++) {
    world.delegate.queue.push(Uint8Array.of(8, i));
    world.memberlist.onBroadcastQueued("own");
  }
  world.runFor(1);
  const packets = world.transport.take();
  equal(packets.length, 1);
  equal(messagesOf(packets[0]!.bytes).length, 20);
});

Deno.test("Gossiper: a tick sends to gossipNodes different nodes (C.11)", () => {
  const world = new World({ options: { ...GOSSIP_ONLY.options, eagerGossip: false } });
  for (let i = 2; i < 12; i++) world.addNode(`n${i}`, i);
  world.runFor(200);
  const targets = world.transport.take().map(({ to }) => to);
  equal(targets.length, 3);
  equal(new Set(targets).size, 3);
});

Deno.test("Gossiper: each message is sent as often as the transmit limit allows (C.12)", () => {
  const world = new World(GOSSIP_ONLY);
  world.addNode("other", 2);
  world.runFor(5000);
  const own = world.takeMessages().filter(({ alive }) => alive?.node === "me");
  equal(own.length, 4);
});

Deno.test("Gossiper: suspect nodes are sent gossip, dead nodes and nodes that left are not (C.11)", () => {
  const world = new World({ options: { ...GOSSIP_ONLY.options, gossipNodes: 10, refutableDeaths: false } });
  world.addNode("alive", 2);
  world.addNode("suspect", 3);
  world.addNode("dead", 4);
  world.addNode("left", 5);
  world.receive(suspect("suspect", 1, "x"));
  world.receive(suspect("dead", 1, "x"));
  world.receive(dead("dead", 1, "x"));
  world.receive(dead("left", 1, "left"));
  const targets = () => {
    world.transport.take();
    world.runFor(200);
    return new Set(world.transport.take().map(({ to }) => to.split(".")[3]!.split(":")[0]));
  };
  deepEqual([...targets()].sort(), ["2", "3"]);
});

Deno.test("Gossiper: a packet for a dead node is not sent, but counts as a transmission (C.16)", () => {
  const world = new World({ options: { ...GOSSIP_ONLY.options, refutableDeaths: false } });
  world.addNode("gone", 4);
  world.runFor(5_000);
  world.transport.take();
  world.receive(dead("gone", 1, "x"));
  equal(world.memberlist.sizes.broadcasts, 1);
  world.runFor(5_000);
  deepEqual([world.takeMessages(), world.memberlist.sizes.broadcasts], [[], 0]);
});

Deno.test("Gossiper: Serf's messages are sent after membership messages, and arm the timers too", () => {
  const world = new World(GOSSIP_ONLY);
  world.addNode("other", 2);
  world.runFor(10_000);
  world.transport.take();
  world.delegate.queue.push(Uint8Array.of(8, 42));
  world.memberlist.onBroadcastQueued("own");
  world.runFor(200);
  deepEqual(world.takeMessages().map(({ user }) => user), [Uint8Array.of(42)]);
  world.delegate.queue.push(Uint8Array.of(8, 43));
  world.memberlist.onBroadcastQueued("own");
  world.receive(alive({ incarnation: 2 }));
  world.runFor(1);
  deepEqual(world.takeMessages().map(({ type }) => type), [4, 8]);
});

Deno.test("Gossiper: several messages form a compound, with a CRC for nodes that support it (C.11, A.5)", () => {
  const world = new World(GOSSIP_ONLY);
  world.addNode("other", 2);
  world.runFor(200);
  const [first] = world.transport.take();
  equal(first!.bytes[0], 12);
  equal(first!.bytes[5], 7);
  equal(messagesOf(first!.bytes).length, 2);
  world.runFor(5000);
  world.transport.take();
  world.receive(alive({ incarnation: 2 }));
  world.runFor(200);
  equal(world.transport.take()[0]!.bytes[5], 4);
  world.receive(alive({ incarnation: 3, vsn: Uint8Array.of(1, 4, 2, 2, 5, 5) }));
  world.runFor(200);
  equal(world.transport.take()[0]!.bytes[0], 4, "memberlist 4 does not know the CRC");
});

Deno.test("Gossiper: a message that is too large for a packet is sent alone, and keeps no timer armed", () => {
  const world = new World(GOSSIP_ONLY);
  world.addNode("other", 2);
  world.runFor(10_000);
  world.transport.take();
  const giant = new Uint8Array(5000).fill(7);
  giant[0] = 8;
  world.delegate.queue.push(giant);
  world.memberlist.onBroadcastQueued("own");
  world.runFor(10_000);
  deepEqual(world.transport.take().map(({ bytes }) => bytes.length), [5_005]);
  equal(world.clock.armedCount, 1);
});

Deno.test("Gossiper: after stop(), queued messages arm no timer", () => {
  const world = new World(GOSSIP_ONLY);
  world.addNode("other", 2);
  world.memberlist.stop();
  world.memberlist.onBroadcastQueued("own");
  world.runFor(10_000);
  deepEqual(world.transport.take(), []);
});

Deno.test("Gossiper: a single join is passed on at once, but later joins wait for the next tick", () => {
  const { world, sentMs } = rested(9);
  world.addNode("first", 101);
  world.runFor(0);
  equal(sentMs.length, 3);
  world.clock.runUntil(() => sentMs.length === 6, 1_000);
  world.addNode("second", 102);
  world.runFor(199);
  equal(sentMs.length, 6);
  world.receive(suspect("first", 1, "n3"));
  world.runFor(0);
  equal(sentMs.length, 9, "other news does not wait");
});
