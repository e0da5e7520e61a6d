import { deepEqual, equal, rejects } from "../../support/assert.ts";
import { ListPacer } from "../../../lib/support/list_pacer.ts";
import type { Timer } from "../../../lib/base/timer_heap.ts";

/** A pacer on a clock that advances only during work and pauses. */
function fakePacer() {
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
  return { pacer: new ListPacer({ nowMs: () => nowMs, arm }), starts, work };
}

Deno.test("ListPacer: after long work, the next work waits four times as long", async () => {
  const { pacer, starts, work } = fakePacer();
  const failing = () => {
    work("c", 1)();
    throw new Error("no list");
  };
  await Promise.all([
    pacer.run(work("a", 100)),
    pacer.run(work("b", 0)),
    rejects(pacer.run(failing), { message: "no list" }),
    pacer.run(work("d", 0)),
  ]);
  deepEqual(starts, ["a at 0", "b at 500", "c at 505", "d at 511"]);
  await pacer.run(work("e", 0));
  equal(starts.at(-1), "e at 516");
});

Deno.test("ListPacer: at most 2048 callers wait", async () => {
  const { pacer, starts, work } = fakePacer();
  const calls = Array.from({ length: 2054 }, (_, i) => pacer.run(work(`${i}`, 0)));
  const results = await Promise.allSettled(calls);
  const refused = results.flatMap(({ status }, i) => status === "rejected" ? [i] : []);
  deepEqual(refused, [1, 2, 3, 4, 5]);
  equal(starts.length, 2049);
});
