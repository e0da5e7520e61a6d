import { deepEqual, equal } from "../../../support/assert.ts";
import * as fc from "fast-check";
import { LamportClock } from "../../../../lib/serf/lamport/lamport_clock.ts";
import { EventBuffer } from "../../../../lib/serf/events/event_buffer.ts";
import { ascii } from "../../../support/fakes/serf.ts";
import { cpuMsOf } from "../../../support/thread_cpu.ts";
import { RecordingMetrics } from "../../../support/recording_metrics.ts";

function fixture(size = 512) {
  const clock = new LamportClock();
  return { clock, events: new EventBuffer(clock, size) };
}

Deno.test("D.4: two events are the same if Lamport time, name and payload are equal; only the first one is new", () => {
  const { events } = fixture();
  equal(events.record(5n, "deploy", ascii("1")), "new");
  equal(events.record(5n, "deploy", ascii("1")), "duplicate");
  equal(events.record(5n, "deploy", ascii("2")), "new");
  equal(events.record(5n, "restart", ascii("1")), "new");
  equal(events.record(6n, "deploy", ascii("1")), "new");
  equal(events.record(5n, "deploy", ascii("2")), "duplicate");
});

Deno.test("D.4: an event without a payload is the same as one with an empty payload", () => {
  const { events } = fixture();
  equal(events.record(5n, "x", null), "new");
  equal(events.record(5n, "x", new Uint8Array(0)), "duplicate");
  equal(events.record(5n, "x", new Uint8Array(1)), "new");
});

Deno.test("D.4: an event advances the event clock, and time 0 is accepted", () => {
  const { clock, events } = fixture();
  equal(events.record(0n, "x", null), "new");
  equal(clock.time, 1n);
  events.record(41n, "x", null);
  equal(clock.time, 42n);
});

Deno.test("D.4: with the clock at 2001, time 1489 is accepted and 1488 is too old", () => {
  const { clock, events } = fixture();
  events.record(2000n, "x", null);
  equal(clock.time, 2001n);
  equal(events.record(1488n, "x", null), "old");
  equal(events.record(1489n, "x", null), "new");
});

Deno.test("D.4: no event is too old while the clock is below the size of the buffer", () => {
  const { events } = fixture();
  events.record(511n, "x", null);
  equal(events.record(0n, "x", null), "new");
});

Deno.test("D.1: an event whose Lamport time the clock refuses changes nothing", () => {
  const { clock, events } = fixture();
  equal(events.record(2n ** 64n - 1n, "x", null), "refused");
  equal(clock.time, 0n);
  equal(events.slots.every((slot) => slot === undefined), true);
});

Deno.test("D.4: a buffer slot is reused for a later Lamport time, and keeps that time's events for push/pulls", () => {
  const { events } = fixture(4);
  events.record(1n, "old", null);
  events.record(5n, "a", ascii("p"));
  events.record(5n, "b", null);
  equal(events.slots.length, 4);
  equal(events.slots[1]!.lTime, 5n);
  deepEqual(events.slots[1]!.entries, [{ name: "a", payload: ascii("p") }, { name: "b", payload: null }]);
  equal(events.slots[0], undefined);
});

Deno.test("EventBuffer copies the payload, because it is borrowed", () => {
  const { events } = fixture();
  const view = ascii("abc");
  events.record(1n, "x", view);
  view.fill(0);
  equal(events.record(1n, "x", ascii("abc")), "duplicate");
});

Deno.test("EventBuffer.copy() returns new bytes, and null for null", () => {
  const { events } = fixture();
  const payloads = Array.from({ length: 300 }, (_, i) => new Uint8Array(i).fill(i));
  const copies = payloads.map((payload) => events.copy(payload));
  for (const payload of payloads) payload.fill(0xee);
  copies.forEach((copy, i) => deepEqual(copy, new Uint8Array(i).fill(i)));
  equal(events.copy(null), null);
});

Deno.test("EventBuffer records at most 4096 events per Lamport time", () => {
  const { events } = fixture();
  let recorded = 0;
  for (let i = 0; i < 5000; i++) if (events.record(1n, `e${i}`, null) === "new") recorded++;
  equal(recorded, 4096);
  equal(events.record(1n, "one more", null), "full");
  equal(events.record(1n, "e0", null), "full");
});

/** The total payload size of the buffered events. */
const bufferedBytes = (events: EventBuffer) =>
  events.slots.flatMap((slot) => slot?.entries ?? []).reduce((sum, { payload }) => sum + payload!.length, 0);

Deno.test("EventBuffer always makes room for an event with a new Lamport time, and stays below 2 MiB", () => {
  const { events } = fixture();
  for (let i = 0; i < 1000; i++) {
    equal(events.record(BigInt(i), "long", new Uint8Array(9_000)), "new");
    equal(events.record(BigInt(i), "short", new Uint8Array(10)), "new");
  }
  const bytes = bufferedBytes(events);
  equal(bytes > 1.9 * 1024 * 1024 && bytes < 2 * 1024 * 1024, true, `${bytes}`);
  equal(events.record(999n, "long", new Uint8Array(9_000)), "duplicate");
});

Deno.test("EventBuffer: a flood at one Lamport time does not affect other times, and no event is accepted twice", () => {
  const { events } = fixture();
  events.record(99n, "before", new Uint8Array(4_000));
  const flood = () => {
    let count = 0;
    for (let i = 0; i < 100; i++) {
      if (events.record(100n, `${i}`, new Uint8Array(60_000)) === "new") count++;
    }
    return count;
  };
  equal(flood(), 35);
  equal(flood(), 0);
  equal(events.record(100n, "other", null), "full");
  equal(events.record(98n, "older", null), "new");
  equal(events.record(99n, "before", new Uint8Array(4_000)), "duplicate");
  equal(events.record(101n, "newer", null), "new");
  equal(events.record(612n, "in the same slot", null), "new");
});

Deno.test("D.4: in any sequence of events, each distinct one is new exactly once", async () => {
  const event = fc.record({
    lTime: fc.bigInt({ min: 0n, max: 40n }),
    name: fc.constantFrom("a", "b"),
    payload: fc.constantFrom("", "p"),
  });
  await fc.assert(fc.property(fc.array(event, { maxLength: 80 }), (stream) => {
    const { clock, events } = fixture(8);
    const seen = new Set<string>();
    for (const { lTime, name, payload } of stream) {
      const verdict = events.record(lTime, name, ascii(payload));
      const isOld = lTime < clock.time - 8n;
      const identity = `${lTime} ${name} ${payload}`;
      equal(verdict, isOld ? "old" : seen.has(identity) ? "duplicate" : "new");
      seen.add(identity);
    }
  }));
});

Deno.test("EventBuffer distinguishes events with any bytes, in slots with few and with many events", () => {
  const { events } = fixture(4);
  // Pairs with the same concatenation of name and payload, and payloads that are not UTF-8.
  const pairs: [string, Uint8Array | null][] = [["", null], ["1", ascii("1 ")], ["11", ascii(" ")]];
  for (let i = 0; i < 200; i++) {
    pairs.push([`${i % 3}`, Uint8Array.of(0x80 + i % 64, i)], [`e${i}`, null], [`e`, ascii(`${i}`)]);
  }
  for (const lTime of [1n, 5n]) {
    for (const [name, payload] of pairs) {
      equal(events.record(lTime, name, payload), "new", `${name} ${payload}`);
    }
    for (const [name, payload] of pairs) equal(events.record(lTime, name, payload), "duplicate");
    equal(events.record(lTime, "e0", new Uint8Array(0)), "duplicate");
  }
  equal(events.slots[1]!.entries.length, pairs.length);
});

Deno.test("EventBuffer: recording an event takes the same time in a slot of thousands as in a slot of a few dozen", () => {
  const costOf = (perTime: number) => {
    const { events } = fixture();
    return cpuMsOf(() => {
      for (let i = 0; i < 65_536; i++) {
        events.record(BigInt(1 + 512 * Math.floor(i / perTime)), "e", Uint8Array.of(i, i >> 8));
      }
    });
  };
  const smallMs = costOf(64);
  const largeMs = costOf(4096);
  equal(largeMs <= 5 * smallMs, true, `${largeMs} ms against ${smallMs} ms`);
});

Deno.test("D.4: an event is not a duplicate of one whose name merely starts the same way", () => {
  const { events } = fixture();
  for (const name of ["deploy", "dep", "deploy-docs"]) equal(events.record(5n, name, null), "new", name);
});

Deno.test("EventBuffer regains the space of old events, so steady traffic does not evict a recent large event", () => {
  const { events } = fixture();
  const payload = new Uint8Array(2_000);
  for (let lTime = 1n; lTime < 2_000n; lTime++) events.record(lTime, "small", payload);
  const record = () => events.record(2_000n, "large", new Uint8Array(9_000));
  deepEqual([record(), record()], ["new", "duplicate"]);
});

Deno.test("EventBuffer counts events in total and by name", () => {
  const metrics = new RecordingMetrics();
  const events = new EventBuffer(new LamportClock(), 512, metrics);
  for (const name of ["deploy", "deploy-docs"]) events.count(name);
  deepEqual([metrics.valuesOf("serf.events"), metrics.valuesOf("serf.events.deploy")], [[1, 1], [1]]);
});
