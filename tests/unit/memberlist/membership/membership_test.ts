/** The rules of protocol.md C.3 to C.8, tested with packets. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address, toV4Mapped } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { Keyring } from "../../../../lib/memberlist/network/keyring.ts";
import { Membership } from "../../../../lib/memberlist/membership/membership.ts";
import { createAlive } from "../../../../lib/memberlist/messages/messages.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { NodeTable } from "../../../../lib/memberlist/state/node_table.ts";
import { PacketSender } from "../../../../lib/memberlist/network/packet_sender.ts";
import { Label } from "../../../../lib/wire/label.ts";
import {
  alive,
  createEngine,
  dead,
  messagesOf,
  ping,
  pushPull,
  type RecordingDelegate,
  type RecordingLogger,
  SERF_VSN,
  suspect,
  World,
} from "../../../support/fakes/memberlist.ts";
import { ObservedWorld } from "../worlds.ts";
import { NO_LISTENER } from "../../../lab/paper/no_listener.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);
const ME = { node: "me", addr: Uint8Array.of(127, 0, 0, 1), meta: Uint8Array.of(0xff, 0x80) };

/** Creates a {@linkcode Membership} without the other parts of memberlist. */
function createMembership(
  table: NodeTable,
): { engine: ReturnType<typeof createEngine>; membership: Membership } {
  const engine = createEngine(table);
  const membership = new Membership(engine, new PacketSender(engine, new Label(""), undefined), NO_LISTENER);
  membership.self.announceAlive();
  return { engine, membership };
}

/** With these options, dead messages of other members apply at once. */
const WITHOUT_REFUTABLE_DEATHS = { isAnswering: true, options: { refutableDeaths: false } };

/** Delivers an inbound push/pull. */
function mergeState(world: World, nodes: Parameters<typeof pushPull>[0]): void {
  world.exchange(FROM, pushPull(nodes));
}

Deno.test("start: the local node is alive with incarnation 1, and gossips this (C.2)", () => {
  const world = new World({ isAnswering: true });
  const { local } = world.memberlist;
  equal(local.status, NodeStatus.alive);
  equal(local.incarnation, 1);
  deepEqual(world.delegate.take(), ["join me"]);
  world.addNode("other", 2);
  const [message] = world.gossipAbout("me");
  equal(message!.alive!.incarnation, 1);
  deepEqual([...message!.alive!.vsn], [1, 5, 2, 2, 5, 5]);
  deepEqual([...message!.alive!.meta], [0xff, 0x80]);
});

Deno.test("start: the last version byte is the configured Serf protocol", () => {
  const world = new World({ options: { delegateProtocol: 3 } });
  world.addNode("other", 2);
  deepEqual([...world.gossipAbout("me")[0]!.alive!.vsn], [1, 5, 2, 2, 5, 3]);
});

Deno.test("alive: an unknown node joins, and its message is passed on (C.3)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2, 7);
  equal(node.status, NodeStatus.alive);
  equal(node.incarnation, 7);
  equal(node.address.toString(), "127.0.0.2:7946");
  deepEqual(node.versions, { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 });
  deepEqual(world.delegate.take(), ["join me", "join other"]);
  equal(world.gossipAbout("other")[0]!.alive!.incarnation, 7);
});

Deno.test("alive: an unknown node with incarnation 0 is ignored", () => {
  const world = new World({ isAnswering: true });
  world.receive(alive({ incarnation: 0 }));
  equal(world.memberlist.node("other"), undefined);
});

Deno.test("alive: an old or equal incarnation is ignored and not passed on (C.3.5)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2, 5);
  world.runFor(5000);
  world.delegate.take();
  for (const incarnation of [5, 4, 0]) world.receive(alive({ incarnation, meta: Uint8Array.of(9) }));
  equal(node.meta.length, 0);
  deepEqual(world.delegate.take(), []);
  deepEqual(world.gossipAbout("other"), []);
});

Deno.test("alive: if a node's metadata changes without a new incarnation, the node is sent the known metadata, subject to a rate limit", () => {
  const world = new World({ options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0 } });
  const known = { node: "b", addr: Uint8Array.of(127, 0, 0, 2), incarnation: 3, meta: Uint8Array.of(1) };
  world.receive(alive(known));
  world.addNode("c", 3);
  world.runFor(60_000);
  world.transport.take();
  const other = alive({ ...known, meta: Uint8Array.of(2) });
  world.receive(alive(known));
  world.receive(alive({ ...known, incarnation: 2, meta: Uint8Array.of(2) }));
  world.receive(other);
  const sent = world.transport.take();
  deepEqual(sent.map(({ to }) => to.toString()), ["127.0.0.2:7946"]);
  deepEqual(messagesOf(sent[0]!.bytes).map((message) => [...message.alive!.meta]), [[1]]);
  for (let i = 0; i < 100; i++) world.receive(other);
  equal(world.transport.take().length, 31);
  world.runFor(1000);
  for (let i = 0; i < 100; i++) world.receive(other);
  equal(world.transport.take().length, 8);
});

Deno.test("alive: if a node that left or died returns with an old incarnation, it receives a suspicion about itself", () => {
  for (const from of ["b", "c"]) {
    const world = new World({ options: { refutableDeaths: false, pushPullIntervalMs: 0 } });
    const known = { node: "b", addr: Uint8Array.of(127, 0, 0, 2), incarnation: 3 };
    world.receive(alive(known));
    world.receive(dead("b", 3, from));
    world.transport.take();
    world.receive(alive({ ...known, incarnation: 1 }));
    const [sent] = world.transport.take();
    equal(sent!.to.toString(), "127.0.0.2:7946");
    deepEqual(messagesOf(sent!.bytes)[0]!.suspect, { node: "b", from: "me", incarnation: 3, refused: false });
  }
});

Deno.test("alive: a node that has been dead or left for a minute is sent a suspicion when it pings or announces an old incarnation", () => {
  const old = alive({ node: "b", addr: Uint8Array.of(127, 0, 0, 2) });
  for (const [from, sign] of [["b", old], ["me", old], ["me", ping({ sourceNode: "b" })]] as const) {
    const world = new World({ options: { probeIntervalMs: 1e9, refutableDeaths: false } });
    world.addNode("b", 2, 3);
    world.receive(dead("b", 3, from));
    world.runFor(60_000);
    world.takeMessages();
    world.receive(sign);
    const message = world.takeMessages().find(({ to }) => to === "127.0.0.2:7946");
    deepEqual(message!.suspect, { incarnation: 3, node: "b", from: "me", refused: false });
  }
});

Deno.test("alive: new metadata causes an update event, but a new protocol version alone does not (C.3.8)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2);
  world.delegate.take();
  world.receive(alive({ incarnation: 2, meta: Uint8Array.of(1) }));
  deepEqual(world.delegate.take(), ["update other"]);
  world.receive(alive({ incarnation: 3, meta: Uint8Array.of(1), vsn: Uint8Array.of(1, 5, 2, 2, 5, 4) }));
  deepEqual(world.delegate.take(), []);
  equal(node.versions.dCur, 4);
  equal(node.incarnation, 3);
});

Deno.test("alive: metadata is copied from the packet", () => {
  const world = new World({ isAnswering: true });
  const packet = alive({ meta: Uint8Array.of(1, 2, 3) });
  world.receive(packet);
  packet.fill(0xee);
  deepEqual([...world.node("other").meta], [1, 2, 3]);
  deepEqual([...world.node("other").ip], [127, 0, 0, 2]);
});

Deno.test("alive: port 0 means the local bind port", () => {
  const world = new World({ local: { address: Address.fromHost("127.0.0.1", 9999), bindPort: 7111 } });
  world.receive(alive({ port: 0 }));
  equal(world.node("other").port, 7111);
  equal(world.gossipAbout("other")[0]!.alive!.port, 7111);
});

Deno.test("alive: a message is malformed if its name is empty, or its address is not 4 or 16 bytes long", () => {
  const world = new World({ isAnswering: true });
  for (const length of [0, 3, 5, 15, 17]) world.receive(alive({ addr: new Uint8Array(length) }));
  world.receive(alive({ node: "" }));
  equal(world.memberlist.nodeCount, 1);
  equal(world.memberlist.counters.malformed, 6);
  deepEqual(world.logger.matching("Ignoring").slice(-2), [
    "WARN memberlist: Ignoring an alive message for 'other' because its address has 17 bytes",
    "WARN memberlist: Ignoring an alive message for '' because its name is empty",
  ]);
});

Deno.test("alive: names and metadata of more than 512 bytes are malformed", () => {
  const world = new World({ isAnswering: true });
  world.receive(alive({ node: "n".repeat(513) }));
  world.receive(alive({ node: "\u00e9".repeat(257) }));
  world.receive(alive({ meta: new Uint8Array(513) }));
  equal(world.memberlist.nodeCount, 1);
  equal(world.memberlist.counters.malformed, 3);
  mergeState(world, [{ name: "n".repeat(513) }, { name: "m", meta: new Uint8Array(513) }, { name: "fine" }]);
  deepEqual(world.memberlist.nodes.map(({ name }) => name).sort(), ["fine", "me"]);
});

Deno.test("messages about a node with the longest name and metadata fit into a packet", () => {
  const name = "\u00e9".repeat(256);
  const accuser = "n".repeat(512);
  const keyring = new Keyring([new Uint8Array(32)]);
  const world = new World(WITHOUT_REFUTABLE_DEATHS);
  const sealed = new World({ keyring, options: { probeIntervalMs: 1e9, refutableDeaths: false } });
  const seal = (message: Uint8Array) => {
    const packet = new Uint8Array(message.length + 29);
    keyring.sealInto(packet, 0, message, new Uint8Array(0), sealed.random);
    return packet;
  };
  world.addNode("listener", 3);
  sealed.receive(seal(alive({ node: "listener" })));
  for (
    const message of [
      alive({
        node: name,
        meta: new Uint8Array(512),
        addr: new Uint8Array(16).fill(1),
        incarnation: 0xffffffff,
      }),
      suspect(name, 0xffffffff, accuser),
      dead(name, 0xffffffff, accuser),
    ]
  ) {
    world.receive(message);
    ok(world.gossipAbout(name, 200).length > 0);
    sealed.runFor(5000);
    const { gossips } = sealed.memberlist.counters;
    sealed.receive(seal(message));
    sealed.runFor(200);
    ok(sealed.memberlist.counters.gossips > gossips);
  }
});

Deno.test("suspect and dead: a sender's name of more than 512 bytes is malformed, and not passed on", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2);
  world.runFor(5000);
  world.receive(suspect("other", 1, "x".repeat(513)));
  world.receive(dead("other", 1, "x".repeat(513)));
  equal(node.status, NodeStatus.alive);
  equal(world.memberlist.counters.malformed, 2);
  deepEqual(world.gossipAbout("other"), []);
});

Deno.test("alive: a Vsn of 1 to 5 bytes is not passed on, because it crashes HashiCorp's agents (C.3.2)", () => {
  const world = new World({ isAnswering: true });
  world.addNode("bystander", 3);
  world.runFor(5000);
  world.transport.take();
  for (const length of [1, 2, 3, 4, 5]) world.receive(alive({ vsn: SERF_VSN.subarray(0, length) }));
  equal(world.memberlist.node("other"), undefined);
  equal(world.memberlist.counters.malformed, 5);
  deepEqual(world.gossipAbout("other"), []);
  ok(world.logger.matching("Failed to decode alive message").length > 0);
});

Deno.test("alive: invalid or missing versions are ignored (C.3.2, C.9)", () => {
  const world = new World({ isAnswering: true });
  for (const vsn of [[], [0, 0, 0, 0, 0, 0], [0, 5, 2, 2, 5, 5], [1, 0, 2, 2, 5, 5], [5, 1, 2, 2, 5, 5]]) {
    world.receive(alive({ vsn: Uint8Array.from(vsn) }));
  }
  equal(world.memberlist.nodeCount, 1);
  equal(world.memberlist.counters.nodesRefused, 5);
});

Deno.test("alive: only the first six version bytes are passed on", () => {
  const world = new World({ isAnswering: true });
  world.receive(alive({ vsn: Uint8Array.of(1, 5, 2, 2, 5, 5, 77) }));
  equal(world.gossipAbout("other")[0]!.alive!.vsn.length, 6);
});

Deno.test("alive: a known name at a new address or port is a conflict if the node still answers at its old address (C.3.4)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2);
  world.delegate.take();
  world.receive(alive({ incarnation: 9, addr: Uint8Array.of(127, 0, 0, 3) }));
  deepEqual(world.delegate.take(), []);
  world.runFor(1);
  world.receive(alive({ incarnation: 9, port: 7947 }));
  deepEqual(world.delegate.take(), ["conflict other 127.0.0.3:7946", "conflict other 127.0.0.2:7947"]);
  equal(node.incarnation, 1);
  equal(node.address.toString(), "127.0.0.2:7946");
  equal(world.memberlist.counters.conflicts, 2);
  deepEqual(world.logger.matching("Conflicting"), [
    "ERR memberlist: Conflicting address for other. Mine: 127.0.0.2:7946 Theirs: 127.0.0.3:7946 Old state: 0",
    "ERR memberlist: Conflicting address for other. Mine: 127.0.0.2:7946 Theirs: 127.0.0.2:7947 Old state: 0",
  ]);
});

Deno.test("alive: another node can take the name of one that left, after it has announced a higher incarnation (C.3)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2, 50);
  world.receive(dead("other", 50, "other"));
  world.delegate.take();
  world.transport.take();
  const moved = { addr: Uint8Array.of(127, 0, 0, 3), port: 8000 };
  world.receive(alive({ incarnation: 1, ...moved }));
  deepEqual(world.delegate.take(), [], "the message can be older than the leave");
  const [told] = world.takeMessages().filter(({ dead }) => dead?.node === "other");
  equal(told?.to, "127.0.0.3:8000");
  deepEqual(told?.dead, { incarnation: 50, node: "other", from: "other", refused: false });
  world.receive(alive({ incarnation: 51, ...moved }));
  deepEqual(world.delegate.take(), ["join other"]);
  equal(node.address.toString(), "127.0.0.3:8000");
  deepEqual(world.logger.matching("Updating"), [
    "INFO memberlist: Updating address for left or failed node other from 127.0.0.2:7946 to 127.0.0.3:8000",
  ]);
});

Deno.test("alive: the v4-mapped form of an address is not a conflict, and the most recently announced form is passed on", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2);
  world.delegate.take();
  const mapped = toV4Mapped(Uint8Array.of(127, 0, 0, 2));
  world.receive(alive({ incarnation: 2, addr: mapped }));
  deepEqual(world.delegate.take(), []);
  equal(world.memberlist.counters.conflicts, 0);
  deepEqual([...node.ip], [...mapped]);
  equal(node.address.toString(), "127.0.0.2:7946");
  deepEqual([...world.gossipAbout("other")[0]!.alive!.addr], [...mapped]);
  world.receive(alive({ incarnation: 1, addr: Uint8Array.of(127, 0, 0, 2) }));
  equal(node.ip.length, 16, "an older message changes nothing");
});

Deno.test("alive: a full table whose nodes have all answered refuses new nodes, but still accepts updates", () => {
  const { engine, membership } = createMembership(new NodeTable(new SeededRandom(1), 2));
  const message = { ...createAlive(), incarnation: 1, addr: Uint8Array.of(1, 2, 3, 4), vsn: SERF_VSN };
  membership.onAlive({ ...message, node: "a" });
  engine.table.change(engine.table.get("a")!, { hasAnswered: true });
  membership.onAlive({ ...message, node: "straw" });
  membership.onAlive({ ...message, node: "a", incarnation: 2 });
  deepEqual(engine.table.nodes.map(({ name }) => name).sort(), ["a", "me"]);
  equal(engine.table.get("a")!.incarnation, 2);
  equal(engine.counters.nodesRefused, 1);
});

Deno.test("alive about the local node: an echo or an older incarnation is ignored (C.3.7)", () => {
  const world = new World({ isAnswering: true });
  world.receive(alive({ ...ME, incarnation: 1 }));
  world.receive(alive({ ...ME, incarnation: 0, meta: Uint8Array.of(1) }));
  equal(world.memberlist.local.incarnation, 1);
  equal(world.memberlist.counters.refutes, 0);
});

Deno.test("alive about the local node: a message with different metadata, different versions or a higher incarnation is refuted (C.3.7, C.6)", () => {
  const world = new World({ isAnswering: true });
  world.receive(alive({ ...ME, incarnation: 60 }));
  equal(world.memberlist.local.incarnation, 61);
  world.receive(alive({ ...ME, incarnation: 61, meta: Uint8Array.of(1) }));
  equal(world.memberlist.local.incarnation, 62);
  world.receive(alive({ ...ME, incarnation: 62, vsn: Uint8Array.of(1, 5, 2, 2, 5, 4) }));
  equal(world.memberlist.local.incarnation, 63);
  equal(world.memberlist.healthScore, 3);
  equal(
    world.logger.matching("Replacing")[1],
    "INFO memberlist: Replacing outdated state for 'me' (127.0.0.1:7946) on other members",
  );
  deepEqual([...world.memberlist.local.meta], [0xff, 0x80]);
});

Deno.test("messages about the local node are refuted, even if the same message about another node would be malformed", () => {
  const forged = [
    alive({ ...ME, incarnation: 60, vsn: new Uint8Array(0) }),
    alive({ ...ME, incarnation: 60, vsn: Uint8Array.of(1, 5, 9, 2, 5, 5) }),
    alive({ ...ME, incarnation: 60, meta: new Uint8Array(513) }),
    suspect("me", 60, "x".repeat(513)),
    dead("me", 60, "x".repeat(513)),
  ];
  for (const message of forged) {
    const world = new World({ isAnswering: true });
    world.receive(message);
    equal(world.memberlist.local.incarnation, 61);
    deepEqual([...world.memberlist.local.meta], [0xff, 0x80]);
  }
});

Deno.test("alive about the local node: the v4-mapped form of its address is not a conflict", () => {
  const world = new World({ isAnswering: true });
  world.receive(alive({ ...ME, addr: toV4Mapped(ME.addr), incarnation: 4 }));
  equal(world.memberlist.counters.conflicts, 0);
  equal(world.memberlist.local.incarnation, 5);
  equal(world.memberlist.local.ip.length, 4, "our own announcement stays as it is");
});

Deno.test("alive about the local node: a different address is a name conflict if a node answers there (C.3.4, D.10)", () => {
  const world = new World({ isAnswering: true });
  world.delegate.take();
  world.receive(alive({ ...ME, addr: Uint8Array.of(127, 0, 0, 8), incarnation: 60 }));
  world.runFor(1);
  deepEqual(world.delegate.take(), ["conflict me 127.0.0.8:7946"]);
  equal(world.memberlist.local.incarnation, 1);
});

Deno.test("suspect: an alive node becomes suspect without an event, and the message is passed on (C.4)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2, 3);
  world.delegate.take();
  world.receive(suspect("other", 5, "x"));
  equal(node.status, NodeStatus.suspect);
  equal(node.incarnation, 5);
  deepEqual(world.delegate.take(), []);
  const [message] = world.gossipAbout("other");
  deepEqual(message!.suspect, { incarnation: 5, node: "other", from: "x", refused: false });
});

Deno.test("suspect: unknown nodes, older incarnations and dead nodes are ignored (C.4)", () => {
  const world = new World(WITHOUT_REFUTABLE_DEATHS);
  const node = world.addNode("other", 2, 3);
  world.receive(suspect("nobody", 1, "x"));
  equal(world.memberlist.nodeCount, 2);
  world.receive(suspect("other", 2, "x"));
  equal(node.status, NodeStatus.alive);
  world.receive(suspect("other", 3, "x"));
  world.receive(dead("other", 3, "x"));
  world.receive(suspect("other", 9, "x"));
  equal(node.status, NodeStatus.dead);
  equal(node.incarnation, 3);
});

Deno.test("a suspect message about the local node is refuted unless its incarnation is outdated (C.4, C.6)", () => {
  const world = new World({ isAnswering: true });
  world.addNode("other", 2);
  world.runFor(5000);
  world.receive(suspect("me", 0, "x"));
  equal(world.memberlist.counters.refutes, 0);
  world.receive(suspect("me", 1, "x"));
  equal(world.memberlist.local.incarnation, 2);
  equal(world.memberlist.local.status, NodeStatus.alive);
  deepEqual(world.logger.matching("Refuting"), ["WARN memberlist: Refuting a suspect message (from: x)"]);
  equal(world.gossipAbout("me")[0]!.alive!.incarnation, 2);
});

Deno.test("suspicion: among three nodes the suspect is declared dead after 4 s (C.7)", () => {
  const world = new World({ options: { probeIntervalMs: 1000 } });
  const node = world.addNode("other", 2);
  world.addNode("third", 3);
  world.delegate.take();
  world.receive(suspect("other", 1, "x"));
  world.runFor(3999);
  equal(node.status, NodeStatus.suspect);
  world.runFor(2);
  equal(node.status, NodeStatus.dead);
  deepEqual(world.delegate.take(), ["leave other"]);
  ok(
    world.logger.lines.includes(
      "INFO memberlist: Marking other as failed, suspect timeout reached (0 peer confirmations)",
    ),
  );
  const deaths = world.gossipAbout("other", 400);
  deepEqual(deaths[0]!.dead, { incarnation: 1, node: "other", from: "me", refused: false });
});

Deno.test("suspicion: a confirmation shortens the timeout and is passed on, and each member counts only once (C.7)", () => {
  const world = new World({ isAnswering: true });
  world.silent.add("other");
  const node = world.addNode("other", 2);
  for (let i = 3; i < 10; i++) world.addNode(`n${i}`, i);
  world.runFor(4000);
  world.receive(suspect("other", 1, "a"));
  world.receive(suspect("other", 1, "a"));
  equal(node.suspicion!.confirmations, 0);
  const startMs = world.clock.nowMs();
  equal(node.suspicion!.deadlineMs - startMs, 24_000);
  world.gossipAbout("other", 1000);
  world.receive(suspect("other", 1, "b"));
  equal(world.gossipAbout("other", 1000)[0]!.suspect!.from, "b");
  world.receive(suspect("other", 1, "c"));
  equal(node.suspicion!.deadlineMs - startMs, 4000);
  world.receive(suspect("other", 1, "d"));
  equal(node.suspicion!.confirmations, 2);
  world.runFor(startMs + 4001 - world.clock.nowMs());
  equal(node.status, NodeStatus.dead);
});

Deno.test("suspicion: if a confirmation moves the deadline into the past, the node still gets one more probe timeout", () => {
  const world = new World({ isAnswering: true });
  world.silent.add("other");
  const node = world.addNode("other", 2);
  for (let i = 3; i < 10; i++) world.addNode(`n${i}`, i);
  world.receive(suspect("other", 1, "a"));
  world.runFor(15_000);
  world.receive(suspect("other", 1, "b"));
  world.receive(suspect("other", 1, "c"));
  world.runFor(499);
  equal(node.status, NodeStatus.suspect);
  world.runFor(2);
  equal(node.status, NodeStatus.dead);
});

Deno.test("suspicion: a newer alive message ends the suspicion and its timer (C.3.6)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2);
  world.receive(suspect("other", 1, "x"));
  world.receive(alive({ incarnation: 1 }));
  equal(node.status, NodeStatus.suspect, "the same incarnation does not clear it");
  world.delegate.take();
  world.receive(alive({ incarnation: 2 }));
  equal(node.status, NodeStatus.alive);
  equal(node.suspicion, undefined);
  deepEqual(world.delegate.take(), [], "it was never gone");
  equal(world.memberlist.aliveCount, 2);
});

Deno.test("dead: alive and suspect nodes become dead, with an event, and the message is passed on (C.5)", () => {
  const world = new World(WITHOUT_REFUTABLE_DEATHS);
  world.addNode("listener", 3);
  const node = world.addNode("other", 2, 3);
  world.delegate.take();
  world.receive(dead("other", 2, "x"));
  equal(node.status, NodeStatus.alive, "an older incarnation is dead");
  world.receive(suspect("other", 3, "x"));
  world.receive(dead("other", 4, "x"));
  equal(node.status, NodeStatus.dead);
  equal(node.suspicion, undefined);
  equal(node.incarnation, 4);
  deepEqual(world.delegate.take(), ["leave other"]);
  deepEqual(world.gossipAbout("other")[0]!.dead, {
    incarnation: 4,
    node: "other",
    from: "x",
    refused: false,
  });
  world.receive(dead("other", 9, "y"));
  equal(node.incarnation, 4, "the dead do not die again");
  deepEqual(world.delegate.take(), []);
});

Deno.test("a dead message that a node sends about itself marks it as left (C.5)", () => {
  const world = new World({ isAnswering: true });
  const node = world.addNode("other", 2);
  world.receive(dead("other", 1, "other"));
  equal(node.status, NodeStatus.left);
});

Deno.test("dead: unknown nodes are not added (C.5)", () => {
  const world = new World({ isAnswering: true });
  world.receive(dead("nobody", 1, "x"));
  equal(world.memberlist.nodeCount, 1);
});

Deno.test("dead: a dead node can rejoin only with a higher incarnation", () => {
  const world = new World(WITHOUT_REFUTABLE_DEATHS);
  const node = world.addNode("other", 2, 4);
  world.receive(suspect("other", 4, "x"));
  world.receive(dead("other", 4, "x"));
  world.delegate.take();
  world.receive(alive({ incarnation: 4 }));
  equal(node.status, NodeStatus.dead);
  world.receive(alive({ incarnation: 5 }));
  equal(node.status, NodeStatus.alive);
  deepEqual(world.delegate.take(), ["join other"]);
});

Deno.test("a dead message about the local node is refuted with the next higher incarnation (C.6)", () => {
  const world = new World({ isAnswering: true });
  world.addNode("other", 2);
  world.receive(dead("me", 50, "x"));
  equal(world.memberlist.local.incarnation, 51);
  equal(world.memberlist.healthScore, 1);
  deepEqual(world.logger.matching("Refuting"), ["WARN memberlist: Refuting a dead message (from: x)"]);
  equal(world.gossipAbout("me")[0]!.alive!.incarnation, 51);
});

Deno.test("a node that returns after its own leave refutes it without a warning", () => {
  const world = new World({ isAnswering: true });
  world.receive(dead("me", 50, "me"));
  world.receive(suspect("me", 60, "me"));
  deepEqual(world.logger.matching("Refuting"), [
    "INFO memberlist: Refuting a dead message (from: me)",
    "INFO memberlist: Refuting a suspect message (from: me)",
  ]);
});

Deno.test("a refutation replaces queued messages about the local node (C.6)", () => {
  const world = new World({ isAnswering: true });
  world.addNode("other", 2);
  for (let incarnation = 1; incarnation < 20; incarnation++) world.receive(suspect("me", incarnation, "x"));
  world.transport.take();
  world.runFor(200);
  const own = world.takeMessages().filter(({ alive }) => alive?.node === "me");
  ok(own.length > 0);
  for (const { alive } of own) equal(alive!.incarnation, 20);
});

Deno.test("refute: the incarnation stays at the maximum of u32, and does not wrap to 0", () => {
  const world = new World({ isAnswering: true });
  world.addNode("other", 2);
  world.receive(dead("me", 0xffffffff, "x"));
  equal(world.memberlist.local.incarnation, 0xffffffff);
  world.receive(suspect("me", 0xffffffff, "x"));
  equal(world.memberlist.local.incarnation, 0xffffffff);
  equal(world.memberlist.local.status, NodeStatus.alive);
  equal(world.gossipAbout("me")[0]!.alive!.incarnation, 0xffffffff);
});

Deno.test("a node with the incarnation u32 max can become suspect and dead", () => {
  const world = new World({ isAnswering: true });
  world.silent.add("other");
  const node = world.addNode("other", 2, 0xffffffff);
  world.receive(suspect("other", 0xffffffff, "x"));
  world.runFor(5000);
  equal(node.status, NodeStatus.dead);
});

Deno.test("push/pull: unknown nodes are added if they are alive (C.8)", () => {
  const world = new World({ isAnswering: true });
  mergeState(world, [
    { name: "a", addr: Uint8Array.of(127, 0, 0, 2) },
    { name: "d", state: NodeStatus.dead },
    { name: "l", state: NodeStatus.left },
    { name: "s", state: NodeStatus.suspect },
    { name: "odd", state: 17 },
  ]);
  deepEqual(world.memberlist.nodes.map(({ name }) => name).sort(), ["a", "me"]);
});

Deno.test("push/pull: a live node that the peer lists as dead or left is only suspected (C.8)", () => {
  const world = new World({ isAnswering: true });
  const states = { d: NodeStatus.dead, s: NodeStatus.suspect, l: NodeStatus.left };
  for (const name of Object.keys(states)) world.receive(alive({ node: name }));
  mergeState(world, Object.entries(states).map(([name, state]) => ({ name, state })));
  for (const name of Object.keys(states)) equal(world.node(name).status, NodeStatus.suspect);
  equal(world.gossipAbout("d", 400)[0]!.suspect!.from, "me");
});

Deno.test("push/pull: if the peer lists the restarted local node as dead or left, the node refutes this with the next higher incarnation (C.6)", () => {
  const world = new World({ isAnswering: true });
  mergeState(world, [{
    name: "me",
    addr: Uint8Array.of(127, 0, 0, 1),
    incarnation: 7,
    state: NodeStatus.dead,
  }]);
  equal(world.memberlist.local.incarnation, 8);
  mergeState(world, [{
    name: "me",
    addr: Uint8Array.of(127, 0, 0, 1),
    incarnation: 9,
    state: NodeStatus.left,
  }]);
  equal(world.memberlist.local.incarnation, 10);
  equal(world.memberlist.local.status, NodeStatus.alive);
});

Deno.test("push/pull: if the peer lists the restarted local node as alive with a higher incarnation, the node refutes this", () => {
  const world = new World({ isAnswering: true });
  mergeState(world, [{ name: "me", addr: Uint8Array.of(127, 0, 0, 1), incarnation: 5 }]);
  equal(world.memberlist.local.incarnation, 6);
});

Deno.test("after a leave, messages about the local node are ignored (C.3.1)", () => {
  const world = new World({ isAnswering: true });
  world.addNode("other", 2);
  world.memberlist.leave(5000, () => {});
  world.receive(alive({ ...ME, incarnation: 60 }));
  world.receive(suspect("me", 60, "x"));
  world.receive(dead("me", 60, "x"));
  equal(world.memberlist.local.status, NodeStatus.left);
  equal(world.memberlist.local.incarnation, 1);
  equal(world.memberlist.counters.refutes, 0);
});

Deno.test("dead: a delayed alive message does not revive a node that has since left again", () => {
  for (const from of ["other", "third"]) {
    const world = new World(WITHOUT_REFUTABLE_DEATHS);
    world.addNode("other", 2, 1);
    world.receive(dead("other", 1, from));
    world.delegate.take();
    world.receive(dead("other", 2, "other"));
    world.receive(alive({ incarnation: 2 }));
    deepEqual(world.delegate.take(), []);
    world.receive(alive({ incarnation: 3 }));
    deepEqual(world.delegate.take(), ["join other"]);
  }
});

Deno.test("dead: a report about a suspected node is passed on only if it has a higher incarnation", () => {
  const world = new World({ options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0 } });
  world.addNode("other", 2, 3);
  world.receive(suspect("other", 3, "x"));
  world.runFor(5000);
  world.receive(dead("other", 3, "y"));
  deepEqual(world.gossipAbout("other"), []);
  world.receive(dead("other", 4, "y"));
  deepEqual(world.gossipAbout("other")[0]!.suspect, {
    incarnation: 4,
    node: "other",
    from: "y",
    refused: false,
  });
});

Deno.test("each change of status records its reason, and is counted in the metrics", () => {
  const cases: [(world: World) => void, object, string][] = [
    [(world) => world.receive(suspect("other", 1, "x")), { kind: "reported", by: "x" }, "suspect"],
    [(world) => world.receive(dead("other", 1, "x")), { kind: "reported", by: "x" }, "suspect"],
    [(world) => world.runFor(2_000), { kind: "unanswered", by: "me" }, "suspect"],
    [(world) => world.memberlist.suspect("other"), { kind: "doubted", by: "me" }, "suspect"],
    [(world) => mergeState(world, [{ state: NodeStatus.dead }]), { kind: "listedGone", by: "me" }, "suspect"],
    [(world) => world.receive(dead("other", 1, "other")), { kind: "farewell", by: "other" }, "dead"],
    [(world) => world.receive(alive({ incarnation: 2 })), { kind: "announced" }, "alive"],
  ];
  for (const [change, reason, metric] of cases) {
    const world = new World();
    const node = world.addNode("other", 2);
    world.metrics.entries.length = 0;
    change(world);
    deepEqual(node.reason, reason);
    deepEqual(world.metrics.valuesOf(`memberlist.msg.${metric}`), [1]);
    deepEqual(world.logger.matching("its process has ended"), []);
  }
});

Deno.test("suspicions, refutations and incompatible versions are recorded for the diagnosis", () => {
  const world = new ObservedWorld();
  for (let i = 2; i < 6; i++) world.addNode(i === 2 ? "other" : `n${i}`, i);
  for (const from of ["x", "x", "y"]) world.receive(suspect("other", 1, from));
  for (const incarnation of [2, 3]) world.receive(alive({ incarnation }));
  world.receive(alive({ node: "new", vsn: Uint8Array.of(1, 9, 9, 2, 5, 5) }));
  deepEqual(world.observations, [
    "onSuspicion other x",
    "onSuspicion other y",
    "onRefutation other",
    "onRefusal version 127,0,0,2 new",
  ]);
  equal(world.logger.matching("'new' because protocol version(s) are wrong: [1 9 9 2 5 5]").length, 1);
});

Deno.test("alive: a return is counted only for a dead node, and a plain update does not reset the time of the last status change", () => {
  const cases = [[[], 0, 0], [[suspect("other", 1, "x")], 0, 10], [[dead("other", 1, "other")], 0, 10], [
    [dead("other", 1, "x")],
    1,
    10,
  ]] as const;
  for (const [messages, returns, changedMs] of cases) {
    const world = new World(WITHOUT_REFUTABLE_DEATHS);
    const node = world.addNode("other", 2);
    for (const message of messages) world.receive(message);
    world.runFor(10);
    world.receive(alive({ incarnation: 2 }));
    deepEqual([world.memberlist.counters.returns, node.statusChangeMs], [returns, changedMs]);
  }
});

Deno.test("alive: a refutation is passed on at once, but a join waits for the next round of gossip", () => {
  const world = new World({ options: { probeIntervalMs: 1e9, gossipIntervalMs: 1e6 } });
  world.addNode("listener", 3);
  world.runFor(1_000);
  world.addNode("other", 2);
  deepEqual(world.gossipAbout("other"), []);
  world.receive(alive({ incarnation: 2 }));
  ok(world.gossipAbout("other").length > 0);
});

Deno.test("outdated suspect and dead messages cause a ping only if another member has missed a leave", () => {
  const cases = [
    [suspect("left", 2, "peer"), ["left"]],
    [suspect("left", 2, "me"), []],
    [suspect("failed", 2, "peer"), []],
    [suspect("peer", 1, "peer"), []],
    [dead("me", 0, "peer"), []],
  ] as const;
  for (const [message, pinged] of cases) {
    const world = new World({
      options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0, refutableDeaths: false },
    });
    ["peer", "left", "failed"].forEach((name, i) => world.addNode(name, i + 2, 2));
    world.receive(dead("left", 2, "left"));
    world.receive(dead("failed", 2, "peer"));
    world.runFor(5_000);
    world.transport.take();
    world.receive(message);
    world.runFor(100);
    deepEqual(world.takeMessages().map(({ ping }) => ping?.node), pinged);
  }
});

Deno.test("push/pull: Serf learns which nodes the received state lists as left, with their incarnations", () => {
  const world = new World();
  const listed: unknown[] = [];
  Object.assign(world.delegate, { onListedLeft: (...values: unknown[]) => listed.push(values) });
  mergeState(world, [{ name: "d", state: NodeStatus.dead }, {
    name: "l",
    state: NodeStatus.left,
    incarnation: 4,
  }]);
  deepEqual(listed, [["l", 4]]);
});

Deno.test("dead: with suspicionMult 0, a report applies at once", () => {
  const world = new World({ options: { suspicionMult: 0 } });
  const node = world.addNode("other", 2);
  world.receive(dead("other", 1, "x"));
  equal(node.status, NodeStatus.dead);
});

Deno.test("alive: a full table evicts a node that never answered, ends its suspicion, and is searched once per second", () => {
  const { engine, membership } = createMembership(new NodeTable(new SeededRandom(1), 2));
  const { clock, table } = engine;
  const message = { ...createAlive(), incarnation: 1, addr: Uint8Array.of(127, 0, 0, 2), vsn: SERF_VSN };
  membership.onAlive({ ...message, node: "a" });
  membership.onSuspect({ node: "a", incarnation: 1, from: "x", refused: false });
  table.change(table.get("a")!, { hasAnswered: true });
  membership.onAlive({ ...message, node: "b" });
  table.change(table.get("a")!, { hasAnswered: false });
  clock.runFor(999);
  membership.onAlive({ ...message, node: "c" });
  clock.runFor(1);
  membership.onAlive({ ...message, node: "d" });
  clock.runFor(60_000);
  deepEqual((engine.delegate as RecordingDelegate).take(), ["join me", "join a", "evict a", "join d"]);
  deepEqual(table.nodes.map(({ name }) => name).sort(), ["d", "me"]);
  deepEqual([engine.counters.nodesRefused, engine.counters.nodesEvicted], [2, 1]);
  deepEqual((engine.logger as RecordingLogger).matching("is full"), [
    "WARN memberlist: The node table is full (2): all its nodes have answered a ping, so new nodes are ignored",
  ]);
});
