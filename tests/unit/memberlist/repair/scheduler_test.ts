import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { Address } from "../../../../lib/base/address.ts";
import { SeededRandom } from "../../../../lib/base/seeded_random.ts";
import type { PingEnd } from "../../../../lib/memberlist/ping/pinger.ts";
import { addressOf } from "../../../../lib/memberlist/push_pull/partner.ts";
import type { Doubt, Reason } from "../../../../lib/memberlist/repair/doubt.ts";
import { RepairScheduler } from "../../../../lib/memberlist/repair/scheduler.ts";
import { NodeTable } from "../../../../lib/memberlist/state/node_table.ts";
import { createEngine } from "../fakes.ts";

/** A scheduler whose push/pulls end at once, and whose pings wait for the test. A port stands for a node. */
function fixture() {
  const engine = createEngine(new NodeTable(new SeededRandom(1)));
  const pings: PingEnd[] = [];
  const exchanged: number[] = [];
  const scheduler = new RepairScheduler(
    engine,
    { ping: (_target, _options, done) => void pings.push(done) },
    {
      exchange(partner, _join, done): void {
        exchanged.push(addressOf(partner).port);
        done();
      },
    },
  );
  const report = (reason: Reason, port: number, more: Partial<Doubt> = {}) =>
    scheduler.report({
      reason,
      about: { name: `n${port}`, address: Address.fromHost("127.0.0.2", port) },
      ...more,
    });
  const useUpBudget = () => {
    for (let i = 0; i < 30; i++) report("unrefuted", 1);
    exchanged.length = 0;
  };
  return { ...engine, scheduler, pings, exchanged, report, useUpBudget };
}

Deno.test("repair: a push/pull follows a ping only after an ack, and only while the doubt holds", () => {
  const f = fixture();
  let persists = true;
  for (const port of [1, 2, 3]) f.report("failed", port, { persists: () => persists });
  f.pings[0]!(new Error("no ack"));
  f.pings[1]!();
  persists = false;
  f.pings[2]!();
  deepEqual(f.exchanged, [2]);
});

Deno.test("repair: a doubt that is open is not queued again, and a settled one is", () => {
  const f = fixture();
  for (let i = 0; i < 3; i++) f.report("missedLeave", 1);
  equal(f.pings.length, 1);
  f.pings[0]!();
  f.report("missedLeave", 1);
  deepEqual([f.pings.length, f.exchanged], [2, []]);
});

Deno.test("repair: all reasons together cause 4 push/pulls per second, after a burst of 30", () => {
  const f = fixture();
  for (let ms = 0; ms < 10_000; ms += 10) {
    for (const reason of ["cutOff", "unrefuted", "failed", "stranger"] as const) f.report(reason, ms + 1);
    for (const done of f.pings.splice(0)) done();
    f.clock.runFor(10);
  }
  ok(f.exchanged.length > 60 && f.exchanged.length <= 71, `${f.exchanged.length} push/pulls`);
});

Deno.test("repair: without budget, the most urgent doubt comes first, and a flood of another reason takes no room from it", () => {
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

Deno.test("repair: after the stop, no step begins and no timer is armed", () => {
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
