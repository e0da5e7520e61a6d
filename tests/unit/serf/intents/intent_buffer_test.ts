import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { IntentBuffer } from "../../../../lib/serf/intents/intent_buffer.ts";
import { LamportClock } from "../../../../lib/serf/lamport/lamport_clock.ts";

const TIMEOUT_MS = 1_000;

function create(members = 0): IntentBuffer {
  return new IntentBuffer(new LamportClock(), () => members, TIMEOUT_MS);
}

Deno.test("IntentBuffer keeps one intent per node, and replaces it only by a later one (D.3)", () => {
  // With the second time, the first intent is in the older generation.
  for (const nowMs of [1, TIMEOUT_MS]) {
    const buffer = create();
    equal(buffer.upsert("a", 5n, 0), true);
    deepEqual([5n, 4n, 6n].map((lTime) => buffer.upsert("a", lTime, nowMs)), [false, false, true]);
    equal(buffer.size, 1);
    equal(buffer.take("a", nowMs), 6n);
  }
});

Deno.test("IntentBuffer.take() removes the intent, so that it is applied once", () => {
  for (const nowMs of [1, TIMEOUT_MS]) {
    const buffer = create();
    buffer.upsert("a", 5n, 0);
    deepEqual(["a", "a", "never"].map((name) => buffer.take(name, nowMs)), [5n, undefined, undefined]);
  }
});

Deno.test("IntentBuffer keeps an intent for at least the timeout, and drops it within three times the timeout", () => {
  for (const arrivalMs of [1, 999, 1_000, 1_999]) {
    for (const stepMs of [100, 1_900, 10_000]) {
      for (const [ageMs, lTime] of [[TIMEOUT_MS - 1, 5n], [3 * TIMEOUT_MS, undefined]] as const) {
        const buffer = create();
        const endMs = arrivalMs + ageMs;
        buffer.upsert("first", 1n, 0);
        buffer.upsert("a", 5n, arrivalMs);
        for (let ms = arrivalMs + stepMs; ms < endMs; ms += stepMs) buffer.take("other", ms);
        equal(buffer.take("a", endMs), lTime, `${arrivalMs} ${stepMs} ${ageMs}`);
      }
    }
  }
});

Deno.test("IntentBuffer is bounded, and keeps the newest intents: at least as many as there are members", () => {
  for (const [members, kept] of [[0, 2_048], [3_000, 3_000]] as const) {
    const buffer = create(members);
    for (let i = 0; i < 10_000; i++) {
      buffer.upsert(`n${i}`, 1n, 0);
      ok(buffer.size <= 2 * kept);
    }
    equal(buffer.take(`n${10_000 - kept}`, 0), 1n);
  }
});

Deno.test("IntentBuffer refuses a name that is too long for a member", () => {
  deepEqual([512, 513].map((length) => create().upsert("x".repeat(length), 1n, 0)), [true, false]);
});

Deno.test("IntentBuffer.size counts old and new intents", () => {
  const buffer = create();
  buffer.upsert("old", 1n, 0);
  buffer.upsert("new", 1n, TIMEOUT_MS + 1);
  equal(buffer.size, 2);
});
