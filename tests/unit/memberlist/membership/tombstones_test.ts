import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { Tombstones } from "../../../../lib/memberlist/membership/tombstones.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { alive, dead, pushPull, World } from "../../../support/fakes/memberlist.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);

/** A member that has never listed the node "other", and hears in a push/pull that it has this status. */
function afterEntry(state: NodeStatus, incarnation: number): World {
  const world = new World({ isAnswering: true });
  world.exchange(FROM, pushPull([{ name: "other", state, incarnation }]));
  world.runFor(60_000);
  world.delegate.take();
  return world;
}

Deno.test("if a push/pull lists an unknown node as left, the node can join only with a higher incarnation", () => {
  const world = afterEntry(NodeStatus.left, 3);
  equal(world.memberlist.node("other"), undefined, "it is not passed on, or it would circulate for ever");
  world.receive(alive({ incarnation: 3 }));
  deepEqual(world.delegate.take(), []);
  deepEqual(world.takeMessages().flatMap(({ suspect }) => suspect?.incarnation ?? []), [3]);
  equal(world.node("other").status, NodeStatus.dead, "as left, it would be repeated, and end a later life");
  equal(world.node("other").versions.pCur, 2, "HashiCorp's agents refuse a push/pull with versions 0");
  world.receive(alive({ incarnation: 4 }));
  deepEqual(world.delegate.take(), ["join other"]);
});

Deno.test("if a push/pull lists an unknown node as dead, a stale alive message does not add it", () => {
  const world = afterEntry(NodeStatus.dead, 3);
  world.receive(alive({ incarnation: 3 }));
  deepEqual(world.delegate.take(), []);
});

Deno.test("a node joins at once if a push/pull listed it only as suspect, or as left with a forged incarnation", () => {
  const forged = [2 ** 31, 0xffffffff].map((incarnation) => afterEntry(NodeStatus.left, incarnation));
  for (const world of [afterEntry(NodeStatus.suspect, 3), ...forged]) {
    world.receive(alive({ incarnation: 3 }));
    deepEqual(world.delegate.take(), ["join other"]);
  }
});

Deno.test("a node that was forgotten after it stopped answering can rejoin with its last incarnation, but not an earlier one", () => {
  for (const [incarnation, calls] of [[3, ["join other"]], [2, []]] as const) {
    const world = new World({ isAnswering: true, options: { refutableDeaths: false } });
    world.addNode("other", 2, 3);
    world.receive(dead("other", 3, "third"));
    world.runFor(60_000);
    equal(world.memberlist.node("other"), undefined);
    // Another member has declared it dead later.
    world.exchange(FROM, pushPull([{ name: "other", state: NodeStatus.dead, incarnation: 3 }]));
    world.delegate.take();
    world.receive(alive({ incarnation }));
    deepEqual(world.delegate.take(), calls);
  }
});

Deno.test("Tombstones records at most 32 dead nodes from push/pulls, because more suggest a network partition", () => {
  const tombstones = new Tombstones();
  const names = Array.from({ length: 500 }, (_, i) => `n${i}`);
  for (const name of names) tombstones.onListed(name, 1, false);
  equal(names.filter((name) => tombstones.of(name) > 0).length, 32);
});

Deno.test("Tombstones keeps the highest incarnation of a node, and a bounded number of nodes", () => {
  const tombstones = new Tombstones();
  for (const incarnation of [5, 2]) tombstones.onDead("a", incarnation, true);
  equal(tombstones.of("a"), 5);
  for (let i = 0; i < 5_000; i++) tombstones.onListed(`n${i}`, 1, true);
  deepEqual([tombstones.of("a"), tombstones.of("n4999")], [0, 1]);
});

Deno.test("a node that left and was forgotten joins at once when it restarts", () => {
  const world = new World({ options: { gossipToTheDeadMs: 1_000, leftMemoryMs: 1_000 } });
  world.addNode("other", 2, 3);
  world.receive(dead("other", 3, "other"));
  world.runFor(3_000);
  world.delegate.take();
  world.receive(alive({ incarnation: 1 }));
  deepEqual(world.delegate.take(), ["join other"]);
});
