import { deepEqual, equal } from "../../../support/assert.ts";
import { TransportError } from "../../../../lib/base/errors.ts";
import { LeaveChecker } from "../../../../lib/serf/intents/leave_checker.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { addressOf } from "../../../../lib/memberlist/push_pull/partner.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { makeNode } from "../fakes.ts";
import { makeEngine } from "../parts.ts";

const { alive, leaving } = MemberStatus;

Deno.test("LeaveChecker exchanges a push/pull with a member that is still leaving after 2 s, with growing pauses, until it is alive or gone", () => {
  const clock = new SimClock();
  const calls: string[] = [];
  const engine = makeEngine({
    ports: { clock },
    memberlist: {
      pushPullWith: (partner, join) => void calls.push(`${addressOf(partner)} ${join} after ${seconds()} s`),
    },
  });
  const startMs = clock.nowMs(), seconds = () => Math.floor((clock.nowMs() - startMs) / 1_000);
  const checker = new LeaveChecker(engine);
  const member = engine.table.add(makeNode("a", "127.0.0.9"), leaving, 0n);
  engine.table.add(makeNode("b"), alive, 0n);
  checker.onLeaving();
  clock.runFor(13_000);
  deepEqual(calls, [2, 6].map((after) => `127.0.0.9:7946 false after ${after} s`));
  engine.table.setStatus(member, alive);
  clock.runFor(100_000);
  equal(calls.length, 2);
});

Deno.test("LeaveChecker does not contact the local node, which is leaving itself", () => {
  const clock = new SimClock();
  const calls: string[] = [];
  const engine = makeEngine({
    ports: { clock },
    memberlist: { pushPullWith: (address) => void calls.push(`${address}`) },
  });
  engine.table.add(makeNode(engine.localName), leaving, 0n);
  new LeaveChecker(engine).onLeaving();
  clock.runFor(10_000);
  deepEqual(calls, []);
});

Deno.test("LeaveChecker suspects a leaving member whose address refuses connections or has another agent, but not one that cannot be reached", () => {
  for (const kind of ["refused", "closed", "timeout"] as const) {
    const clock = new SimClock();
    const doubted: string[] = [];
    const engine = makeEngine({
      ports: { clock },
      memberlist: {
        pushPullWith: (_address, _join, done) => done(new TransportError(kind, kind)),
        doubt: (name) => void doubted.push(name),
      },
    });
    engine.table.add(makeNode("a", "127.0.0.9"), leaving, 0n);
    new LeaveChecker(engine).onLeaving();
    clock.runFor(3_000);
    deepEqual(doubted, kind === "timeout" ? [] : ["a"]);
  }
});
