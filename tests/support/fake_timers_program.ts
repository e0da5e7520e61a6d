/**
 * An application's tests, which use a member under the fake timers of `node:test`: `fake_timers_program.js OPTIONS`, with
 * the options as JSON.
 */
import process from "node:process";
import { mock } from "node:test";
import { Member } from "../../mod.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";
import { deepEqual } from "./assert.ts";

const { nextTest } = JSON.parse(process.argv[2]!);

const member = await Member.start({ name: "a", bind: "127.0.0.1:0" });
console.log("started");
mock.timers.enable({ apis: ["setImmediate"] });
const immediates = mock.method(globalThis, "setImmediate");
// Closing the member cancels that immediate, after the real timers are back.
await eventually("a fake immediate is pending", PATIENCE_MS, () => {
  void member.emit("tick", "").catch(() => {});
  return immediates.mock.callCount() > 0;
}, 10);
immediates.mock.restore();
mock.timers.reset();
member.close();
await member.closed;

if (nextTest === "real timers") {
  await new Promise((resolve) => setImmediate(resolve));
} else {
  mock.timers.enable({ apis: ["setImmediate", "setTimeout"] });
  const fired = [];
  for (const delayMs of [10, 20]) setTimeout(() => fired.push(delayMs), delayMs);
  mock.timers.tick(20);
  deepEqual(fired, [10, 20]);
}
console.log("passed");
