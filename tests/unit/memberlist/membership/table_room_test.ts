/** A full node table: new nodes replace nodes that never answered a ping. */
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { Memberlist } from "../../../../lib/memberlist/memberlist.ts";
import { NODES_MAX } from "../../../../lib/memberlist/state/node_table.ts";
import { resolveMemberlistOptions } from "../../../../lib/memberlist/options.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { RecordingLogger } from "../../../support/recording_logger.ts";
import {
  alive,
  FakeStream,
  FakeTransport,
  pushPull,
  RecordingDelegate,
  suspect,
} from "../../../support/fakes/memberlist.ts";
import type { LocalNode } from "../../../../lib/memberlist/state/node_state.ts";
import { longTest } from "../../../support/size.ts";

const FROM = Address.fromHost("127.0.0.9", 7946);

/** A memberlist with the node "real", which has answered a ping. */
function fixture() {
  const clock = new SimClock();
  const random = new SeededRandom(1);
  const logger = new RecordingLogger();
  const delegate = new RecordingDelegate();
  const memberlist = new Memberlist(
    resolveMemberlistOptions({ name: "me", probeIntervalMs: 1e9, gossipNodes: 0, pushPullIntervalMs: 0 }),
    { address: Address.fromHost("127.0.0.1", 7946) },
    { clock, random, logger, transport: new FakeTransport() },
  );
  memberlist.start(delegate, delegate.meta);
  const add = (node: string) => memberlist.onPacket(FROM, alive({ node, addr: Uint8Array.of(127, 0, 0, 8) }));
  const forge = (prefix: string, count: number) => {
    const forged = Array.from({ length: count }, (_, i) => ({ name: `${prefix}${i}` }));
    memberlist.onExchange(FROM, pushPull(forged), new FakeStream());
  };
  add("real");
  (memberlist.node("real") as LocalNode).hasAnswered = true;
  delegate.take();
  return { clock, logger, delegate, memberlist, add, forge };
}

Deno.test("full node table: a new node replaces nodes that never answered a ping, with one log line", () => {
  const f = fixture();
  f.forge("forged", NODES_MAX + 10_000);
  ok(f.memberlist.nodeCount <= NODES_MAX);
  ok(f.memberlist.sizes.broadcasts <= NODES_MAX, `${f.memberlist.sizes.broadcasts} messages are queued`);
  f.add("newcomer");
  ok(f.memberlist.sizes.broadcasts <= NODES_MAX, "messages about removed nodes do not fill the memory");
  ok(f.memberlist.node("newcomer") !== undefined);
  ok(f.memberlist.node("real") !== undefined, "it has answered");
  equal(f.memberlist.node("me"), f.memberlist.local);
  const lines = f.logger.matching("The node table is full");
  deepEqual(lines, [
    "WARN memberlist: The node table is full (99000): removed 1000 nodes that never answered a ping",
  ]);
  equal(f.memberlist.counters.nodesRefused, 0);
  const evicted = f.delegate.take().filter((event) => event.startsWith("evict"));
  equal(evicted.length, f.memberlist.counters.nodesEvicted);
});

longTest(
  "full node table: a flood of forged nodes evicts at most 25 % of the real nodes that were not pinged yet",
  () => {
    const f = fixture();
    const real = Array.from({ length: 100 }, (_, i) => `known-${i}`);
    const newcomers = Array.from({ length: 100 }, (_, i) => `newcomer-${i}`);
    real.forEach(f.add);
    f.forge("a", NODES_MAX);
    newcomers.forEach(f.add);
    f.forge("b", NODES_MAX / 10);
    for (const names of [real, newcomers]) {
      const left = names.filter((name) => f.memberlist.node(name) !== undefined).length;
      ok(left >= 75, `${left} of 100 are left`);
    }
  },
);

longTest("full node table: the eviction of a node ends its suspicion", () => {
  const f = fixture();
  f.forge("forged", NODES_MAX - 2);
  for (const node of f.memberlist.nodes) (node as LocalNode).hasAnswered = node.name !== "forged0";
  const armed = f.clock.armedCount;
  f.memberlist.onPacket(FROM, suspect("forged0", 1, "x"));
  ok(f.clock.armedCount > armed);
  f.add("newcomer");
  equal(f.memberlist.node("forged0"), undefined);
  f.clock.runFor(600_000);
  equal(f.delegate.take().filter((event) => event.startsWith("leave")).length, 0);
});

longTest(
  "full node table: if all nodes have answered, new nodes are refused, and the table is searched once per second",
  () => {
    const f = fixture();
    f.forge("n", NODES_MAX - 2);
    for (const node of f.memberlist.nodes) (node as LocalNode).hasAnswered = true;
    f.add("late");
    (f.memberlist.node("n7") as LocalNode).hasAnswered = false;
    f.add("late");
    equal(f.memberlist.node("late"), undefined);
    equal(f.memberlist.counters.nodesRefused, 2);
    equal(f.logger.matching("all its nodes have answered").length, 1);
    f.clock.runFor(1_000);
    f.add("late");
    ok(f.memberlist.node("late") !== undefined);
  },
);

Deno.test("full node table: a node that has answered still counts as answered when its address changes to the v4-mapped form", () => {
  const f = fixture();
  const announce = (incarnation: number, addr: Uint8Array) =>
    f.memberlist.onPacket(FROM, alive({ node: "real", incarnation, addr }));
  const mapped = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 127, 0, 0, 8);
  announce(7, mapped);
  equal(f.memberlist.node("real")!.ip.length, 16);
  ok(f.memberlist.node("real")!.hasAnswered);
});
