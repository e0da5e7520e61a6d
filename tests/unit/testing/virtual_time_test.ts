import assert from "node:assert/strict";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { VirtualTime } from "../../../lib/testing/virtual_time.ts";

function newTime() {
  const clock = new SimClock();
  const after = (ms: number) => new Promise<void>((resolve) => clock.arm(new Timer(resolve), ms));
  return { clock, after, time: new VirtualTime(clock) };
}

Deno.test("asynchronous code runs at the virtual time of the timer for which it waits", async () => {
  const { clock, after, time } = newTime();
  const seen: string[] = [];
  const loop = async (name: string, everyMs: number) => {
    for (;;) {
      await after(everyMs);
      // Longer chains of promises do not delay the code either.
      for (let i = 0; i < 50; i++) await Promise.resolve();
      seen.push(`${name} ${clock.nowMs()}`);
    }
  };
  loop("a", 10);
  loop("b", 15);
  await time.run(30);
  assert.deepEqual(seen, ["a 10", "b 15", "a 20", "b 30", "a 30"]);
  assert.equal(clock.nowMs(), 30);
});

Deno.test("until() returns the result of a promise or of a condition, as soon as it is there", async () => {
  const { clock, after, time } = newTime();
  const condition = async () => {
    const startedMs = clock.nowMs();
    await after(10);
    return startedMs >= 20 && "late enough";
  };
  assert.equal(await time.until(after(5).then(() => "slept"), 100), "slept");
  assert.equal(clock.nowMs(), 5);
  after(20);
  assert.equal(await time.until(condition, 100), "late enough");
  assert.equal(clock.nowMs(), 35);
  assert.equal(await time.until(() => clock.nowMs(), 100), 35);
});

Deno.test("until() passes errors on, and has a limit", async () => {
  const { clock, after, time } = newTime();
  const failure = new Error("no");
  await assert.rejects(time.until(after(5).then(() => Promise.reject(failure)), 100), failure);
  await assert.rejects(time.until(() => Promise.reject(failure), 100), failure);
  await assert.rejects(
    time.until(after(200), 100),
    /^Error: The promise is not settled after 100 ms of virtual time$/,
  );
  assert.equal(clock.nowMs(), 105);
  await assert.rejects(
    time.until(() => clock.nowMs() > 205, 100),
    /condition \(\) ?=> ?clock.nowMs\(\) > 205 is not true after/,
  );
  assert.equal(clock.nowMs(), 205);
});

Deno.test("a time that is not a number of milliseconds is an error", async () => {
  const { clock, time } = newTime();
  for (const wrong of [-1, NaN, Infinity]) {
    await assert.rejects(time.run(wrong), /^RangeError: A time must be a number of milliseconds, not /);
    await assert.rejects(time.until(() => true, wrong), RangeError);
  }
  assert.equal(clock.nowMs(), 0);
});
