import { deepEqual, equal } from "../../../support/assert.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { Broadcasts } from "../../../../lib/serf/gossip/broadcasts.ts";
import { ascii, FakeSink, RecordingLogger } from "../../../support/fakes/serf.ts";

function fixture(maxQueueDepth = 4096) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  let queued = 0;
  const long: [bytes: number, startsHere: boolean][] = [];
  const broadcasts = new Broadcasts(clock, logger, {
    retransmitMult: 4,
    memberCount: () => 3,
    onBroadcastQueued: () => queued++,
    maxQueueDepth,
    queueCheckIntervalMs: 30_000,
    messageBytesMax: 1000,
    sendLong: (message, startsHere) => long.push([message.length, startsHere]),
  });
  const texts = (sink: FakeSink) =>
    sink.messages.map((message) => String.fromCharCode(...message.subarray(1)));
  return { clock, logger, broadcasts, long, texts, queuedCount: () => queued };
}

Deno.test("C.12: Serf's queues share a packet in the order intents, queries, events", () => {
  const f = fixture();
  f.broadcasts.queue("event", ascii("event-longest"));
  f.broadcasts.queue("query", ascii("query-longer"));
  f.broadcasts.queue("intent", ascii("intent"));
  equal(f.queuedCount(), 3);
  const sink = new FakeSink();
  f.broadcasts.fill(sink);
  deepEqual(f.texts(sink), ["intent", "query-longer", "event-longest"]);
  deepEqual(sink.messages.map((message) => message[0]), [8, 8, 8]);
});

Deno.test("C.12: a message is sent as often as the transmit limit allows; Serf messages never replace each other", () => {
  const f = fixture();
  f.broadcasts.queue("intent", ascii("same"));
  f.broadcasts.queue("intent", ascii("same"));
  let handedOut = 0;
  for (; f.broadcasts.waiting; handedOut++) {
    const sink = new FakeSink();
    f.broadcasts.fill(sink);
    equal(sink.messages.length, 2);
  }
  equal(handedOut, 4);
});

Deno.test("Broadcasts.queueAndWait() calls back when the message has reached its transmit limit", () => {
  const f = fixture();
  const outcomes: boolean[] = [];
  f.broadcasts.queueAndWait(ascii("x"), 5000, (sent) => outcomes.push(sent));
  for (let i = 0; i < 3; i++) f.broadcasts.fill(new FakeSink());
  deepEqual(outcomes, []);
  f.broadcasts.fill(new FakeSink());
  // fill() does not call back itself, because the packet is still being filled.
  deepEqual(outcomes, []);
  f.clock.run(0);
  deepEqual(outcomes, [true]);
  f.clock.run(10_000);
  deepEqual(outcomes, [true]);
  equal(f.clock.armedCount, 0);
});

Deno.test("Broadcasts.queueAndWait() calls back once after the timeout, even if the message is sent later", () => {
  const f = fixture();
  const outcomes: boolean[] = [];
  f.broadcasts.queueAndWait(ascii("x"), 5000, (sent) => outcomes.push(sent));
  f.clock.run(5000);
  deepEqual(outcomes, [false]);
  for (let i = 0; i < 4; i++) f.broadcasts.fill(new FakeSink());
  deepEqual(outcomes, [false]);
});

Deno.test("Broadcasts.stop() drops pending callbacks, and disarms its timers", () => {
  const f = fixture();
  const outcomes: boolean[] = [];
  for (let i = 0; i < 3; i++) f.broadcasts.queueAndWait(ascii("x"), 5000, (sent) => outcomes.push(sent));
  f.broadcasts.stop();
  deepEqual(outcomes, []);
  equal(f.clock.armedCount, 0);
});

Deno.test("an event or query that is too long for a packet is sent over TCP, but an oversized intent is dropped", () => {
  const f = fixture();
  f.broadcasts.queue("event", new Uint8Array(1000));
  f.broadcasts.passOn("query", new Uint8Array(1001));
  f.broadcasts.passOn("intent", new Uint8Array(1002));
  deepEqual(f.long, [[1000, true], [1001, false]]);
  equal(f.broadcasts.waiting, false);
  equal(f.queuedCount(), 0);
  f.broadcasts.queue("event", new Uint8Array(999));
  equal(f.broadcasts.waiting, true);
  equal(f.long.length, 2);
  const outcomes: boolean[] = [];
  f.broadcasts.queueAndWait(new Uint8Array(2000), 5000, (sent) => outcomes.push(sent));
  f.clock.run(0);
  deepEqual(outcomes, [true]);
});

Deno.test("C.12: the periodic check warns about a long queue, and prunes it to its limit", () => {
  const f = fixture(200);
  for (let i = 0; i < 127; i++) f.broadcasts.queue("event", ascii(`${i}`));
  equal(f.clock.armedCount, 0);
  for (let i = 0; i < 173; i++) f.broadcasts.queue("event", ascii(`${i}`));
  f.clock.run(30_000);
  deepEqual(f.logger.take(), [
    "WARN serf: Event queue depth: 300",
    "WARN serf: Event queue depth (300) exceeds limit (200), dropping messages!",
  ]);
  equal(f.broadcasts.depth("event"), 200);
  f.clock.run(60_000);
  deepEqual(f.logger.take(), ["WARN serf: Event queue depth: 200"]);
  while (f.broadcasts.waiting) f.broadcasts.fill(new FakeSink());
  f.clock.run(90_000);
  deepEqual(f.logger.take(), []);
  equal(f.clock.armedCount, 0);
});

Deno.test("Broadcasts caps a queue at twice its limit between periodic checks", () => {
  const f = fixture(200);
  let most = 0;
  for (let i = 0; i < 2000; i++) {
    f.broadcasts.queue("query", ascii(`${i}`));
    most = Math.max(most, f.broadcasts.depth("query"));
  }
  equal(most, 400);
});

Deno.test("Broadcasts applies a limit even if it is lower than the queue length that causes a warning", () => {
  const f = fixture(8);
  let finished = 0;
  for (let i = 0; i < 17; i++) {
    f.broadcasts.queue("event", ascii(`event ${i}`), () => finished++);
    equal(f.broadcasts.depth("event") <= 16, true, `${f.broadcasts.depth("event")} wait`);
  }
  equal(f.broadcasts.depth("event"), 8);
  equal(finished, 9);
  for (let i = 0; i < 5; i++) f.broadcasts.queue("event", ascii(`event ${i}`));
  equal(f.broadcasts.depth("event"), 13);
  f.clock.run(30_000);
  equal(f.broadcasts.depth("event"), 8, "pruned when it is checked");
  deepEqual(f.logger.take(), ["WARN serf: Event queue depth (13) exceeds limit (8), dropping messages!"]);
});

Deno.test("C.12: the queues take turns, and one whose message does not fit keeps its turn", () => {
  const f = fixture();
  for (let i = 0; i < 10; i++) {
    f.broadcasts.queue("intent", ascii("i".repeat(400)));
    f.broadcasts.queue("query", ascii("q".repeat(400)));
    f.broadcasts.queue("event", ascii("e".repeat(600)));
  }
  const firsts = [700, 700, 700, 700, 700, 500, 500, 700].map((bytes) => {
    const sink = new FakeSink(bytes);
    f.broadcasts.fill(sink);
    return f.texts(sink).map((text) => text[0]).join();
  });
  equal(firsts.join(""), "iqeiqiqe");
});
