/** A node with the longest metadata announces another minimum version (protocol.md D.9). */
import { deepEqual } from "../../../support/assert.ts";
import { alive, World } from "../../../support/fakes/memberlist.ts";

Deno.test("alive: a new minimum version causes an update event even if the metadata is unchanged, as when a node with full tags is upgraded", () => {
  const world = new World({ isAnswering: true });
  const meta = new Uint8Array(512);
  world.receive(alive({ incarnation: 1, meta }));
  world.delegate.take();
  world.receive(alive({ incarnation: 2, meta, vsn: Uint8Array.of(2, 5, 2, 2, 5, 5) }));
  world.receive(alive({ incarnation: 3, meta }));
  deepEqual(world.delegate.take(), ["update other", "update other"]);
});
