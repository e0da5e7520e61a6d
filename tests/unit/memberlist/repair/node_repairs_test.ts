/** The requests that messages of other nodes raise. */
import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { ack, alive, dead, ping, pushPull, suspect, World } from "../../../support/fakes/memberlist.ts";

/** Creates a member that knows that `other` has left, and which calls of the layer above it makes. */
function createWorld(): { world: World; missed: string[] } {
  const world = new World({ options: { probeIntervalMs: 1e9, pushPullIntervalMs: 0 } });
  const missed: string[] = [];
  Object.assign(world.delegate, { intents: { repeatLeave: (name: string) => void missed.push(name) } });
  for (let host = 11; host <= 15; host++) world.addNode(`n${host}`, host);
  world.addNode("other", 2, 5);
  world.receive(dead("other", 5, "other"));
  world.runFor(2_000);
  world.takeMessages();
  return { world, missed };
}

const leavesSent = (world: World) =>
  world.gossipAbout("other", 2_000).filter((message) => message.dead !== undefined);

Deno.test("missed leave: if the node does not answer at its address, its leave is gossiped again, and Serf is notified", () => {
  const { world, missed } = createWorld();
  world.receive(suspect("other", 5, "n11"));
  const [first] = leavesSent(world);
  deepEqual(first!.dead, { incarnation: 5, node: "other", from: "other", refused: false });
  deepEqual(missed, ["other"]);
});

Deno.test("missed leave: if the node has returned, it is sent a suspicion to refute, and its leave is not repeated", () => {
  const { world, missed } = createWorld();
  world.transport.onSent = (packet) => world.answer(packet);
  world.receive(suspect("other", 5, "n11"));
  const sent = world.gossipAbout("other", 2_000);
  deepEqual(sent.map((message) => message.suspect?.incarnation), [5]);
  equal(sent[0]!.to, "127.0.0.2:7946");
  deepEqual(missed, []);
});

Deno.test("missed leave: the leave is not repeated for a suspicion right after it, a suspicion of another incarnation, or a duplicate leave", () => {
  const { world, missed } = createWorld();
  for (const message of [suspect("other", 4, "n11"), suspect("other", 6, "n11"), dead("other", 5, "other")]) {
    world.receive(message);
    deepEqual(leavesSent(world), []);
  }
  world.receive(alive({ incarnation: 7 }));
  world.receive(dead("other", 7, "other"));
  world.runFor(500);
  world.receive(suspect("other", 7, "n11"));
  world.runFor(2_000);
  deepEqual(missed, []);
});

/** The pings that the member sends to the host 21 after a ping from there. */
function pingedBy(world: World, sourceNode: string) {
  world.receive(ping({ node: "me", sourceNode, sourceAddr: Uint8Array.of(127, 0, 0, 21), sourcePort: 7946 }));
  return world.takeMessages().filter(({ to }) => to === "127.0.0.21:7946").flatMap(({ ping }) => ping ?? []);
}

function createMember(): World {
  const { world } = createWorld();
  // After the first push/pull, this node is no longer waiting for a join.
  world.exchange(Address.fromHost("127.0.0.11", 7946), pushPull([]));
  world.transport.exchanges.length = 0;
  return world;
}

Deno.test("stranger: a ping from an unknown node triggers a push/pull, but only after that node has answered a ping by name", () => {
  const world = createMember();
  const [back] = pingedBy(world, "new");
  deepEqual([back!.node, world.transport.exchanges], ["new", []]);
  world.receive(ack(back!.seqNo));
  deepEqual(world.transport.exchanges.map(({ to }) => to), ["127.0.0.21:7946"]);
});

Deno.test("stranger: a known node is not pinged back, and two nodes that don't know each other do not exchange pings forever", () => {
  const world = createMember();
  const [back] = pingedBy(world, "new");
  deepEqual(pingedBy(world, back!.sourceNode), []);
  deepEqual(pingedBy(world, "n11"), []);
});

Deno.test("stranger: the push/pull is skipped if gossip has introduced the node in the meantime", () => {
  const world = createMember();
  const [back] = pingedBy(world, "new");
  world.addNode("new", 21);
  world.receive(ack(back!.seqNo));
  deepEqual(world.transport.exchanges, []);
});
