/** What an agent announces about itself. protocol.md C.2, C.6, D.9. */
import { deepEqual, equal } from "../../../support/assert.ts";
import { dead, suspect, World } from "../../../support/fakes/memberlist.ts";

Deno.test("local member: while the metadata is full, the agent announces 2 as its minimum protocol version (D.9)", () => {
  const world = new World({ isNew: true, isAnswering: true });
  const announced = () => world.gossipAbout("me")[0]!.alive!.vsn[0];
  world.delegate.meta = new Uint8Array(512);
  world.start();
  world.addNode("other", 2);
  equal(announced(), 2);
  for (const [bytes, version] of [[511, 1], [512, 2]] as const) {
    world.delegate.meta = new Uint8Array(bytes);
    world.updateMeta(() => {});
    equal(announced(), version);
  }
});

Deno.test("local member: updateMeta() copies the metadata", () => {
  const world = new World();
  world.delegate.meta = Uint8Array.of(1, 2);
  world.updateMeta(() => {});
  world.delegate.meta.fill(0);
  deepEqual([...world.memberlist.local.meta], [1, 2]);
});

Deno.test("local member: the metrics count its start, update and leave, and the leave is recorded as the reason for its status", () => {
  const world = new World();
  world.updateMeta(() => {});
  world.memberlist.leave(1_000, () => {});
  deepEqual(world.metrics.names.filter((name) => name.startsWith("memberlist.msg.")), [
    "memberlist.msg.alive",
    "memberlist.msg.alive",
    "memberlist.msg.dead",
  ]);
  deepEqual(world.memberlist.local.reason, { kind: "farewell" });
});

Deno.test("local member: an agent that has lost its address does not refute suspicions until the address is back", () => {
  const world = new World();
  let hasAddress = false;
  world.memberlist.watchAddress(() => hasAddress);
  world.receive(suspect("me", 1, "x"));
  world.receive(dead("me", 1, "x"));
  equal(world.memberlist.local.incarnation, 1);
  hasAddress = true;
  world.receive(suspect("me", 1, "x"));
  equal(world.memberlist.local.incarnation, 2);
});
