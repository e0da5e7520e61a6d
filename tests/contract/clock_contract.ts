/** The tests that every Clock must pass. They run on the simulated and on the real clock. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import type { Clock } from "../../lib/base/ports.ts";
import { SeededRandom } from "../../lib/base/seeded_random.ts";
import { Timer } from "../../lib/base/timer_heap.ts";

/** A clock under test. */
export interface ClockWorld {
  readonly clock: Clock;
  /** Waits for at least `ms` of the clock's time: virtual time is advanced, real time is awaited. */
  pass(ms: number): Promise<void>;
  close(): void;
}

/**
 * Registers the tests.
 *
 * @param name the implementation's name, for the titles.
 * @param makeWorld called for each test.
 */
export function clockContract(name: string, makeWorld: () => ClockWorld): void {
  const test = (what: string, body: (world: ClockWorld) => Promise<void>) => {
    Deno.test(`Clock contract: ${name}: ${what}`, async () => {
      const world = makeWorld();
      try {
        await body(world);
      } finally {
        world.close();
      }
    });
  };

  test("time only moves forward", async ({ clock, pass }) => {
    const before = clock.nowMs();
    const wallBefore = clock.wallMs();
    await pass(20);
    ok(clock.nowMs() >= before + 19.5, `${clock.nowMs() - before} ms passed`);
    ok(clock.wallMs() >= wallBefore + 15);
    ok(wallBefore > Date.UTC(2024), "the wall clock counts from the Unix epoch");
  });

  test("a timer fires once, after its delay and not during arm()", async ({ clock, pass }) => {
    const firedAt: number[] = [];
    const timer = new Timer(() => firedAt.push(clock.nowMs()));
    const armedAt = clock.nowMs();
    clock.arm(timer, 10);
    deepEqual(firedAt, []);
    ok(timer.armed);
    await pass(60);
    equal(firedAt.length, 1);
    ok(firedAt[0]! >= armedAt + 9.99, `fired after ${firedAt[0]! - armedAt} ms`);
    ok(!timer.armed);
  });

  test("a timer without delay does not fire during arm()", async ({ clock, pass }) => {
    let fired = 0;
    clock.arm(new Timer(() => fired++), 0);
    equal(fired, 0);
    await pass(20);
    equal(fired, 1);
  });

  test("timers fire in order of deadline, and those with equal deadlines in the order they were armed", async ({ clock, pass }) => {
    const random = new SeededRandom(11);
    const armed: { delay: number; index: number }[] = [];
    const fired: number[] = [];

    for (let index = 0; index < 200; index++) {
      const delay = 5 + random.below(20);
      const timer = new Timer(() => fired.push(index));
      clock.arm(timer, delay);
      armed.push({ delay: timer.deadlineMs, index });
    }
    await pass(25);
    const expected = armed.sort((a, b) => a.delay - b.delay || a.index - b.index).map(({ index }) => index);
    deepEqual(fired, expected);
  });

  test("arming a timer again moves it, earlier or later", async ({ clock, pass }) => {
    const fired: string[] = [];
    const later = new Timer(() => fired.push("later"));
    const earlier = new Timer(() => fired.push("earlier"));
    clock.arm(later, 5);
    clock.arm(earlier, 100_000);
    clock.arm(earlier, 5);
    clock.arm(new Timer(() => fired.push("between")), 30);
    clock.arm(later, 60);
    await pass(60);
    deepEqual(fired, ["earlier", "between", "later"]);
  });

  test("disarm() prevents a timer from firing, and is idempotent", async ({ clock, pass }) => {
    let fired = 0;
    const timer = new Timer(() => fired++);
    clock.disarm(timer);
    clock.arm(timer, 5);
    clock.disarm(timer);
    clock.disarm(timer);
    await pass(30);
    equal(fired, 0);
    clock.arm(timer, 5);
    await pass(30);
    equal(fired, 1);
  });

  test("a timer can arm itself and others while it fires", async ({ clock, pass }) => {
    const fired: string[] = [];
    const other = new Timer(() => fired.push("other"));
    const again: Timer = new Timer(() => {
      fired.push("again");
      if (fired.length < 3) clock.arm(again, 1);
      else clock.arm(other, 0);
    });
    clock.arm(again, 1);
    // A real timer can be late, and then the next one is later, too.
    for (let i = 0; i < 4; i++) await pass(1);
    deepEqual(fired, ["again", "again", "again", "other"]);
  });

  test("a timer can disarm another timer that is due at the same time", async ({ clock, pass }) => {
    const fired: string[] = [];
    const second = new Timer(() => fired.push("second"));
    const first = new Timer(() => {
      fired.push("first");
      clock.disarm(second);
    });
    clock.arm(first, 5);
    clock.arm(second, 5);
    await pass(40);
    deepEqual(fired, ["first"]);
  });
}
