/** What a member delivers when its store of events reaches a limit. */
import { LOGS_MAX } from "../../../../lib/serf/event_log/log_store.ts";
import { deepEqual, equal, ok } from "../../../support/assert.ts";
import { batchedEvent, eventLogFixture, logIdOf } from "../../../support/fakes/serf_parts.ts";

Deno.test("after a log is evicted, a fetched copy of its event is not delivered again", () => {
  const f = eventLogFixture(["a", "b"]);
  f.receiveEvents("a", 1);
  // These events also push "a1" out of the buffer of recent events, which would otherwise recognize the copy.
  f.clock.runFor(60_000);
  f.receiveEvents("b", ...Array.from({ length: 600 }, (_, i) => i + 1));
  equal(f.eventLog.senderOf(logIdOf("a")), "a");
  for (let i = 0; f.eventLog.senderOf(logIdOf("a")) === "a"; i++) {
    ok(i < 2 * LOGS_MAX, "the idlest log is evicted");
    f.receive({ events: [batchedEvent(`sender ${i} #`, 1)] });
  }
  f.clock.runFor(1_000);
  f.receive({ from: "b", events: [{ ...batchedEvent("a", 1), ageMs: 61_000 }] });
  f.clock.runFor(10_000);
  equal(f.heard().filter((name) => name === "a1").length, 1);
});

Deno.test("events that wait for a missing one are delivered before the memory limit drops them", () => {
  const f = eventLogFixture(["a"]);
  const numbers = [1, ...Array.from({ length: 1_200 }, (_, i) => i + 3)];
  for (const number of numbers) f.receive({ events: [batchedEvent("a", number, 16_000)] });
  f.clock.runFor(10_000);
  deepEqual(f.heard(), numbers.map((number) => `a${number}`));
  equal(f.eventLog.missed.get("a")?.missed, 1);
});
