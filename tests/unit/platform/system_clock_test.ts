/** Tests SystemClock on simulated timers of the system. The contract tests use the real ones. */
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { Timer } from "../../../lib/base/timer_heap.ts";
import { SystemClock } from "../../../lib/platform/system_clock.ts";
import { FaultHook } from "../../../lib/platform/faults.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";

/** Replaces the timers and the time of the runtime, until it is disposed of. */
class FakeSystem {
  readonly time = new SimClock();
  /** The number of calls of setTimeout(). */
  timeouts = 0;
  /** For how long the process did not run. The timers are late by so much. */
  stalledMs = 0;
  readonly #real = { setTimeout, clearTimeout, setImmediate, clearImmediate };
  readonly #realNow = performance.now;

  constructor() {
    const set = (callback: () => void, ms: number) => {
      ok(ms < 2 ** 31, "setTimeout() would fire at once");
      const timer = new Timer(callback);
      this.time.arm(timer, ms);
      return timer;
    };
    const clear = (timer: Timer | undefined) => timer && this.time.disarm(timer);
    Object.assign(globalThis, {
      setTimeout: (callback: () => void, ms: number) => (this.timeouts++, set(callback, ms)),
      setImmediate: (callback: () => void) => set(callback, 0),
      clearTimeout: clear,
      clearImmediate: clear,
    });
    performance.now = () => this.time.nowMs() + this.stalledMs;
  }

  [Symbol.dispose](): void {
    Object.assign(globalThis, this.#real);
    performance.now = this.#realNow;
  }
}

Deno.test("SystemClock moves its wake-up only when the earliest deadline becomes earlier", () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  const timers = Array.from({ length: 100 }, () => new Timer(() => {}));
  timers.forEach((timer, i) => clock.arm(timer, 10_000 + i));
  equal(system.timeouts, 1);
  clock.arm(timers[50]!, 20_000);
  clock.disarm(timers[60]!);
  equal(system.timeouts, 1);
  clock.arm(timers[70]!, 5_000);
  equal(system.timeouts, 2);
});

Deno.test("SystemClock delays its wake-up when the earliest timer is disarmed", () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  const probe = new Timer(() => {});
  const later = new Timer(() => {});
  clock.arm(later, 60_000);
  clock.arm(probe, 20);
  equal(system.timeouts, 2);
  clock.disarm(probe);
  equal(system.timeouts, 3);
  // An unnecessary wake-up would set another one.
  system.time.runFor(59_999);
  equal(system.timeouts, 3);
});

Deno.test("SystemClock has no system timer when nothing is armed", () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  const timer = new Timer(() => {});
  clock.arm(timer, 1_000_000);
  clock.disarm(timer);
  equal(system.time.armedCount, 0);
  clock.arm(timer, 1);
  system.time.runFor(1);
  deepEqual([timer.armed, system.time.armedCount], [false, 0]);
});

Deno.test("SystemClock reports an error of a timer, and fires the others", () => {
  using system = new FakeSystem();
  const faults = new FaultHook();
  const reported: unknown[] = [];
  const fired: string[] = [];
  faults.listen((error) => reported.push(error));
  const clock = new SystemClock(faults);
  const fault = new Error("bug");
  clock.arm(
    new Timer(() => {
      throw fault;
    }),
    1,
  );
  clock.arm(new Timer(() => fired.push("same round")), 1);
  clock.arm(new Timer(() => fired.push("next round")), 20);
  system.time.runFor(20);
  deepEqual(reported, [fault]);
  deepEqual(fired, ["same round", "next round"]);
});

Deno.test("SystemClock lets other work run while a timer re-arms itself without delay", () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  let rounds = 0;
  const again: Timer = new Timer(() => {
    rounds++;
    system.stalledMs += 0.01; // The work takes some time.
    clock.arm(again, 0);
  });
  clock.arm(again, 0);
  for (const turns of [1, 2, 3]) {
    system.time.step();
    equal(rounds, turns);
  }
});

Deno.test("SystemClock uses a timeout after timers that took long, so that the runtime reads its sockets", () => {
  for (const [workMs, delayMs, count, timeouts] of [[0.01, 0, 1, 0], [4, 0, 1, 10], [4, 1, 2, 10]]) {
    using system = new FakeSystem();
    const clock = new SystemClock(new FaultHook());
    // With two timers, one becomes due while the other is working.
    for (let i = 0; i < count; i++) {
      const again: Timer = new Timer(() => {
        system.stalledMs += workMs;
        clock.arm(again, delayMs);
      });
      clock.arm(again, 0);
    }
    for (let turn = 0; turn < 10; turn++) ok(system.time.step());
    equal(system.timeouts, timeouts);
  }
});

Deno.test("SystemClock fires all timers that became due while the event loop was blocked, in order", () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  const fired: number[] = [];
  for (const delay of [30, 10, 20]) clock.arm(new Timer(() => fired.push(delay)), delay);
  system.stalledMs = 60;
  system.time.step();
  deepEqual(fired, [10, 20, 30]);
});

Deno.test("SystemClock reports that the process did not run, before the late timers fire", () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  const events: unknown[] = [];
  clock.onStall = (stalledMs) => events.push(stalledMs);
  clock.arm(new Timer(() => events.push("punctual")), 1);
  system.time.runFor(1);
  clock.arm(new Timer(() => events.push("late")), 20);
  system.stalledMs = 9_100;
  system.time.runFor(20);
  deepEqual(events, ["punctual", 9_100, "late"]);
});

Deno.test("SystemClock accepts delays beyond the range of setTimeout()", () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  let fired = 0;
  clock.arm(new Timer(() => fired++), 2 ** 31 + 1000);
  system.time.runFor(2 ** 31 + 999);
  equal(fired, 0);
  system.time.runFor(1);
  equal(fired, 1);
});

Deno.test("SystemClock can close a batch before the turn ends, but only after a pause", async () => {
  using system = new FakeSystem();
  const clock = new SystemClock(new FaultHook());
  clock.closesBatchesEarly = true;
  const fired: string[] = [];
  const batch = new Timer(() => fired.push("batch"), "batch");
  const firesEarly = async (timer: Timer) => {
    const before = fired.length;
    clock.arm(timer, 0);
    equal(fired.length, before);
    await Promise.resolve();
    const isEarly = fired.length > before;
    system.time.runFor(1);
    equal(fired.length, before + 1);
    return isEarly;
  };
  deepEqual([await firesEarly(batch), await firesEarly(batch)], [true, false]);
  system.time.runFor(100);
  equal(await firesEarly(new Timer(() => fired.push("yield"))), false);
  system.time.runFor(100);
  equal(await firesEarly(batch), true);
});
