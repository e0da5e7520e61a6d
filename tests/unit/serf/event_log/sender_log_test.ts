import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { NO_BYTES } from "../../../../lib/base/bytes.ts";
import { SenderLog } from "../../../../lib/serf/event_log/sender_log.ts";

const createLog = () => new SenderLog(1, { atMs: 0, lTime: 0n });

function add(log: SenderLog, number: number): boolean {
  const event = { number, lTime: BigInt(number), atMs: number, message: NO_BYTES };
  return log.lacks(number) && log.add({ ...event, isGossiped: false, isDone: false }, 0);
}

function takeAll(log: SenderLog): number[] {
  const numbers: number[] = [];
  for (let next; (next = log.next) !== undefined; log.take()) numbers.push(next.number);
  return numbers;
}

const arrivals = fc.array(fc.integer({ min: 1, max: 40 }), { maxLength: 80 });

Deno.test("a log delivers each event once and in order, whatever the order of arrival", () => {
  fc.assert(fc.property(arrivals, (numbers) => {
    const log = createLog();
    const all = Array.from({ length: 40 }, (_, i) => i + 1);
    deepEqual([...numbers, ...all].flatMap((number) => add(log, number) ? takeAll(log) : []), all);
    deepEqual(log.gaps, []);
  }));
});

Deno.test("a log always delivers the lowest-numbered waiting event next, even after late arrivals and drops", () => {
  const steps = fc.array(fc.oneof(fc.integer({ min: 1, max: 40 }), fc.constantFrom("take", "drop")), {
    maxLength: 120,
    size: "max",
  });
  fc.assert(fc.property(steps, (steps) => {
    const log = createLog();
    const waiting = new Set<number>();
    for (const step of steps) {
      if (step === "drop") log.drop(Math.ceil(log.firstWaiting / 2));
      else if (step !== "take") add(log, step) && waiting.add(step);
      else if (waiting.delete(Math.min(...waiting))) log.take();
      for (const gap of log.gaps) gap.isReported = true;
      equal(log.next?.number ?? Infinity, Math.min(...waiting));
    }
  }));
});

Deno.test("a restored log lacks exactly the events that were not delivered", () => {
  fc.assert(fc.property(arrivals, arrivals, (early, late) => {
    const log = createLog();
    const restored = createLog();
    for (const number of early) add(log, number);
    for (const gap of log.gaps) gap.isReported = true;
    const delivered = takeAll(log);
    for (const number of late) add(log, number);
    const ranges = log.doneRanges();
    restored.restore(ranges, 0, 0);
    for (let number = 1; number <= 41; number++) equal(restored.lacks(number), !delivered.includes(number));
  }));
});

Deno.test("a log with 64 gaps refuses an event that would open another, until the gaps have been reported", () => {
  const log = createLog();
  for (let i = 1; i <= 64; i++) ok(add(log, 2 * i));
  equal(add(log, 130), false);
  for (const gap of log.gaps) gap.isReported = true;
  ok(add(log, 130));
  equal(log.gaps.length, 64);
});

Deno.test("lastBefore() returns an event only if neither its wall-clock time nor its Lamport time is later, even for a dropped event", () => {
  const log = createLog();
  for (let number = 1; number <= 9; number++) add(log, number);
  deepEqual([log.lastBefore({ atMs: 4, lTime: 7n }), log.lastBefore({ atMs: 7, lTime: 5n })], [4, 5]);
  takeAll(log);
  log.drop(6);
  deepEqual([log.lastBefore({ atMs: 6, lTime: 9n }), log.lastBefore({ atMs: 9, lTime: 5n })], [6, 0]);
});
