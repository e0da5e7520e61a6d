import { deepEqual, equal, rejects } from "../../support/assert.ts";
import { Turns } from "../../../lib/support/turns.ts";
import type { Timer } from "../../../lib/base/timer_heap.ts";

/** Turns on a clock that advances only during work and pauses. */
function fakeTurns() {
  let nowMs = 0;
  const arm = (timer: Timer, delayMs: number) => {
    nowMs += delayMs;
    queueMicrotask(() => timer.onTimer());
  };
  const starts: string[] = [];
  const work = (name: string, tookMs: number) => () => {
    starts.push(`${name} at ${nowMs}`);
    nowMs += tookMs;
  };
  return { turns: new Turns({ nowMs: () => nowMs, arm }), starts, work };
}

Deno.test("Turns: after long work, the next work waits four times as long", async () => {
  const { turns, starts, work } = fakeTurns();
  const failing = () => {
    work("c", 1)();
    throw new Error("no list");
  };
  await Promise.all([
    turns.take(work("a", 100)),
    turns.take(work("b", 0)),
    rejects(turns.take(failing), { message: "no list" }),
    turns.take(work("d", 0)),
  ]);
  deepEqual(starts, ["a at 0", "b at 500", "c at 505", "d at 511"]);
  await turns.take(work("e", 0));
  equal(starts.at(-1), "e at 516");
});

Deno.test("Turns: at most 2048 callers wait", async () => {
  const { turns, starts, work } = fakeTurns();
  const calls = Array.from({ length: 2054 }, (_, i) => turns.take(work(`${i}`, 0)));
  const results = await Promise.allSettled(calls);
  const refused = results.flatMap(({ status }, i) => status === "rejected" ? [i] : []);
  deepEqual(refused, [1, 2, 3, 4, 5]);
  equal(starts.length, 2049);
});
