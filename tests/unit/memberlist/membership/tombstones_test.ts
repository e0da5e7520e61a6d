import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { Tombstones } from "../../../../lib/memberlist/membership/tombstones.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { alive, pushPull, World } from "../fakes.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);

/** A member that has never listed the node "other", and hears in a push/pull that it has this status. */
function afterEntry(state: NodeStatus, incarnation: number): World {
  const world = new World({ isAnswering: true });
  world.exchange(FROM, pushPull([{ name: "other", state, incarnation }]));
  world.runFor(60_000);
  world.delegate.take();
  return world;
}

Deno.test("a leave in a push/pull keeps an old alive message from adding the node, and the node can refute it", () => {
  const world = afterEntry(NodeStatus.left, 3);
  equal(world.memberlist.node("other"), undefined, "it is not passed on, or it would circulate for ever");
  world.receive(alive({ incarnation: 3 }));
  deepEqual(world.delegate.take(), []);
  deepEqual(world.takeMessages().flatMap(({ suspect }) => suspect?.incarnation ?? []), [3]);
  equal(world.node("other").versions.pCur, 2, "HashiCorp's agents refuse a push/pull with versions 0");
  world.receive(alive({ incarnation: 4 }));
  deepEqual(world.delegate.take(), ["join other"]);
});

Deno.test("a node that was only silent, or could not refute its end, is added at once", () => {
  for (const world of [afterEntry(NodeStatus.dead, 3), afterEntry(NodeStatus.left, 0xffffffff)]) {
    world.receive(alive({ incarnation: 3 }));
    deepEqual(world.delegate.take(), ["join other"]);
  }
});

Deno.test("Tombstones keeps the highest incarnation of a node, and a bounded number of nodes", () => {
  const tombstones = new Tombstones(), status = NodeStatus.left;
  for (const incarnation of [5, 2]) tombstones.add("a", { status, incarnation });
  equal(tombstones.find("a", 5)?.incarnation, 5);
  for (let i = 0; i < 5_000; i++) tombstones.add(`n${i}`, { status, incarnation: 1 });
  equal(tombstones.find("a", 1), undefined);
  ok(tombstones.find("n4999", 1) !== undefined);
});
