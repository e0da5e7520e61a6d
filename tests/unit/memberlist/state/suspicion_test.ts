import { deepEqual, equal } from "../../../support/assert.ts";
import { Suspicion } from "../../../../lib/memberlist/state/suspicion.ts";

const remainingMs = ({ deadlineMs }: Suspicion, nowMs: number) => deadlineMs - nowMs;

Deno.test("Suspicion.confirm() counts each member once, and not the member that began the suspicion (C.7)", () => {
  const suspicion = new Suspicion("a", 3, 2000, 30_000, 0);
  equal(suspicion.confirm("a"), false);
  equal(suspicion.confirm("b"), true);
  equal(suspicion.confirm("b"), false);
  equal(suspicion.confirmations, 1);
});

Deno.test("Suspicion.confirm() counts at most k confirmations", () => {
  const suspicion = new Suspicion("a", 2, 2000, 30_000, 0);
  deepEqual(["b", "c", "d", "e"].map((name) => suspicion.confirm(name)), [true, true, false, false]);
  equal(suspicion.confirmations, 2);
});

Deno.test("the time until the deadline of a suspicion falls with the logarithm of confirmations", () => {
  const suspicion = new Suspicion("a", 3, 2000, 30_000, 1000);
  equal(remainingMs(suspicion, 1000), 30_000);
  equal(remainingMs(suspicion, 3000), 28_000);
  suspicion.confirm("b");
  equal(remainingMs(suspicion, 3000), 14_000);
  suspicion.confirm("c");
  suspicion.confirm("d");
  equal(suspicion.deadlineMs, 3000);
});

Deno.test("a late confirmation moves the deadline into the past", () => {
  const suspicion = new Suspicion("a", 1, 2000, 30_000, 0);
  suspicion.confirm("b");
  equal(suspicion.deadlineMs, 2000);
});

Deno.test("Suspicion.postpone() moves the deadline once per reason, and a confirmation does not undo it", () => {
  const suspicion = new Suspicion("a", 2, 4000, 24_000, 0);
  equal(suspicion.postpone("late", 60_500), true);
  equal(suspicion.deadlineMs, 60_500);
  suspicion.confirm("b");
  suspicion.confirm("c");
  equal(remainingMs(suspicion, 60_100), 400);
  equal(suspicion.postpone("late", 70_000), false);
  equal(suspicion.deadlineMs, 60_500);
  equal(suspicion.postpone("answered", 64_500), true);
  equal(suspicion.deadlineMs, 64_500);
});

Deno.test("Suspicion.nextPingMs(): there are two pings before the minimum timeout, and two before the deadline", () => {
  const suspicion = new Suspicion("a", 2, 4000, 24_000, 0);
  const pings: number[] = [];
  for (let atMs = suspicion.nextPingMs(500); atMs < Infinity; atMs = suspicion.nextPingMs(500)) {
    pings.push(atMs);
    suspicion.onPinged(atMs + 3);
  }
  deepEqual(pings, [3000, 3500, 23_000, 23_500]);
});

Deno.test("Suspicion.nextPingMs() is Infinity if a confirmation moves the deadline to before the last ping", () => {
  const suspicion = new Suspicion("a", 1, 4000, 24_000, 0);
  suspicion.onPinged(3500);
  equal(suspicion.nextPingMs(500), 23_000);
  suspicion.confirm("b");
  equal(suspicion.nextPingMs(500), Infinity, "the pings before the least timeout were sent");
});

Deno.test("Suspicion with k = 0 has the minimum timeout and counts no confirmation", () => {
  const suspicion = new Suspicion("a", 0, 4000, 24_000, 0);
  equal(remainingMs(suspicion, 0), 4000);
  equal(suspicion.confirm("b"), false);
});
