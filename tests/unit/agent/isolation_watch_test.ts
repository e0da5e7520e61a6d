import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { JoinError } from "../../../lib/base/errors.ts";
import { IsolationWatch } from "../../../lib/agent/isolation_watch.ts";
import type { JoinResult } from "../../../lib/memberlist/push_pull/joiner.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";
import { settle } from "./fake_platform.ts";

const REFUSED = new JoinError([{ text: "Failed to join x: refused", cause: new Error("refused") }]);

/** Watches an agent that reaches others until {@linkcode world.isAlone} is set. */
function watching(pauseMaxMs = 30_000) {
  const clock = new SimClock(), logger = new RecordingLogger();
  const world: { isAlone: boolean; outcome: JoinResult | Error } = { isAlone: false, outcome: REFUSED };
  const joins: { atMs: number; isReturn: boolean }[] = [];
  const watch = new IsolationWatch(
    {
      isAlone: () => world.isAlone,
      join: (isReturn) => {
        joins.push({ atMs: clock.nowMs(), isReturn });
        return world.outcome instanceof Error
          ? Promise.reject(world.outcome)
          : Promise.resolve(world.outcome);
      },
    },
    pauseMaxMs,
    clock,
    logger,
  );
  watch.start();
  const run = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) {
      clock.runFor(1_000);
      await settle();
    }
  };
  /** The times between the joins so far, in seconds. */
  const pauses = () => joins.slice(1).map(({ atMs }, i) => (atMs - joins[i]!.atMs) / 1_000);
  return { watch, world, clock, logger, joins, run, pauses };
}

Deno.test("IsolationWatch joins an isolated agent again, with growing pauses, until it reaches others", async () => {
  const { world, joins, run, pauses } = watching();
  await run(100);
  equal(joins.length, 0);
  world.isAlone = true;
  await run(1);
  equal(joins.length, 1);
  await run(121);
  deepEqual(pauses(), [1, 2, 4, 8, 16, 30, 30, 30]);
  ok(joins.every(({ isReturn }) => isReturn));

  world.isAlone = false;
  await run(100);
  equal(joins.splice(0).length, 9);
  world.isAlone = true;
  await run(8);
  deepEqual(pauses(), [1, 2, 4], "the pauses start anew");
});

Deno.test("IsolationWatch continues if the join reaches only the agent itself, and does not replay old events then", async () => {
  const { world, joins, run, logger } = watching();
  Object.assign(world, { isAlone: true, outcome: { contacted: 1, failures: [] } });
  await run(40);
  deepEqual(joins.map(({ isReturn }) => isReturn), Array(6).fill(false));
  deepEqual(logger.lines, []);
});

Deno.test("IsolationWatch logs why the other addresses fail if the join reaches only the agent itself", async () => {
  const { world, run, logger } = watching();
  Object.assign(world, { isAlone: true, outcome: { contacted: 1, failures: REFUSED.failures } });
  await run(1);
  match(logger.lines.join("\n"), /No other member is reachable.*Failed to join x: refused/);
});

Deno.test("IsolationWatch logs little about an agent that stays alone for a day", async () => {
  const { world, run, logger, pauses } = watching();
  world.isAlone = true;
  await run(86_400);
  ok(pauses().length > 2_800);
  ok(logger.lines.length < 150, `${logger.lines.length}`);
  match(logger.lines[0]!, /No other member is reachable.*Failed to join x: refused, retrying in 1s/);
});

Deno.test("IsolationWatch keeps to the configured interval if this is shorter than the growing pause", async () => {
  const { world, run, pauses } = watching(3_000);
  world.isAlone = true;
  await run(14);
  deepEqual(pauses(), [1, 2, 3, 3, 3]);
});

Deno.test("IsolationWatch does nothing after stop(), also if it is called during a join", async () => {
  const { watch, world, clock, run, joins, logger } = watching();
  world.isAlone = true;
  clock.runFor(1_000);
  watch.stop();
  await run(100);
  watch.start();
  await run(100);
  equal(joins.length, 1);
  equal(clock.armedCount, 0);
  deepEqual(logger.lines, []);
});
