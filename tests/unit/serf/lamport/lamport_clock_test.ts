import { equal } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { LamportClock } from "../../../../lib/serf/lamport/lamport_clock.ts";

const LAST = 2n ** 64n - 1n;

Deno.test("LamportClock starts at 0 and counts up", () => {
  const clock = new LamportClock();
  equal(clock.time, 0n);
  equal(clock.increment(), 1n);
  equal(clock.time, 1n);
});

Deno.test("LamportClock.witness() advances past the given time, and never goes back (D.1)", () => {
  const clock = new LamportClock();
  equal(clock.witness(50n), true);
  equal(clock.time, 51n);
  clock.witness(50n);
  equal(clock.time, 51n);
  clock.witness(51n);
  equal(clock.time, 52n);
  clock.witness(3n);
  equal(clock.time, 52n);
});

Deno.test("LamportClock is monotonic and exact for all times that are not close to the wrap", async () => {
  const step = fc.oneof(fc.constant(undefined), fc.bigInt({ min: 0n, max: LAST - 2n ** 32n - 200n }));
  await fc.assert(fc.property(fc.array(step, { maxLength: 100 }), (steps) => {
    const clock = new LamportClock();
    for (const time of steps) {
      const before = clock.time;
      if (time === undefined) equal(clock.increment(), before + 1n);
      else {
        equal(clock.witness(time), true);
        equal(clock.time, time >= before ? time + 1n : before);
      }
    }
  }));
});

Deno.test("LamportClock refuses times close to 2^64 while its own time is close to 0, and counts the refusals", () => {
  const clock = new LamportClock();
  clock.witness(7n);
  equal(clock.witness(LAST), false);
  equal(clock.witness(LAST - 2n ** 31n), false);
  equal(clock.time, 8n);
  equal(clock.refusals, 2);
});

Deno.test("LamportClock continues at 0 after 2^64-1, and still orders times correctly", () => {
  const clock = new LamportClock();
  clock.witness(2n ** 63n);
  clock.witness(LAST - 1n);
  equal(clock.witness(LAST), true);
  equal(clock.time, 0n);
  equal(clock.witness(LAST - 1n), false, "a late message from before the wrap");
  clock.witness(0n);
  equal(clock.isLater(0n, LAST), true);
  equal(clock.isLater(LAST, LAST - 1n), true);
  equal(clock.isLater(LAST, 0n), false);
  equal(clock.isLater(0n, 0n), false);
});

Deno.test("LamportClock follows a clock that has wrapped", () => {
  const clock = new LamportClock();
  clock.witness(2n ** 63n);
  clock.witness(LAST - 3n);
  equal(clock.witness(5n), true);
  equal(clock.time, 6n);
});

Deno.test("LamportClock.isUnused() is true exactly when witness() would advance the clock", () => {
  for (const witnessed of [[], [7n], [2n ** 63n], [2n ** 63n, LAST - 1n], [2n ** 63n, LAST]]) {
    for (const time of [0n, 7n, 8n, 9n, 2n ** 63n, LAST - 1n, LAST]) {
      const clock = new LamportClock();
      for (const earlier of witnessed) clock.witness(earlier);
      const { time: reading } = clock;
      const isUnused = clock.isUnused(time);
      clock.witness(time);
      equal(clock.time !== reading, isUnused, `${time} at ${reading}`);
    }
  }
});
