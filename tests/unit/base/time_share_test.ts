import { equal, ok, throws } from "../../support/assert.ts";
import { TimeShare } from "../../../lib/base/time_share.ts";

Deno.test("TimeShare: on average, work takes no more than its share of the time", () => {
  let nowMs = 0;
  let workedMs = 0;
  const share = new TimeShare({ nowMs: () => nowMs }, 0.05, 200);
  while (nowMs < 100_000) {
    if (share.waitMs > 0) nowMs += 10;
    else {
      share.spend(() => nowMs += 70);
      workedMs += 70;
    }
  }
  ok(workedMs >= 5_000 && workedMs <= 5_000 + 200 + 70, `${workedMs} ms`);
});

Deno.test("TimeShare: short tasks run back to back without waiting", () => {
  let nowMs = 0;
  const share = new TimeShare({ nowMs: () => nowMs }, 0.05, 200);
  for (let i = 0; i < 200; i++) {
    equal(share.waitMs, 0);
    share.spend(() => nowMs += 1);
  }
});

Deno.test("TimeShare: a task that throws still counts against the share", () => {
  let nowMs = 0;
  const share = new TimeShare({ nowMs: () => nowMs }, 0.5, 100);
  throws(() =>
    share.spend((elapsedMs) => {
      nowMs += 300;
      throw new Error(`after ${elapsedMs()} ms`);
    }), /after 300 ms/);
  equal(share.waitMs, 100); // 300 ms of work / 0.5, minus the 300 ms that have passed, minus the burst of 100 ms / 0.5
});

Deno.test("TimeShare: time during which the process is paused does not count against the share", () => {
  let nowMs = 0;
  let cpuMs = 0;
  const share = new TimeShare({ nowMs: () => nowMs, cpuMs: () => cpuMs }, 0.05, 200);
  share.spend(() => nowMs += 10_000);
  equal(share.waitMs, 0);
  share.spend(() => [nowMs += 1_000, cpuMs += 1_000]);
  equal(share.waitMs, 15_000);
});

Deno.test("TimeShare: a task is charged its elapsed time, even if other threads or a coarse counter distort the CPU time", () => {
  for (const cpuPerWorkMs of [0, 50]) {
    let nowMs = 0;
    let cpuMs = 0;
    const share = new TimeShare({ nowMs: () => nowMs, cpuMs: () => cpuMs }, 0.5, 0);
    share.spend(() => [nowMs += 10, cpuMs += cpuPerWorkMs]);
    equal(share.waitMs, 10);
  }
});
