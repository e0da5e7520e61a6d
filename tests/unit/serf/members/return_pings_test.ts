import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { ReturnPings } from "../../../../lib/serf/members/return_pings.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { makeNode } from "../fakes.ts";
import { makeEngine } from "../parts.ts";

const { alive, failed } = MemberStatus;

/** A member in a cluster of `others` alive members. Failed members answer a ping if their name is in `answering`. */
function fixture(others: number) {
  const clock = new SimClock();
  const pinged: string[] = [], answered: string[] = [];
  const answering = new Set<string>();
  let pending = 0;
  const engine = makeEngine({
    ports: { clock, random: new SeededRandom(1) },
    memberlist: {
      pingGone: ({ name }, onAck) => {
        pinged.push(name);
        pending++;
        if (answering.has(name)) onAck();
        return () => void pending--;
      },
    },
  });
  const { table } = engine;
  const pings = new ReturnPings(engine, {
    contact: ({ name }) => void answered.push(name),
    isReplaced: () => false,
  });
  table.onGone = () => pings.rearm();
  let port = 1;
  const add = (name: string, status: MemberStatus, at = port++) =>
    table.setStatus(table.add(makeNode(name, "127.0.0.1", at), alive, 0n), status);
  for (let i = 0; i < others; i++) add(`n${i}`, alive);
  pings.start();
  return { clock, table, pings, pinged, answered, answering, add, pending: () => pending };
}

Deno.test("a failed member that answers a ping is reported", () => {
  const f = fixture(1);
  f.add("gone", failed);
  f.clock.run(60_000);
  ok(f.pinged.length > 30 && f.pinged.length < 90, `${f.pinged.length} pings`);
  deepEqual(f.answered, []);
  f.answering.add("gone");
  f.clock.run(70_000);
  equal(f.answered[0], "gone");
});

Deno.test("in a large cluster, one member seldom pings a failed one", () => {
  const f = fixture(1_000);
  f.add("gone", failed);
  f.clock.run(10_000_000);
  ok(f.pinged.length > 3 && f.pinged.length < 25, `${f.pinged.length} pings`);
  ok(f.clock.steps < 25);
});

Deno.test("a failed member is not pinged if its host has returned with another name", () => {
  const f = fixture(1);
  f.add("old name", failed, 500);
  f.add("new name", alive, 500);
  f.clock.run(60_000);
  deepEqual(f.pinged, []);
});

Deno.test("without failed members, and after the stop, no timer is armed and no ping is pending", () => {
  const f = fixture(2);
  equal(f.clock.armedCount, 0);
  f.add("gone", failed);
  f.clock.run(60_000);
  equal(f.pending(), 1);
  f.pings.stop();
  equal(f.clock.armedCount, 0);
  equal(f.pending(), 0);
  f.add("another", failed);
  equal(f.clock.armedCount, 0);
});
