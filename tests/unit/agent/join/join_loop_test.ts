/** The pauses and the log of a member that is alone. tests/unit/daemon/join has the loop with whole agents. */
import { deepEqual, equal, match, ok } from "../../../support/assert.ts";
import { JoinError } from "../../../../lib/base/errors.ts";
import { type JoiningMember, JoinLoop } from "../../../../lib/agent/join/join_loop.ts";
import type { JoinResult } from "../../../../lib/memberlist/push_pull/joiner.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { RecordingLogger } from "../../../support/recording_logger.ts";
import { settle } from "../../../support/fakes/platform.ts";

const REFUSED = new JoinError([{ text: "Failed to join x: refused", cause: new Error("refused") }]);

/** Runs the loop of a member that reaches others until {@linkcode world.isAlone} is set. */
function looping(pauseMaxMs = 30_000) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const world: { isAlone: boolean; outcome: JoinResult | Error } = { isAlone: false, outcome: REFUSED };
  const joins: { atMs: number; replay: boolean }[] = [];
  const memberlist = {
    get aliveCount() {
      return world.isAlone ? 1 : 2;
    },
  };
  const member: JoiningMember = {
    serf: { state: "alive", memberlist, events: { hasMembership: true } } as JoiningMember["serf"],
    contact: (_, replay) => {
      joins.push({ atMs: clock.nowMs(), replay });
      return world.outcome instanceof Error ? Promise.reject(world.outcome) : Promise.resolve(world.outcome);
    },
    onAttempt: () => {},
  };
  const plan = {
    addresses: [],
    whenAlone: { contacts: () => ["x"], isWanted: () => true },
    pauseMaxMs,
    replay: false,
    keepJoining: true,
    snapshotSearch: "full",
  };
  const loop = new JoinLoop(member, plan, clock, logger);
  void loop.start();
  const run = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      clock.runFor(1_000);
      await settle();
    }
  };
  /** The times between the joins so far, in seconds. */
  const pauses = () => joins.slice(1).map(({ atMs }, i) => (atMs - joins[i]!.atMs) / 1_000);
  return { loop, world, clock, logger, joins, run, pauses };
}

Deno.test("JoinLoop retries with exponential backoff while the member is isolated, and stops once it reaches others", async () => {
  const { world, joins, run, pauses } = looping();
  await run(100);
  equal(joins.length, 0);
  world.isAlone = true;
  await run(1);
  equal(joins.length, 1);
  await run(121);
  deepEqual(pauses(), [1, 2, 4, 8, 16, 30, 30, 30]);
  ok(joins.every(({ replay }) => replay));

  world.isAlone = false;
  await run(100);
  equal(joins.splice(0).length, 9);
  world.isAlone = true;
  await run(8);
  deepEqual(pauses(), [1, 2, 4], "the pauses start anew");
});

Deno.test("JoinLoop continues if the join reaches only the member itself, and does not replay old events then", async () => {
  const { world, joins, run, logger } = looping();
  Object.assign(world, { isAlone: true, outcome: { contacted: 1, failures: [] } });
  await run(40);
  deepEqual(joins.map(({ replay }) => replay), Array(5).fill(false));
  deepEqual(logger.lines, []);
});

Deno.test("JoinLoop logs why the other addresses fail if the join reaches only the member itself", async () => {
  const { world, run, logger } = looping();
  Object.assign(world, { isAlone: true, outcome: { contacted: 1, failures: REFUSED.failures } });
  await run(1);
  match(logger.lines.join("\n"), /No other member is reachable.*Failed to join x: refused/);
});

Deno.test("JoinLoop logs little about a member that stays alone for hours", async () => {
  const { world, run, logger, pauses } = looping();
  world.isAlone = true;
  await run(4 * 3_600);
  ok(pauses().length > 470);
  ok(logger.lines.length < 35, `${logger.lines.length}`);
  match(logger.lines[0]!, /No other member is reachable.*Failed to join x: refused, retrying in 2s/);
});

Deno.test("JoinLoop never backs off for longer than the configured interval", async () => {
  const { world, run, pauses } = looping(3_000);
  world.isAlone = true;
  await run(14);
  deepEqual(pauses(), [2, 3, 3, 3]);
});

Deno.test("JoinLoop does nothing after stop(), even if it is called during a join", async () => {
  const { loop, world, clock, run, joins, logger } = looping();
  world.isAlone = true;
  clock.runFor(1_000);
  loop.stop();
  await run(100);
  equal(joins.length, 1);
  equal(clock.armedCount, 0);
  deepEqual(logger.lines, []);
});
