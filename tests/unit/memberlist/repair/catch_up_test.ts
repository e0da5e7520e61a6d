/** The node table is outdated after a cut. */
import { nodesOf } from "../../../support/push_pull_nodes.ts";
import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { PushPullMessage } from "../../../../lib/memberlist/messages/messages.ts";
import { alive, pushPull, World } from "../../../support/fakes/memberlist.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);
const STRANGER = pushPull(["n1", "n2", "n3", "n4"].map((name) => ({ name })));

const namesIn = (message: Uint8Array) => nodesOf(new PushPullMessage(message)).map(({ name }) => name).sort();

/** Creates a member that was cut off from five others, and hears of them again. */
function createWorld(): World {
  const world = new World({ options: { pushPullIntervalMs: 0, suspicionMult: 100, tcpPings: false } });
  for (let host = 1; host <= 5; host++) world.addNode(`n${host}`, host + 10);
  world.runFor(30_000);
  world.transport.exchanges.length = 0;
  refute(world, 2);
  return world;
}

/** Another member refutes the suspicion of this one, which then begins a push/pull with it. */
function refute(world: World, incarnation: number): void {
  world.receive(alive({ node: "n1", addr: Uint8Array.of(127, 0, 0, 11), incarnation }));
  world.runFor(1_000);
}

function answerLast(world: World, reply: Uint8Array): void {
  const { sink } = world.transport.exchanges.splice(0).at(-1)!;
  sink.newFrameReader();
  sink.onReply(reply);
}

Deno.test("catch-up: a member that was cut off lists only itself in push/pulls, except in a reply to a newly started node", () => {
  const world = createWorld();
  deepEqual(namesIn(world.exchange(FROM, STRANGER)!), ["me"]);
  equal(namesIn(world.exchange(FROM, pushPull([{ name: "new" }], true))!).length >= 6, true);
  deepEqual(namesIn(world.transport.exchanges[0]!.request), ["me"]);
});

Deno.test("catch-up: a member that was cut off starts a push/pull when it receives a TCP request", () => {
  const world = new World({ options: { pushPullIntervalMs: 0, suspicionMult: 100, tcpPings: false } });
  for (let host = 1; host <= 5; host++) world.addNode(`n${host}`, host + 10);
  world.runFor(30_000);
  world.transport.exchanges.length = 0;
  world.exchange(FROM, pushPull([{ name: "n1", addr: Uint8Array.of(127, 0, 0, 11), incarnation: 2 }]));
  world.runFor(1_000);
  equal(world.transport.exchanges.length, 1);
});

Deno.test("catch-up: a member that was cut off suspects the nodes missing from a peer's reply, and withholds its node list until it has caught up", () => {
  const world = createWorld();
  const known = ["me", "n1", "n2", "n3", "n4"].map((name, i) => ({
    name,
    addr: Uint8Array.of(127, 0, 0, i === 0 ? 1 : i + 10),
  }));
  const reply = () => answerLast(world, pushPull(known));
  world.addNode("n5", 15, 2);
  world.runFor(500);
  reply();
  const about = world.gossipAbout("n5", 500);
  equal(about.some(({ suspect }) => suspect?.from === "me"), true);
  deepEqual(namesIn(world.exchange(FROM, STRANGER)!), ["me"]);
  world.transport.onSent = (packet) => world.answer(packet);
  world.runFor(10_000);
  reply();
  deepEqual(namesIn(world.exchange(FROM, STRANGER)!), ["me"]);
  world.runFor(1_000);
  reply();
  equal(namesIn(world.exchange(FROM, STRANGER)!).includes("n1"), true);
});

Deno.test("catch-up: a new member that is missing from a peer's reply is suspected after a long pause, but not after a short one", () => {
  // After a long pause, news of the "new" member can be old enough for it to have died and been forgotten.
  for (const [pauseMs, suspected] of [[5_000, ["old"]], [40_000, ["new", "old"]]] as const) {
    const world = new World({ options: { pushPullIntervalMs: 0 }, isAnswering: true, canPause: true });
    world.addNode("n1", 11);
    world.addNode("old", 12);
    world.runFor(60_000);
    world.pause(pauseMs);
    world.addNode("new", 13);
    world.runFor(2_000);
    answerLast(world, pushPull([{ name: "n1", addr: Uint8Array.of(127, 0, 0, 11) }, { name: "n7" }]));
    const suspects = world.memberlist.nodes.filter(({ suspicion }) => suspicion !== undefined);
    deepEqual(suspects.map(({ name }) => name).sort(), suspected);
  }
});

Deno.test("catch-up: push/pulls do not pile up behind a slow one", () => {
  const world = new World({
    options: { pushPullIntervalMs: 0, suspicionMult: 40 },
    isAnswering: true,
    canPause: true,
  });
  for (let host = 1; host <= 5; host++) world.addNode(`n${host}`, host + 10);
  world.runFor(60_000);
  world.pause(5_000);
  world.runFor(2_000);
  const { exchanges } = world.transport;
  exchanges.at(-1)!.sink.newFrameReader();
  const before = exchanges.length;
  world.runFor(9_000);
  equal(exchanges.length, before);
  exchanges.at(-1)!.sink.onError(new TransportError("timeout", "i/o timeout"));
  world.runFor(500);
  equal(exchanges.length <= before + 2, true, `${exchanges.length - before} push/pulls`);
});
