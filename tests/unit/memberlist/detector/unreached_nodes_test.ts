/** Members that do not answer direct pings. Serf does not send events directly to them. */
import { deepEqual, equal } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { UnreachedNodes } from "../../../../lib/memberlist/detector/unreached_nodes.ts";
import { NodeState, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { NodeTable } from "../../../../lib/memberlist/state/node_table.ts";
import { createEngine, World } from "../../../support/fakes/memberlist.ts";

/** A cluster of `size` members, from "n0" on. `retries` has the extra pings that were sent. */
function tracking(size: number, slackMs = 0) {
  const table = new NodeTable(new SeededRandom(1));
  for (let i = 0; i < size; i++) {
    table.add(new NodeState(`n${i}`, Address.fromHost(`127.0.1.${i}`, 7946), NodeStatus.alive, 0));
  }
  const retries: { name: string; end: (error?: Error) => void }[] = [];
  const pinger = { ping: ({ name }: NodeState, _: unknown, end: () => void) => retries.push({ name, end }) };
  const unreached = new UnreachedNodes(
    { engine: { ...createEngine(table), lag: { slackMs } }, pinger } as never,
  );
  const lose = (name: string, isAlive: boolean) => unreached.onPingLost(table.get(name)!, isAlive);
  const tick = (count: number) => {
    for (let i = 0; i < count; i++) unreached.onTick();
  };
  return { table, unreached, retries, lose, tick };
}

Deno.test("unreached members: a member that answers only over TCP gets one anonymous ping, and is unreached until it acks a probe", () => {
  const world = new World({ isAnswering: true });
  const { unreached } = world.memberlist;
  world.addNode("other", 2);
  world.silent.add("other");
  world.runFor(5_000);
  deepEqual([unreached.has("other"), unreached.isEmpty, unreached.hasRecentLoss], [true, false, true]);
  equal(world.takeMessages().filter(({ ping }) => ping?.sourceNode === "").length, 1);
  world.silent.clear();
  world.runFor(2_000);
  deepEqual([unreached.has("other"), unreached.isEmpty, unreached.hasRecentLoss], [false, true, true]);
});

Deno.test("unreached members: a member whose probe fails is unreached, but this does not count as packet loss", () => {
  const world = new World();
  world.addNode("other", 2);
  world.runFor(2_000);
  const { unreached } = world.memberlist;
  deepEqual([unreached.has("other"), unreached.hasRecentLoss], [true, false]);
  equal(world.takeMessages().some(({ ping }) => ping?.sourceNode === ""), false);
});

Deno.test("unreached members: a member that answers the retry counts as reached, but the packet loss is remembered for 15 probe intervals", () => {
  const { unreached, retries, lose, tick } = tracking(3);
  tick(20);
  lose("n1", true);
  lose("n2", true);
  retries[0]!.end();
  retries[1]!.end(new Error("no ack"));
  tick(15);
  deepEqual([unreached.has("n1"), unreached.has("n2"), unreached.hasRecentLoss], [false, true, true]);
  tick(1);
  equal(unreached.hasRecentLoss, false);
});

Deno.test("unreached members: members that failed or were removed are dropped", () => {
  const { table, unreached, lose, tick } = tracking(3);
  lose("n1", false);
  lose("n2", false);
  table.setStatus(table.get("n1")!, NodeStatus.dead, 0);
  table.removeWhere(({ name }) => name === "n2");
  tick(1);
  equal(unreached.isEmpty, true);
});

Deno.test("unreached members: above 32 members, the one unreached longest is pinged every five probe intervals, except during overload or packet loss", () => {
  for (
    const [size, slackMs, hasLoss, expected] of [
      [33, 0, false, ["n1", "n1"]],
      [32, 0, false, []],
      [33, 100, false, []],
      [33, 0, true, []],
    ] as const
  ) {
    const { retries, lose, tick } = tracking(size, slackMs);
    tick(5);
    lose("n1", false);
    lose("n2", hasLoss);
    retries.length = 0;
    tick(14);
    deepEqual(retries.map(({ name }) => name), expected);
  }
});
