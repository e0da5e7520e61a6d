import { equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { alive, World } from "../../../support/fakes/memberlist.ts";

Deno.test("a member with a loopback address is refused only if another host announces it", () => {
  const cases = [
    ["10.0.0.1", "10.0.0.2", false],
    ["10.0.0.1", "10.0.0.1", true],
    ["10.0.0.1", "127.0.0.1", true],
    ["127.0.0.5", "10.0.0.2", true],
  ] as const;
  for (const [own, sender, isAccepted] of cases) {
    const world = new World();
    world.memberlist.moveTo(Address.fromHost(own, 7946));
    world.receive(alive({ node: "other", addr: Uint8Array.of(127, 0, 1, 1), incarnation: 1 }), sender);
    equal(world.memberlist.node("other") !== undefined, isAccepted, `${own} from ${sender}`);
  }
});
