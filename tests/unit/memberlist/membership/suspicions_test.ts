/** Final pings: a suspect is pinged before it is declared dead. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { Timer } from "../../../../lib/base/timer_heap.ts";
import { MessageType } from "../../../../lib/memberlist/messages/message_type.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import {
  ack,
  compound,
  dead,
  type Message,
  messagesOf,
  ping,
  pushPull,
  suspect,
  World,
} from "../../../support/fakes/memberlist.ts";
import { overload } from "../worlds.ts";

/** The minimum timeout of a suspicion. In a cluster of two, every suspicion has this timeout. */
const TIMEOUT_MS = 4000;

/** Creates a memberlist in a cluster of two. "other" has just become suspect, and does not answer pings. */
function suspected(options: object = {}, canPause = false) {
  const world = new World({ options, isAnswering: true, canPause });
  const other = world.addNode("other", 2);
  world.silent.add("other");
  world.receive(suspect("other", 1, "x"));
  return { world, other };
}

/** The suspicions that were sent together with a ping since the last call, and these pings. */
function suspicionPings(world: World): (readonly [Message, Message])[] {
  const messages = world.takeMessages();
  return messages.flatMap((message, i) =>
    message.ping !== undefined && messages[i - 1]?.suspect !== undefined ? [[messages[i - 1]!, message]] : []
  );
}

Deno.test("final ping: a suspect is pinged twice before its deadline, and is declared dead if it does not answer", () => {
  for (const [finalPings, expected] of [[true, 2], [false, 0]] as const) {
    // Regular probes of a suspect also include the suspicion. They are subtracted below.
    const { world, other } = suspected({ finalPings, probeIntervalMs: 1000, eagerGossip: false });
    world.runFor(TIMEOUT_MS - 1001);
    world.transport.take();
    const regular = world.memberlist.counters.probes;
    world.runFor(1000);
    const pings = suspicionPings(world);
    equal(pings.length - (world.memberlist.counters.probes - regular), expected);
    for (const [{ suspect }] of pings) {
      deepEqual(suspect, { incarnation: 1, node: "other", from: "me", refused: false });
    }
    equal(other.status, NodeStatus.suspect);
    world.runFor(1);
    equal(other.status, NodeStatus.dead);
    equal(world.memberlist.sizes.pings <= 1, true, "no final ping is pending");
  }
});

Deno.test("final ping: after an ack the deadline is postponed, and a push/pull with the suspect ends the suspicion", () => {
  for (const tcpPings of [true, false]) {
    const { world, other } = suspected({ tcpPings, pushPullIntervalMs: 0 });
    world.runFor(TIMEOUT_MS - 600);
    world.silent.delete("other");
    world.transport.onOpened = () => false;
    world.runFor(TIMEOUT_MS);
    equal(other.status, NodeStatus.suspect, "it is there, whatever others say");
    const exchange = world.transport.exchanges.find(({ request }) => request[0] === MessageType.pushPull);
    equal(exchange?.to, "127.0.0.2:7946", "its state is asked for");
    exchange!.sink.onReply(pushPull([{ name: "other", incarnation: 2 }]));
    equal(other.status, NodeStatus.alive);
  }
});

Deno.test("final ping: a node that acknowledges pings, but never refutes, is declared dead one minimum timeout later", () => {
  const { world, other } = suspected();
  world.silent.delete("other");
  world.runFor(2 * TIMEOUT_MS - 1);
  equal(other.status, NodeStatus.suspect);
  world.runFor(1);
  equal(other.status, NodeStatus.dead);
});

Deno.test("final ping: once the suspect has answered, another member's dead message does not mark it as dead", () => {
  const { world, other } = suspected();
  world.runFor(TIMEOUT_MS - 900);
  world.silent.delete("other");
  world.runFor(500);
  world.receive(dead("other", 1, "x"));
  equal(other.status, NodeStatus.suspect);
  world.receive(dead("other", 1, "other"));
  equal(other.status, NodeStatus.left);
});

Deno.test("final ping: a node that can be reached again is not declared dead by a late confirmation of an old suspicion", () => {
  const world = new World({ isAnswering: true });
  const other = world.addNode("other", 2);
  for (let i = 3; i < 10; i++) world.addNode(`n${i}`, i);
  world.silent.add("other");
  world.receive(suspect("other", 1, "a"));
  world.runFor(15_000);
  world.silent.delete("other");
  world.receive(dead("other", 1, "b"));
  world.runFor(1_000);
  equal(other.status, NodeStatus.suspect);
});

Deno.test("final ping: a suspect sends its refutation in the same packet as its ack", () => {
  const world = new World({ isAnswering: true });
  world.runFor(1000);
  world.transport.take();
  world.receive(compound(suspect("me", 1, "other"), ping({ seqNo: 7, node: "me" })));
  const messages = world.takeMessages();
  equal(messages[0]!.ack!.seqNo, 7);
  deepEqual([messages[1]!.alive!.node, messages[1]!.alive!.incarnation], ["me", 2]);
});

Deno.test("suspicion: the timeout does not depend on the number of nodes that left", () => {
  const world = new World({ isAnswering: true });
  for (let i = 0; i < 1_000; i++) {
    world.addNode(`left-${i}`, 100);
    world.receive(dead(`left-${i}`, 1, `left-${i}`));
  }
  const node = world.addNode("dies", 2);
  world.silent.add("dies");
  world.receive(suspect("dies", 1, "x"));
  // The minimum timeout in a cluster of up to 10 nodes is 4 s.
  world.runFor(4_100);
  equal(node.status, NodeStatus.dead);
});

Deno.test("1 000 suspects that acknowledge pings and never refute cause few push/pulls", () => {
  const world = new World({ isAnswering: true, options: { pushPullIntervalMs: 0 } });
  for (let i = 0; i < 1_000; i++) {
    world.addNode(`forged-${i}`, 100);
    world.receive(suspect(`forged-${i}`, 1, "x"));
  }
  let exchanges = 0;
  world.transport.onOpened = () => {
    exchanges++;
    return true;
  };
  world.runFor(120_000);
  ok(exchanges > 0);
  ok(exchanges < 300, `${exchanges} push/pulls`);
});

Deno.test("refutation: a member that still suspects an earlier incarnation is sent the current one", () => {
  const world = new World({ options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0 } });
  world.addNode("late", 2);
  world.addNode("gone", 3);
  world.receive(dead("gone", 1, "gone"));
  world.receive(suspect("me", 1, "late"));
  world.runFor(10_000);
  world.takeMessages();
  for (const from of ["late", "gone", "unknown", "me"]) world.receive(suspect("me", 1, from));
  deepEqual(world.takeMessages().map(({ to, alive }) => [to, alive?.incarnation]), [["127.0.0.2:7946", 2]]);
  for (let i = 0; i < 1_000; i++) world.receive(suspect("me", 1, "late"));
  ok(world.takeMessages().length <= 32, "forged suspicions cause a bounded number of packets");
});

Deno.test("final ping: an ack over TCP postpones the deadline too", () => {
  const { world, other } = suspected();
  world.transport.onOpened = ({ request, sink }) => {
    const ping = request[0] === MessageType.ping ? messagesOf(request)[0]!.ping : undefined;
    if (ping !== undefined) world.clock.arm(new Timer(() => sink.onReply(ack(ping.seqNo))), 1);
    return true;
  };
  world.runFor(2 * TIMEOUT_MS - 1);
  equal(other.status, NodeStatus.suspect);
});

Deno.test("suspicion: after a pause past the deadline, the suspect has one more probe timeout for its refutation to be read", () => {
  const { world, other } = suspected({ finalPings: false }, true);
  world.runFor(TIMEOUT_MS - 1);
  world.pause(600);
  world.transport.take();
  const { probes } = world.memberlist.counters;
  world.runFor(500);
  equal(other.status, NodeStatus.suspect);
  equal(suspicionPings(world).length, world.memberlist.counters.probes - probes, "final pings are off");
  world.runFor(2);
  equal(other.status, NodeStatus.dead);
});

Deno.test("suspicion: an overload that begins during the suspicion extends it, until the overload is over", () => {
  const { world, other } = suspected({ finalPings: false, suspicionMult: 10 }, true);
  overload(world, 4);
  world.runFor(3_000);
  equal(other.status, NodeStatus.suspect);
  world.runFor(15_000);
  equal(other.status, NodeStatus.dead);
});

Deno.test("suspicion: an overloaded agent waits less after a dead message than after a push/pull that lists the node as dead", () => {
  for (const isMessage of [true, false]) {
    const { world, other } = suspected({ suspicionMult: 8 }, true);
    if (isMessage) world.receive(dead("other", 1, "x"));
    else world.exchange(Address.fromHost("127.0.0.9", 7946), pushPull([{ state: NodeStatus.dead }]));
    overload(world, 10);
    equal(other.status, isMessage ? NodeStatus.dead : NodeStatus.suspect);
  }
});

Deno.test("suspicion: a timeout counts as degraded if too few members have confirmed the suspicion", () => {
  for (const [accusers, degraded] of [[["a"], [1]], [["a", "b", "c"], []]] as const) {
    const world = new World({ isAnswering: true });
    for (let i = 2; i < 6; i++) world.addNode(`n${i}`, i);
    world.silent.add("n2");
    for (const from of accusers) world.receive(suspect("n2", 1, from));
    world.runFor(25_000);
    equal(world.node("n2").status, NodeStatus.dead);
    deepEqual(world.metrics.valuesOf("memberlist.degraded.timeout"), degraded);
  }
});

Deno.test("final ping: an overload that is over before the deadline causes no early pings", () => {
  const world = new World({ options: { suspicionMult: 40 }, isAnswering: true, canPause: true });
  world.addNode("other", 2);
  world.silent.add("other");
  overload(world);
  world.receive(suspect("other", 1, "x"));
  world.runFor(10_000); // The gossip about the suspicion ends, and the overload is still fading.
  world.transport.take();
  const { probes } = world.memberlist.counters;
  world.runFor(20_000);
  equal(suspicionPings(world).length, world.memberlist.counters.probes - probes);
});
