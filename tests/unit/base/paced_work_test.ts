import { deepEqual } from "../../support/assert.ts";
import { PacedWork } from "../../../lib/base/paced_work.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";

Deno.test("PacedWork pauses after 5 ms of work, and not between short tasks", () => {
  for (const [taskMs, tasksBeforePause] of [[0, 20], [2, 3], [100, 1]] as const) {
    const clock = new SimClock();
    let nowMs = 0;
    let tasks = 0;
    const work = new PacedWork(
      { nowMs: () => nowMs, arm: clock.arm.bind(clock) },
      (workedMs) => workedMs < 5 ? 0 : 5,
    );
    for (let i = 0; i < 20; i++) {
      work.run(() => {
        nowMs += taskMs;
        tasks++;
      });
    }
    clock.runFor(4);
    deepEqual([taskMs, tasks], [taskMs, tasksBeforePause]);
    clock.runFor(1);
    deepEqual([taskMs, tasks], [taskMs, Math.min(20, 2 * tasksBeforePause)]);
    clock.runFor(100);
    deepEqual([taskMs, tasks], [taskMs, 20]);
  }
});
