import { deepEqual, equal } from "../support/assert.ts";
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { MessageType } from "../../lib/memberlist/messages/message_type.ts";
import { encodeUserEvent } from "../../lib/serf/events/event_messages.ts";
import type { LamportTime } from "../../lib/serf/lamport/lamport_clock.ts";
import type { SerfLife } from "../../lib/sim/serf_life.ts";
import type { SimNode } from "../../lib/sim/sim_node.ts";
import { MsgpackWriter } from "../../lib/wire/msgpack_writer.ts";
import { formed } from "../support/simulated_queries.ts";
import { sized } from "../support/size.ts";

const random = new SeededRandom(1);

/** Sends 12 MB of user events with random payloads to one node. The last events are short, so that no gap remains. */
function flood(node: SimNode<SerfLife>, lTimeOf: (i: number) => LamportTime): void {
  for (let i = 0; i < 400; i++) {
    const payload = new Uint8Array(i < 200 ? 60_000 : i < 300 ? 700 : 1);
    random.fill(payload);
    const writer = new MsgpackWriter().byte(MessageType.user);
    encodeUserEvent(writer, { lTime: lTimeOf(i), name: "forged", payload, coalesce: false });
    node.memberlist.onPacket(node.address, writer.view());
  }
}

const floods: [string, (i: number) => LamportTime][] = [
  ["one Lamport time", () => 100n],
  ["many Lamport times", (i) => BigInt(100 + i)],
];

for (const [what, lTimeOf] of sized(floods.slice(0, 1), floods)) {
  Deno.test(`serf: after a flood of events with ${what}, events of other members are delivered, and push/pulls succeed`, () => {
    const cluster = formed(1, 3);
    const [a, b] = cluster.nodes;
    flood(a!, lTimeOf);
    const delivered = () => a!.life.userEvents.map(({ name }) => name).filter((name) => name !== "forged");
    // The clock of b is still behind the Lamport times of the flood.
    b!.life.serf.userEvent("the first event", null, false);
    cluster.runFor(120_000);
    b!.life.serf.userEvent("the second event", null, false);
    cluster.runFor(1_000);
    deepEqual(delivered(), ["the first event", "the second event"]);
    for (const { name, life } of cluster.nodes) {
      equal(life.serf.memberlist.counters.pushPullsFailed, 0, name);
    }
  });
}
