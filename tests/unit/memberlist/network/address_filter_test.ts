import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { parseNetwork } from "../../../../lib/base/ip_network.ts";
import { alive, ping, World } from "../../../support/fakes/memberlist.ts";

const INSIDE = { options: { allowedNetworks: [parseNetwork("127.0.0.0/24")!] } };

Deno.test("packets, streams and members from other networks are refused, counted and logged at a bounded rate", () => {
  const world = new World(INSIDE);
  world.logger.take();
  world.takeMessages();
  world.receive(ping({ node: "me", seqNo: 1 }), "127.0.1.1");
  equal(world.memberlist.newFrameReader(Address.fromHost("127.0.1.1", 5)), null);
  world.receive(alive({ node: "far", addr: Uint8Array.of(127, 0, 1, 2), incarnation: 1 }));
  equal(world.memberlist.nodeCount, 1);
  equal(world.takeMessages().length, 0);
  deepEqual(world.logger.take(), [
    "WARN memberlist: Packet refused: 127.0.1.1 is not in allowed_networks",
    "WARN memberlist: Stream refused: 127.0.1.1 is not in allowed_networks",
    "WARN memberlist: Member far refused: 127.0.1.2 is not in allowed_networks",
  ]);
  for (let i = 0; i < 600; i++) {
    world.receive(ping({ node: "me", seqNo: i }), "127.0.1.1");
    world.runFor(100);
  }
  equal(world.memberlist.counters.addressesRefused, 603);
  ok(world.logger.take().length <= 4);
});

Deno.test("packets, streams and members from allowed networks are accepted", () => {
  const world = new World(INSIDE);
  world.takeMessages();
  world.receive(ping({ node: "me", seqNo: 1 }));
  equal(world.takeMessages().length > 0, true);
  ok(world.memberlist.newFrameReader(Address.fromHost("127.0.0.9", 5)) !== null);
  world.addNode("near", 3);
  equal(world.memberlist.counters.addressesRefused, 0);
});
