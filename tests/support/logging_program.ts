/**
 * A user's program whose member logs errors: `logging_program.js OPTIONS`, with the options as JSON. It fails if the library
 * leaves an `error` listener on standard error.
 */
import { fail } from "node:assert";
import process from "node:process";
import { PassThrough } from "node:stream";
import { Member } from "../../mod.ts";
import { eventually, PATIENCE_MS } from "../lab/waiting.ts";

const { usesConsole, setup } = JSON.parse(process.argv[2]!);
if (setup === "worker") {
  const { Worker } = await import("node:worker_threads");
  new Worker("setInterval(() => {}, 1e6)", { eval: true });
}
if (setup === "pipe" || setup === "backlog") new PassThrough().pipe(process.stderr);
const listeners = process.stderr.listenerCount("error");
const member = await Member.start({
  name: "a",
  bind: "127.0.0.1:0",
  ...usesConsole && { log: console.error },
});
console.log("started");
// This is more than a pipe holds, so the library's lines wait behind it.
if (setup === "backlog") process.stderr.write("x".repeat(1_000_000));
if (setup === "fake timers") {
  const real = { setTimeout, clearTimeout };
  (await import("node:test")).mock.timers.enable({ apis: ["setImmediate", "setTimeout"] });
  // This program's own waits need the real ones.
  Object.assign(globalThis, real);
  // Named imports then see the fake too, as the CommonJS build always does.
  (await import("node:module")).syncBuiltinESMExports();
}
if (setup === "stub" || setup === "stub without a way to remove listeners") {
  const listening = setup === "stub" ? {} : { listeners: () => [], on() {} };
  const value = { write() {}, writableLength: 0, listenerCount: () => 0, ...listening };
  Object.defineProperty(process, "stderr", { value });
}
if (setup === "strict mock") {
  const value = Object.create({ write() {}, listeners: () => [], on() {} }, {
    writableLength: { get: () => fail("unexpected access") },
  });
  const real = Object.getOwnPropertyDescriptor(process, "stderr")!;
  Object.defineProperty(process, "stderr", { value });
  member.answer("mocked", () => fail("failure"));
  await member.query("mocked").next();
  Object.defineProperty(process, "stderr", real);
}

let calls = 0;
member.answer("load", () => {
  throw new Error(`failure ${++calls}`);
});
for (const count of [1, 2, 3]) {
  void member.query("load").next().catch(() => {});
  await eventually("the handler has thrown", PATIENCE_MS, () => calls === count, 10);
  // Node.js reports one error for all writes in the same turn of the event loop, and its console handles the first error.
  await new Promise((resolve) => setTimeout(resolve, 0));
}
console.log("logged");
await eventually("no write is pending", PATIENCE_MS, () => process.stderr.writableLength === 0, 10);
await eventually(
  "the listener is gone",
  PATIENCE_MS,
  () => process.stderr.listenerCount("error") <= listeners,
  10,
);
if (setup === "restored timers") {
  const { timers } = (await import("node:test")).mock;
  timers.enable({ apis: ["setImmediate", "setTimeout"] });
  const fake = setImmediate(() => {});
  timers.reset();
  clearImmediate(fake);
}
member.close();
await member.closed;
if (setup === "leak check" && process.getActiveResourcesInfo().includes("Timeout")) fail("a timer is active");
console.log("closed");
if (setup !== "restored timers") process.exit(0);
