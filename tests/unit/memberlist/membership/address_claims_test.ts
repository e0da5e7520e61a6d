/** A message gives a node another address than the known one. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { Address } from "../../../../lib/base/address.ts";
import { parseNetwork } from "../../../../lib/base/ip_network.ts";
import { Timer } from "../../../../lib/base/timer_heap.ts";
import {
  ack,
  alive,
  compound,
  dead,
  failExchange,
  nack,
  pushPull,
  suspect,
  World,
} from "../../../support/fakes/memberlist.ts";
import { ObservedWorld } from "../worlds.ts";

const NEW = Uint8Array.of(127, 0, 0, 3);
const OLD_ADDRESS = "127.0.0.2:7946";
const NEW_ADDRESS = "127.0.0.3:7946";

/** Creates a member that knows `other` at 127.0.0.2 with incarnation 5, and does nothing by itself. */
function createWorld(options = {}): World {
  const world = new World({ options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0, ...options } });
  world.addNode("other", 2, 5);
  for (let host = 11; host <= 15; host++) world.addNode(`n${host}`, host);
  world.runFor(60_000);
  world.takeMessages();
  world.delegate.take();
  return world;
}

const claim = (incarnation = 6, addr = NEW) => alive({ incarnation, addr });

/** The pings for `other` that were sent to its old address since the last call. */
function pingsSent(world: World): number {
  return world.takeMessages().filter(({ ping, to }) => ping?.node === "other" && to === OLD_ADDRESS).length;
}

Deno.test("address claim: a move is accepted if the old address does not answer for two probe timeouts", () => {
  const world = createWorld();
  world.receive(claim());
  world.runFor(999);
  equal(world.node("other").address.toString(), OLD_ADDRESS);
  const sent = world.takeMessages();
  equal(sent.filter(({ ping, to }) => ping?.node === "other" && to === OLD_ADDRESS).length, 4);
  const requests = sent.filter(({ indirectPing }) => indirectPing !== undefined);
  equal(new Set(requests.map(({ to }) => to)).size, 3);
  ok(requests.every(({ indirectPing }) => indirectPing!.node === "other" && indirectPing!.target[3] === 2));
  equal(world.transport.exchanges.length, 1);
  world.runFor(1);
  const { address, incarnation, status, hasAnswered } = world.node("other");
  deepEqual([address.toString(), incarnation, status, hasAnswered], [
    NEW_ADDRESS,
    6,
    NodeStatus.alive,
    false,
  ]);
  deepEqual(world.delegate.take(), ["leave other", "join other"]);
  equal(world.memberlist.counters.conflicts, 0);
  equal(world.logger.matching(`node other from ${OLD_ADDRESS} to ${NEW_ADDRESS}`).length, 1);
});

Deno.test("address claim: one probe timeout is enough if the node is dead, or if its process is not at the address", () => {
  for (const kind of ["dead", "refused", "closed"] as const) {
    const world = createWorld({ refutableDeaths: false });
    if (kind === "dead") world.receive(dead("other", 5, "n11"));
    world.delegate.take();
    world.receive(claim());
    if (kind !== "dead") failExchange(world.transport.exchanges[0]!, new TransportError(kind, kind));
    world.runFor(499);
    // HashiCorp's agents do not tell the process that they look for another address, so it would answer them.
    const helpers = world.takeMessages().filter(({ indirectPing }) => indirectPing !== undefined);
    equal(helpers.length, kind === "closed" ? 0 : 3);
    deepEqual(world.delegate.take(), []);
    world.runFor(1);
    deepEqual(world.delegate.take(), kind === "dead" ? ["join other"] : ["leave other", "join other"]);
  }
});

Deno.test("address claim: it is a name conflict if the old address answers directly, through another member, or over TCP", () => {
  const answers: ((world: World, seqNo: number) => void)[] = [
    (world, seqNo) => world.receive(ack(seqNo)),
    (world, seqNo) => world.receive(ack(seqNo), "127.0.0.11"),
    (world) => world.transport.exchanges[0]!.sink.onReply(ack(0)),
  ];
  for (const answer of answers) {
    const world = createWorld();
    world.receive(claim());
    const { seqNo } = world.takeMessages().find(({ ping }) => ping !== undefined)!.ping!;
    world.receive(nack(seqNo));
    world.runFor(990);
    answer(world, seqNo);
    world.runFor(10_000);
    deepEqual(world.delegate.take(), ["conflict other 127.0.0.3:7946"]);
    equal(world.node("other").address.toString(), OLD_ADDRESS);
  }
});

Deno.test("address claim: a flood of forged claims causes only one check of an address every three seconds", () => {
  const world = createWorld();
  world.transport.onSent = (packet) => world.answer(packet);
  for (let i = 0; i < 600; i++) {
    world.receive(claim(6 + i, Uint8Array.of(127, 0, 1, i)));
    world.runFor(10);
  }
  equal(pingsSent(world), 2);
  equal(world.memberlist.sizes.pings, 0);
});

Deno.test("address claim: claims about very many nodes cause at most 128 checks at the same time", () => {
  const world = createWorld();
  for (let i = 0; i < 200; i++) world.receive(alive({ node: `m${i}`, addr: Uint8Array.of(127, 0, 1, i) }));
  world.transport.exchanges.length = 0;
  for (let i = 0; i < 200; i++) {
    world.receive(alive({ node: `m${i}`, addr: Uint8Array.of(127, 0, 2, i), incarnation: 2 }));
  }
  equal(world.transport.exchanges.length, 128);
  equal(world.memberlist.counters.overLimit, 72);
  world.memberlist.stop();
  equal(world.memberlist.sizes.pings, 0);
});

Deno.test("address claim: a process with an old incarnation learns the known one, so that it can announce a higher one", () => {
  const world = createWorld();
  world.receive(claim(1));
  const [message, ...more] = world.takeMessages();
  equal(more.length, 0);
  equal(message!.to, NEW_ADDRESS);
  deepEqual(message!.suspect, { node: "other", incarnation: 5, from: "me", refused: false });
  for (let i = 0; i < 100; i++) world.receive(claim(1));
  equal(world.takeMessages().length, 31);
});

Deno.test("address claim: the claim is gossiped at once, and the newest one counts", () => {
  const world = createWorld();
  world.receive(claim(6));
  world.receive(claim(8, Uint8Array.of(127, 0, 0, 4)));
  world.receive(claim(6));
  world.runFor(200);
  const gossip = world.takeMessages().flatMap(({ alive }) =>
    alive?.node === "other" ? [alive.incarnation] : []
  );
  ok(gossip.length > 0 && gossip.every((incarnation) => incarnation === 8));
  world.runFor(800);
  equal(world.node("other").address.toString(), "127.0.0.4:7946");
});

/** The receivers of claims about `other` since the last call. */
function claimReceivers(world: World): string[] {
  return world.takeMessages().flatMap(({ alive, to }) => alive?.node === "other" ? [to!] : []);
}

// HashiCorp's agent starts a vote for each copy. Of two simultaneous votes, it can lose one without any response.
Deno.test("address claim: a claim is gossiped to the other members at once, but never to the old address", () => {
  const world = createWorld();
  const receivers = new Set<string>();
  for (let i = 0; i < 30; i++) {
    world.receive(claim(6 + i));
    world.runFor(10);
    const first = claimReceivers(world);
    ok(first.length >= 2, `${first}`);
    // The answer of the known address ends the check, so the node does not move.
    world.transport.exchanges.at(-1)!.sink.onReply(ack(0));
    world.runFor(5_000);
    for (const to of [...first, ...claimReceivers(world)]) receivers.add(to);
  }
  deepEqual([...receivers].sort(), [11, 12, 13, 14, 15].map((host) => `127.0.0.${host}:7946`));
});

Deno.test("address claim: pings to the only other member do not carry the claim, and a later member does not get it", () => {
  const world = new World({ options: { pushPullIntervalMs: 0 } });
  world.transport.onSent = (packet) => world.answer(packet);
  world.addNode("other", 2, 5);
  world.runFor(60_000);
  world.takeMessages();
  world.receive(claim());
  world.runFor(10_000);
  world.addNode("later", 11);
  world.runFor(10_000);
  deepEqual(claimReceivers(world), []);
});

Deno.test("address claim: the local node refutes a claim to its name, without reporting a conflict, if the claimed address does not answer", () => {
  const world = createWorld();
  world.receive(alive({ node: "me", addr: NEW, incarnation: 7 }));
  world.runFor(1_000);
  deepEqual(world.delegate.take(), []);
  equal(world.memberlist.local.incarnation, 8);
  world.receive(alive({ node: "me", addr: NEW, incarnation: 7 }));
  world.runFor(1_000);
  equal(world.memberlist.local.incarnation, 8);
});

Deno.test("checkNamesake() reports a node with the local name only after the whole packet with its ack is handled", () => {
  const world = createWorld();
  const results: boolean[] = [];
  const address = Address.fromBytes(NEW, 7946)!;
  world.memberlist.checkNamesake(address, (isRunning) => {
    results.push(isRunning);
    world.memberlist.stop();
  });
  const { seqNo, at } = world.takeMessages().find(({ to }) => to === NEW_ADDRESS)!.ping!;
  equal(at, NEW_ADDRESS, "so that this agent does not answer its own ping");
  world.receive(compound(ack(seqNo), suspect("other", 5, "n11"), suspect("other", 5, "n12")));
  deepEqual(results, []);
  world.runFor(1);
  deepEqual(results, [true]);
  equal(world.memberlist.local.incarnation, 1);
});

Deno.test("checkNamesake(): if no node answers, the local node announces itself with a higher incarnation", () => {
  const world = createWorld();
  const results: boolean[] = [];
  world.memberlist.checkNamesake(Address.fromBytes(NEW, 7946)!, (isRunning) => results.push(isRunning));
  world.runFor(1_001);
  deepEqual(results, [false]);
  equal(world.memberlist.local.incarnation, 2);
});

Deno.test("address claim: a second address that claims the same incarnation is told to raise it, but a repeated claim is not", () => {
  const world = createWorld();
  world.receive(claim(6));
  world.takeMessages();
  world.receive(claim(6));
  world.receive(alive({ incarnation: 6, addr: NEW, port: 8000 }));
  deepEqual(world.takeMessages().map(({ to, suspect }) => [to, suspect?.incarnation]), [[
    "127.0.0.3:8000",
    6,
  ]]);
});

Deno.test("address claim: members that move at the same time are all gossiped, and keep their metadata and versions", () => {
  const world = createWorld();
  for (const node of ["other", "n11"]) {
    const packet = alive({ node, incarnation: 6, addr: NEW, meta: Uint8Array.of(1, 2) });
    world.receive(packet);
    packet.fill(0xee); // The transport reuses its buffer.
  }
  world.runFor(200);
  deepEqual(
    new Set(world.takeMessages().flatMap(({ alive }) => alive?.node ?? [])),
    new Set(["other", "n11"]),
  );
  world.runFor(800);
  deepEqual([[...world.node("other").meta], world.node("other").versions.pMax], [[1, 2], 5]);
});

Deno.test("address claim: an agent that is unhealthy or was just paused accepts a move only if the new address answers", () => {
  for (const doubt of ["unhealthy", "paused"]) {
    for (const isThere of [true, false]) {
      const world = new World({ options: { pushPullIntervalMs: 0, suspicionMult: 100 }, canPause: true });
      world.runFor(2_000);
      world.addNode("other", 2, 5);
      if (doubt === "paused") world.pause(5_000);
      else world.receive(suspect("me", 1, "x"));
      world.receive(claim());
      world.runFor(1_010);
      const { seqNo } = world.takeMessages().find(({ to }) => to === NEW_ADDRESS)!.ping!;
      if (isThere) world.receive(ack(seqNo));
      world.runFor(500);
      equal(world.node("other").address.toString(), isThere ? NEW_ADDRESS : OLD_ADDRESS, doubt);
      world.takeMessages();
      world.receive(claim());
      equal(pingsSent(world), isThere ? 0 : 1, "a claim that was dropped is checked again");
    }
  }
});

Deno.test("address claim: a name conflict is recorded, unless the known member has left during the check", () => {
  for (const hasLeft of [false, true]) {
    const world = new ObservedWorld();
    world.addNode("other", 2, 5);
    world.receive(claim());
    if (hasLeft) world.receive(dead("other", 5, "other"));
    world.transport.exchanges[0]!.sink.onReply(ack(0));
    deepEqual(world.observations, hasLeft ? [] : [`onNameConflict other ${OLD_ADDRESS} ${NEW_ADDRESS}`]);
    world.memberlist.stop();
    equal(world.clock.armedCount, 0);
  }
});

Deno.test("address claim: claims about the local node are checked one at a time, even if it is unhealthy, and never gossiped", () => {
  const world = createWorld();
  world.receive(suspect("me", 1, "x"));
  for (const incarnation of [7, 20]) world.receive(alive({ node: "me", addr: NEW, incarnation }));
  world.runFor(1_000);
  equal(world.memberlist.local.incarnation, 8);
  equal(world.takeMessages().some(({ alive }) => alive?.addr[3] === NEW[3]), false);
});

/** A member of a cluster of seven that has moved, and has just found its old address empty. */
function moved(): { world: World; pushPulls: string[] } {
  const world = new World({
    isAnswering: true,
    options: { pushPullIntervalMs: 0, gossipToTheDeadMs: 10_000 },
  });
  for (let host = 11; host <= 16; host++) world.addNode(`n${host}`, host);
  const pushPulls: string[] = [];
  world.transport.onOpened = (exchange) => {
    if (world.answerStream(exchange)) return true;
    pushPulls.push(exchange.to);
    world.clock.arm(new Timer(() => exchange.sink.onReply(pushPull([]))), 1);
    return true;
  };
  world.silent.add("me");
  world.memberlist.moveTo(Address.fromBytes(NEW, 7946)!);
  world.runFor(600);
  return { world, pushPulls };
}

Deno.test("moveTo(): the agent catches up once, and repeats its address every 5 s until HashiCorp's agents have forgotten the old one", () => {
  const { world, pushPulls } = moved();
  // Twice gossipToTheDeadMs and one round of probes are 27 s.
  const isAnnounced = Array.from({ length: 8 }, () => world.gossipAbout("me", 5_000).length > 0);
  deepEqual(isAnnounced, [true, true, true, true, true, true, true, false]);
  world.receive(alive({ node: "me", addr: Uint8Array.of(127, 0, 0, 1) }));
  deepEqual(
    world.gossipAbout("me", 10_000),
    [],
    "a late message with the old address does not start this again",
  );
  equal(pushPulls.length, 1);
});

Deno.test("moveTo(): the agent stops announcing its new address after leave() or stop()", () => {
  const { world } = moved();
  world.memberlist.leave(1_000, () => {});
  equal(world.gossipAbout("me", 10_000).some(({ alive }) => alive !== undefined), false);
  const { world: stopped } = moved();
  stopped.memberlist.stop();
  equal(stopped.clock.armedCount, 0);
});

Deno.test("address claim: the leave event of a member that has moved gives the move as its reason", () => {
  const world = createWorld();
  const reasons: string[] = [];
  world.delegate.onLeave = ({ reason }) => void reasons.push(reason.kind);
  world.receive(claim());
  world.runFor(1_000);
  deepEqual(reasons, ["moved"]);
});

Deno.test("address claim: news that arrives during the check is not overwritten by the claim", () => {
  const third = Uint8Array.of(127, 0, 0, 4);
  const cases = [
    [[alive({ incarnation: 9 })], OLD_ADDRESS],
    // The claim is still newer, but nobody has checked the third address yet.
    [[dead("other", 5, "other"), claim(6, third)], "127.0.0.4:7946"],
  ] as const;
  for (const [news, address] of cases) {
    const world = createWorld();
    world.receive(claim(8));
    for (const message of news) world.receive(message);
    world.runFor(1_000);
    equal(world.node("other").address.toString(), address);
  }
});

Deno.test("address claim: a member that is forgotten during the check joins at its new address", () => {
  const options = { probeIntervalMs: 100, gossipToTheDeadMs: 1, leftMemoryMs: 1, pushPullIntervalMs: 0 };
  const world = new World({ options, local: { address: Address.fromHost("10.0.0.1", 7946) } });
  world.addNode("other", 2, 5);
  world.receive(claim());
  world.receive(dead("other", 5, "other"));
  world.runFor(900);
  equal(world.memberlist.node("other"), undefined);
  world.runFor(100);
  equal(world.node("other").address.toString(), NEW_ADDRESS);
});

Deno.test("address claim: an old incarnation is not corrected at an address that another live member uses", () => {
  for (const hasLeft of [false, true]) {
    const world = createWorld();
    if (hasLeft) world.receive(dead("n11", 1, "n11"));
    world.receive(claim(1, Uint8Array.of(127, 0, 0, 11)));
    deepEqual(world.takeMessages().map(({ suspect }) => suspect?.node), hasLeft ? ["other"] : []);
  }
});

Deno.test("address claim: a push/pull that lists the local node as dead is a claim only if it has another address", () => {
  for (const [host, pinged] of [[3, [NEW_ADDRESS]], [1, []]] as const) {
    const world = createWorld();
    const entry = { name: "me", addr: Uint8Array.of(127, 0, 0, host), state: NodeStatus.dead };
    world.exchange(Address.fromHost("127.0.0.11", 7946), pushPull([entry]));
    deepEqual(world.takeMessages().flatMap(({ ping, to }) => ping === undefined ? [] : to), pinged);
    equal(world.memberlist.counters.refutes, 1);
  }
});

Deno.test("address claim: an address outside the allowed networks is refused without a ping, even for the local node", () => {
  const world = createWorld({ allowedNetworks: [parseNetwork("127.0.0.0/24")] });
  for (const node of ["other", "me"]) {
    world.receive(alive({ node, incarnation: 6, addr: Uint8Array.of(127, 0, 1, 3) }));
    equal(world.logger.matching(`Member ${node} refused`).length, 1);
  }
  deepEqual(world.takeMessages(), []);
});
