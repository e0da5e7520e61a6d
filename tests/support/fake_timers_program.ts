/**
 * An application's tests, which use a member under the fake timers of `node:test`: `fake_timers_program.js OPTIONS`, with
 * the options as JSON.
 */
import { stat } from "node:fs/promises";
import process from "node:process";
import { mock } from "node:test";
import { Member } from "../../mod.ts";
import { deepEqual } from "./assert.ts";

const { nextTest } = JSON.parse(process.argv[2]!);
const fakeTimers = () => mock.timers.enable({ apis: ["setImmediate", "setTimeout"] });

const member = await Member.start({ name: "a", bind: "127.0.0.1:0" });
console.log("started");
// Let the member's own real immediate run first.
await new Promise((resolve) => setImmediate(resolve));
fakeTimers();
const immediates = mock.method(globalThis, "setImmediate");
// This leaves a fake immediate pending, which closing the member cancels after the real timers are back.
void member.emit("tick", "").catch(() => {});
await stat(".");
deepEqual(immediates.mock.callCount(), 1);
immediates.mock.restore();
mock.timers.reset();
member.close();
await member.closed;

if (nextTest === "real timers") {
  await new Promise((resolve) => setImmediate(resolve));
} else {
  fakeTimers();
  const fired = [];
  for (const delayMs of [10, 20]) setTimeout(() => fired.push(delayMs), delayMs);
  mock.timers.tick(20);
  deepEqual(fired, [10, 20]);
}
console.log("passed");
