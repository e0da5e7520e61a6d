/** Tests the zero-delay alarm while an application's tests swap the timers. */
import { timeoutAlarm } from "../../../lib/platform/alarms.ts";
import { deepEqual, equal } from "../../support/assert.ts";

/** Replaces `setImmediate` and `clearImmediate`, until it is disposed of. */
function fakeImmediates() {
  const replaced = { setImmediate, clearImmediate };
  const pending = [];
  const cleared = [];
  Object.assign(globalThis, {
    setImmediate: (callback) => pending.push(callback),
    clearImmediate: (id) => cleared.push(id),
  });
  return { pending, cleared, [Symbol.dispose]: () => void Object.assign(globalThis, replaced) };
}

Deno.test("timeoutAlarm() clears a canceled immediate if the timers are still the same", () => {
  using timers = fakeImmediates();
  timeoutAlarm(() => {}, 0)();
  deepEqual(timers.cleared, [1]);
});

Deno.test("timeoutAlarm() cancels an immediate without clearing it if the timers were swapped", () => {
  using before = fakeImmediates();
  let calls = 0;
  const cancel = timeoutAlarm(() => calls++, 0);
  using after = fakeImmediates();
  cancel();
  deepEqual([before.cleared, after.cleared], [[], []]);
  before.pending[0]();
  equal(calls, 0);
});

for (const name of ["setImmediate", "clearImmediate"]) {
  Deno.test(`timeoutAlarm() still clears an immediate if a test has put a spy on ${name}`, () => {
    using timers = fakeImmediates();
    const cancel = timeoutAlarm(() => {}, 0);
    const original = globalThis[name];
    globalThis[name] = (value) => original(value);
    cancel();
    deepEqual(timers.cleared, [1]);
  });
}

Deno.test("timeoutAlarm() works if a test environment has only setImmediate", () => {
  using timers = fakeImmediates();
  delete globalThis.clearImmediate;
  const calls = [];
  timeoutAlarm(() => calls.push("kept"), 0);
  timeoutAlarm(() => calls.push("canceled"), 0)();
  for (const callback of timers.pending) callback();
  deepEqual(calls, ["kept"]);
});
