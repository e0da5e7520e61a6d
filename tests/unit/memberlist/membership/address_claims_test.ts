/** A message gives a node another address than the known one. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { Address } from "../../../../lib/base/address.ts";
import {
  ack,
  alive,
  compound,
  dead,
  failExchange,
  nack,
  suspect,
  World,
} from "../../../support/fakes/memberlist.ts";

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

Deno.test("address claim: if nobody answers at the old address for two probe timeouts, the node has moved there", () => {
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

Deno.test("address claim: any answer from the old address makes it a conflict: to the last ping, to another member, or over TCP", () => {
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

Deno.test("address claim: a flood of forged claims causes one check of an address in three seconds", () => {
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
Deno.test("address claim: gossip takes the claim to the other members at once, and never to the known address", () => {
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

Deno.test("address claim: if nobody answers where the local node should be, it overrules the claim, without a conflict", () => {
  const world = createWorld();
  world.receive(alive({ node: "me", addr: NEW, incarnation: 7 }));
  world.runFor(1_000);
  deepEqual(world.delegate.take(), []);
  equal(world.memberlist.local.incarnation, 8);
  world.receive(alive({ node: "me", addr: NEW, incarnation: 7 }));
  world.runFor(1_000);
  equal(world.memberlist.local.incarnation, 8);
});

Deno.test("checkNamesake() tells whether another node has the local name, after the packet with its ack was handled", () => {
  const world = createWorld();
  const results: boolean[] = [];
  const address = Address.fromBytes(NEW, 7946)!;
  world.memberlist.checkNamesake(address, (isRunning) => {
    results.push(isRunning);
    world.memberlist.stop();
  });
  const { seqNo } = world.takeMessages().find(({ to }) => to === NEW_ADDRESS)!.ping!;
  world.receive(compound(ack(seqNo), suspect("other", 5, "n11"), suspect("other", 5, "n12")));
  deepEqual(results, []);
  world.runFor(1);
  deepEqual(results, [true]);
});

Deno.test("checkNamesake(): if no node answers, the local node announces itself with a higher incarnation", () => {
  const world = createWorld();
  const results: boolean[] = [];
  world.memberlist.checkNamesake(Address.fromBytes(NEW, 7946)!, (isRunning) => results.push(isRunning));
  world.runFor(1_001);
  deepEqual(results, [false]);
  equal(world.memberlist.local.incarnation, 2);
});
