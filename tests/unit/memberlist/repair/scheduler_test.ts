import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import type { PingEnd } from "../../../../lib/memberlist/ping/pinger.ts";
import { addressOf } from "../../../../lib/memberlist/push_pull/partner.ts";
import { ExchangeSlot } from "../../../../lib/memberlist/push_pull/exchange_slot.ts";
import type { Reason, RepairRequest } from "../../../../lib/memberlist/repair/repair_request.ts";
import { RepairScheduler } from "../../../../lib/memberlist/repair/scheduler.ts";
import { NodeState, NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { NodeTable } from "../../../../lib/memberlist/state/node_table.ts";
import { createEngine } from "../../../support/fakes/memberlist.ts";

/**
 * A scheduler whose pings wait for the test. A port stands for a node.
 * @param isManual true if its push/pulls wait for the test too. Otherwise they end at once.
 */
function fixture(isManual = false) {
  const engine = createEngine(new NodeTable(new SeededRandom(1)));
  const slot = new ExchangeSlot(engine, () => scheduler.onSlotReleased());
  const running: { connect(): void; end(error?: Error): void }[] = [];
  const pings: PingEnd[] = [];
  const exchanged: number[] = [];
  const scheduler = new RepairScheduler(
    engine,
    { ping: (_target, _options, done) => void pings.push(done) },
    {
      slot,
      exchange(partner, _join, done): void {
        exchanged.push(addressOf(partner).port);
        const use = slot.occupy();
        const end = (error?: Error) => {
          use.onEnd(error === undefined);
          done(error);
        };
        if (isManual) running.push({ connect: use.onConnected, end });
        else end();
      },
    },
  );
  const report = (reason: Reason, port: number, more: Partial<RepairRequest> = {}) =>
    scheduler.report({
      reason,
      about: { name: `n${port}`, address: Address.fromHost("127.0.0.2", port) },
      ...more,
    });
  const useUpBudget = () => {
    for (let i = 0; i < 30; i++) report("unrefuted", 1);
    exchanged.length = 0;
  };
  return { ...engine, scheduler, slot, running, pings, exchanged, report, useUpBudget };
}

Deno.test("repair: a push/pull starts only if the ping was answered and the repair is still needed", () => {
  const f = fixture();
  let persists = true;
  for (const port of [1, 2, 3]) f.report("failed", port, { persists: () => persists });
  f.pings[0]!(new Error("no ack"));
  f.pings[1]!();
  persists = false;
  f.pings[2]!();
  deepEqual(f.exchanged, [2]);
});

Deno.test("repair: a repeated request is ignored while the first is pending, and accepted once it has finished", () => {
  const f = fixture();
  for (let i = 0; i < 3; i++) f.report("missedLeave", 1);
  equal(f.pings.length, 1);
  f.pings[0]!();
  f.report("missedLeave", 1);
  deepEqual([f.pings.length, f.exchanged], [2, []]);
});

Deno.test("repair: all requests share a limit of 4 push/pulls per second, after a burst of 30", () => {
  const f = fixture();
  for (let ms = 0; ms < 10_000; ms += 10) {
    for (const reason of ["cutOff", "unrefuted", "failed", "stranger"] as const) f.report(reason, ms + 1);
    for (const done of f.pings.splice(0)) done();
    f.clock.runFor(10);
  }
  ok(f.exchanged.length > 60 && f.exchanged.length <= 71, `${f.exchanged.length} push/pulls`);
});

Deno.test("repair: when the budget is used up, the most urgent request goes first, and a flood of less urgent ones cannot displace it", () => {
  const f = fixture();
  f.useUpBudget();
  for (let port = 100; port < 200; port++) f.report("stranger", port);
  f.report("unrefuted", 2);
  f.report("cutOff", 3);
  f.clock.runFor(400);
  deepEqual([f.exchanged, f.pings.length, f.counters.overLimit], [[3, 2], 0, 68]);
  f.clock.runFor(2_000);
  deepEqual([f.pings.length, f.clock.armedCount], [32, 0]);
});

Deno.test("repair: after stop(), no push/pull starts and no timer is armed", () => {
  const f = fixture();
  f.report("failed", 2);
  f.useUpBudget();
  f.report("cutOff", 3);
  f.scheduler.stop();
  equal(f.clock.armedCount, 0);
  f.clock.runFor(10_000);
  f.report("cutOff", 4);
  f.pings[0]!();
  deepEqual(f.exchanged, []);
});

Deno.test("repair: push/pulls run one at a time, and each is followed by a pause of three times its duration", () => {
  for (const tookMs of [10, 400]) {
    const f = fixture(true);
    for (const port of [1, 2]) f.report("cutOff", port);
    f.running[0]!.connect();
    f.clock.runFor(tookMs);
    f.running[0]!.end();
    f.clock.runFor(3 * tookMs - 1);
    deepEqual(f.exchanged, [1]);
    f.clock.runFor(2);
    deepEqual(f.exchanged, [1, 2]);
  }
});

Deno.test("repair: the next push/pull starts as soon as a slow one fails", () => {
  for (const isConnected of [true, false]) {
    const f = fixture(true);
    for (const port of [1, 2]) f.report("cutOff", port);
    if (isConnected) f.running[0]!.connect();
    f.clock.runFor(200);
    deepEqual(f.exchanged, [1]);
    f.running[0]!.end(new Error("connection reset by peer"));
    f.clock.runFor(1);
    deepEqual(f.exchanged, [1, 2]);
  }
});

Deno.test("repair: a push/pull waits for a running join, and is skipped if the join made it unnecessary", () => {
  const f = fixture();
  const join = f.slot.occupy();
  join.onConnected();
  let isUnknown = true;
  f.report("cutOff", 1, { persists: () => isUnknown });
  f.report("cutOff", 2);
  f.clock.runFor(1_000);
  deepEqual(f.exchanged, []);
  join.onEnd(true);
  isUnknown = false;
  f.clock.runFor(10_000);
  deepEqual(f.exchanged, [2]);
});

Deno.test("repair: a peer that is down, hangs or refuses the connection delays the next push/pull by at most 2 s", () => {
  const partners = {
    "a dead host": [250, () => {}],
    "a stopped process": [2_000, ({ connect }) => connect()],
    "a closed port": [0, ({ end }) => end(new Error("refused"))],
  };
  for (const [what, [blockedMs, behave]] of Object.entries(partners)) {
    const f = fixture(true);
    f.report("cutOff", 1);
    f.report("unrefuted", 2);
    behave(f.running[0]);
    ok(f.clock.runUntil(() => f.exchanged.length === 2, 10_000), what);
    equal(f.clock.nowMs(), blockedMs, what);
  }
});

Deno.test("repair: time spent waiting to connect does not lengthen the pause before the next push/pull", () => {
  const f = fixture(true);
  f.report("cutOff", 1);
  f.clock.runFor(1_000);
  f.running[0]!.connect();
  f.report("cutOff", 2);
  f.clock.runFor(5);
  f.running[0]!.end();
  f.clock.runFor(16);
  deepEqual(f.exchanged, [1, 2]);
});

Deno.test("repair: pings do not wait for a running push/pull", () => {
  const f = fixture();
  f.slot.occupy().onConnected();
  f.report("unanswered", 1);
  equal(f.pings.length, 1);
});

Deno.test("repair: in a large cluster, push/pulls with a suspect are spread over several seconds", () => {
  const f = fixture();
  const address = Address.fromHost("127.0.0.2", 1);
  for (let i = 0; i < 100; i++) f.table.add(new NodeState(`m${i}`, address, NodeStatus.alive, 0));
  const waitsMs = Array.from({ length: 50 }, (_, i) => {
    const startMs = f.clock.nowMs();
    f.report("unrefuted", 1);
    f.clock.runUntil(() => f.exchanged.length > i, 10_000);
    return f.clock.nowMs() - startMs;
  });
  ok(
    Math.min(...waitsMs) < 500 && Math.max(...waitsMs) > 3_000 && Math.max(...waitsMs) <= 4_000,
    `${waitsMs}`,
  );
  f.clock.runFor(10_000);
  f.report("cutOff", 2);
  equal(f.exchanged.at(-1), 2, "catching up does not wait");
});

Deno.test("repair: the push/pull with a suspect starts before its deadline, even behind a backlog of more urgent requests", () => {
  const f = fixture(true);
  for (let port = 10; port < 20; port++) f.report("cutOff", port);
  f.report("unrefuted", 1, { deadlineMs: () => 5_000 });
  while (f.clock.nowMs() < 2_500) {
    equal(f.exchanged.includes(1), false);
    const exchanges = f.running.splice(0);
    for (const { connect } of exchanges) connect();
    f.clock.runFor(250);
    for (const { end } of exchanges) end();
  }
  equal(f.exchanged.includes(1), true);
});
