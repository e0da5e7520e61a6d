import { deepEqual, equal, notEqual, ok, throws } from "../../../support/assert.ts";
import { Delivery } from "../../../../lib/serf/event_log/delivery.ts";
import { NewestEvents } from "../../../../lib/serf/event_log/newest_events.ts";
import { type LoggedEvent, SenderLog } from "../../../../lib/serf/event_log/sender_log.ts";
import { decodeUserEvent, encodeUserEvent } from "../../../../lib/serf/events/event_messages.ts";
import { MsgpackWriter } from "../../../../lib/wire/msgpack_writer.ts";
import {
  batchedEvent,
  eventLogFixture,
  extendedFixture,
  logIdOf,
  logMessage,
  makeEngine,
  NO_LOG_LISTENER,
} from "../../../support/fakes/serf_parts.ts";
import { createLogMessage, decodeLogMessage } from "../../../../lib/serf/event_log/log_messages.ts";
import { createLogParts } from "../../../../lib/serf/event_log/log_parts.ts";
import { continueEarlierRun } from "../../../../lib/serf/event_log/earlier_run.ts";
import { PositionFile } from "../../../../lib/serf/event_log/position_file.ts";
import { EventIntake } from "../../../../lib/serf/event_log/event_intake.ts";
import { SimDisk } from "../../../../lib/sim/sim_storage.ts";

const EVENT = { type: "user", name: "e", payload: null, coalesce: false };

function logWithEvent(id: number, lTime: bigint, Log = SenderLog): SenderLog {
  const sent = { atMs: 0, lTime };
  const log = new Log(id, sent);
  const writer = new MsgpackWriter();
  encodeUserEvent(writer, { ...EVENT, lTime, id: { log: id, number: 1, stamp: 0 } });
  log.add({ ...sent, number: 1, message: writer.view(), isGossiped: false, isDone: false }, 0);
  return log;
}

/** Delivers one event of each of `count` logs, which become ready in the reverse order of their Lamport times. */
function deliverLogs(count: number): { logs: number[]; looks: number } {
  const delivery = new Delivery(makeEngine(), new NewestEvents());
  const logs: number[] = [];
  let looks = 0;
  class WatchedLog extends SenderLog {
    override get next(): LoggedEvent | undefined {
      looks++;
      return super.next;
    }
  }
  delivery.onTaken = ({ id }) => logs.push(id);
  for (let id = count; id > 0; id--) {
    delivery.addLog(logWithEvent(id, BigInt(id), WatchedLog));
  }
  delivery.flush();
  return { logs, looks };
}

Deno.test("Delivery: events from several logs are delivered in order of Lamport time", () => {
  deepEqual(deliverLogs(5).logs, [1, 2, 3, 4, 5]);
});

Deno.test("Delivery: the work per event stays bounded, even with thousands of logs", () => {
  const { logs, looks } = deliverLogs(4_000);
  equal(new Set(logs).size, 4_000);
  ok(looks < 4_000 * 300, `${looks}`);
});

Deno.test("Delivery: a copy from a push/pull suppresses one logged event, but not an identical one from another sender", () => {
  const delivered = [];
  const engine = makeEngine({ onEvent: ({ id }) => delivered.push(id?.log ?? "copy") });
  const delivery = new Delivery(engine, new NewestEvents());
  const saved = [];
  delivery.onCopy = (key) => saved.push(delivery.copies.has(key));
  delivery.runAfter(() => delivery.addPlain({ ...EVENT, lTime: 7n }, true));
  for (const id of [1, 2]) delivery.runAfter(() => delivery.addLog(logWithEvent(id, 7n)));
  deepEqual(delivered, ["copy", 2]);
  deepEqual(saved, [true, false]);
});

const range = (count: number) => Array.from({ length: count }, (_, i) => i + 1);
const namesIn = ({ events }) => events.map(({ message }) => decodeUserEvent(message, 1, message.length).name);
const headOf = (sender, number) => ({
  log: logIdOf(sender),
  number,
  mergePoint: 0,
  start: 0,
  ageMs: 0,
  lTime: BigInt(number),
});

Deno.test("Delivery: unnumbered events are flushed every time their queue fills up, in order of arrival", () => {
  const names = [];
  const delivery = new Delivery(makeEngine({ onEvent: ({ name }) => names.push(name) }), new NewestEvents());
  for (const i of range(9_000)) delivery.addPlain({ ...EVENT, name: `${i}`, lTime: 1n }, false);
  deepEqual(names, range(8_192).map(String));
});

Deno.test("events that are addressed to another node are ignored, even if its name is similar", () => {
  const f = eventLogFixture(["a"]);
  for (const to of ["me", "m", "me2"]) f.receive({ to, events: [batchedEvent(`for ${to} #`, 1)] });
  deepEqual(f.heard(), ["for me #1"]);
});

Deno.test("a batch with an oversized or mistyped event is refused, but the events before it are delivered", () => {
  const mistyped = batchedEvent("a", 2);
  mistyped.message[0]++;
  for (const bad of [batchedEvent("a", 2, 17_000), mistyped]) {
    const f = eventLogFixture(["a"]);
    throws(() => f.receive({ events: [batchedEvent("a", 1), bad] }), { name: "WireError" });
    deepEqual(f.heard(), ["a1"]);
  }
});

Deno.test("missed and late events add up for each sender, across gaps and reports", () => {
  const f = eventLogFixture(["a", "ab"]);
  const counts = () =>
    Array.from(f.eventLog.missed, ([name, { missed, late }]) => [name, missed, late]).sort();
  f.receiveEvents("a", 1, 4, 6);
  f.receiveEvents("ab", 1, 3);
  f.clock.runFor(5_000);
  f.receiveEvents("a", 2, 3, 9);
  deepEqual(counts(), [["a", 3, 2], ["ab", 1, 0]]);
  f.clock.runFor(5_000);
  f.receiveEvents("a", 5, 7, 8);
  deepEqual(counts(), [["a", 5, 5], ["ab", 1, 0]]);
  deepEqual(f.metrics.valuesOf("serf.user_events.missed").sort(), [1, 2, 3]);
  deepEqual(f.metrics.valuesOf("serf.user_events.late"), [1, 1, 1, 1, 1]);
  equal(f.logger.matching("have arrived").length, 1);
  equal(f.eventLog.sizes.lacking, 1);
});

Deno.test("each gap holds later events back for its own five seconds", () => {
  const f = eventLogFixture(["a"]);
  f.receiveEvents("a", 1, 3);
  f.clock.runFor(2_000);
  f.receiveEvents("a", 5);
  const heardAfter = (ms) => (f.clock.runFor(ms), f.heard().join());
  deepEqual([2_900, 200, 1_800, 200].map(heardAfter), ["a1", "a1,a3", "a1,a3", "a1,a3,a5"]);
});

Deno.test("a fetch asks the member that revealed a gap for exactly the missing events, and stops once they arrive", () => {
  const f = eventLogFixture([..."abcdef"]);
  f.receive({ from: "e", events: [1, 4].map((number) => batchedEvent("a", number)) });
  deepEqual(f.requestsAfter(1), [], "the missing events may still be in transit");
  const requests = f.requestsAfter(100);
  deepEqual(requests.map(({ to, wants }) => [to, wants]), [["e", [{ log: logIdOf("a"), from: 2, to: 3 }]]]);
  requests[0].done(logMessage({ from: "e", events: [2, 3].map((number) => batchedEvent("a", number)) }));
  deepEqual([f.requestsAfter(10_000), f.heard()], [[], ["a1", "a2", "a3", "a4"]]);
  deepEqual(f.metrics.valuesOf("serf.user_events.fetches"), [1]);
});

Deno.test("announced events are fetched at once, together with any later ones", () => {
  const f = eventLogFixture([..."abcdef"]);
  f.receive({ from: "e", heads: [headOf("a", 2)] });
  const [{ to, wants: [want] }] = f.requestsAfter(1);
  deepEqual([to, want.from, want.to > 2], ["e", 1, true]);
});

Deno.test("fetches that return nothing back off, and try every member but mostly the sender", () => {
  const f = eventLogFixture([..."abcde"]);
  f.receiveEvents("c", 1, 3);
  const asked = range(1_200).flatMap(() =>
    f.requestsAfter(100).map(({ to, done }) => (done(logMessage({ from: to })), to))
  );
  deepEqual(new Set(asked), new Set("abcde"));
  ok(asked.length < 40 && asked.filter((to) => to === "c").length >= asked.length / 2, asked.join());
});

const REQUESTS = {
  fetches: (f) => f.receiveEvents("n1", 1, 3),
  backups: (f) => f.eventLog.sender.send("e", new Uint8Array(4_000), false),
};

for (const [what, begin] of Object.entries(REQUESTS)) {
  Deno.test(`at most 16 ${what} wait for silent members, and each failure frees a slot until shutdown`, () => {
    const f = eventLogFixture(range(20).map((i) => `n${i}`), { userEventBytesMax: 9_000 });
    begin(f);
    for (let round = 0; round < 2; round++) {
      const requests = f.requestsAfter(200_000);
      deepEqual([requests.length, new Set(requests.map(({ to }) => to)).size], [16, 16]);
      for (const { done } of requests) done(undefined);
    }
    f.eventLog.stop();
    deepEqual(f.requestsAfter(200_000), []);
  });
}

Deno.test("a fetch stays within the protocol's limit, and prefers gaps that are holding events back", () => {
  const f = eventLogFixture(["a"]);
  for (const i of range(300)) f.receiveEvents(`n${i}-`, 1, 3);
  const [first] = f.requestsAfter(6_000);
  f.receiveEvents("n7-", 5);
  first.done(undefined);
  const [{ wants }] = f.requestsAfter(100);
  deepEqual([first.wants.length, wants.length, wants[0].log], [256, 256, logIdOf("n7-")]);
});

Deno.test("every malformed reply is counted, and the fetch is retried", () => {
  const f = eventLogFixture(["a"]);
  f.receiveEvents("a", 1, 3);
  const good = logMessage({ events: [batchedEvent("a", 2)] });
  const badEvent = logMessage({ events: [{ ageMs: 0, message: Uint8Array.of(0) }] });
  for (const reply of [badEvent, good.with(0, 0), good.slice(0, -3), undefined, good]) {
    f.requestsAfter(10_000)[0].done(reply);
  }
  f.clock.runFor(1);
  deepEqual([f.eventLog.malformed, f.heard().sort()], [3, ["a1", "a2", "a3"]]);
});

/** Asks the fixture for ranges of events, as a member that joined long ago. */
function fetchFrom(f, ranges, fields = {}) {
  const wants = ranges.map(([sender, from, to]) => ({ log: logIdOf(sender), from, to }));
  const reply = f.eventLog.onMessage(logMessage({ wants, joinedAgeMs: 1e6, ...fields }), true).slice();
  return { ...decodeLogMessage(reply, 1, reply.length), bytes: reply.length };
}

Deno.test("a reply to a fetch has only the requested events, in Lamport order and with their ages", () => {
  const f = eventLogFixture(["a", "b"]);
  f.receiveEvents("a", 1, 2, 3, 4, 5);
  f.receiveEvents("b", 1, 2, 3);
  f.clock.runFor(700);
  const reply = fetchFrom(f, [["a", 3, 4], ["unknown", 1, 9], ["b", 1, 2], ["b", 7, 9]]);
  deepEqual(namesIn(reply), ["b1", "b2", "a3", "a4"]);
  ok([...reply.events, ...reply.heads].every(({ ageMs }) => ageMs === 700));
  deepEqual(namesIn(fetchFrom(f, [["a", 1, 9]], { joinedAgeMs: 100, joinedTime: 3n })), ["a4", "a5"]);
  deepEqual(namesIn(fetchFrom(f, [["a", 1, 9]], { cluster: 2 })), [], "a merging member must ask again");
});

Deno.test("a reply to a fetch fits in one TCP message, even if it covers hundreds of senders", () => {
  const f = eventLogFixture(["a"]);
  for (const i of range(256)) f.receive({ events: [batchedEvent(`n${i}-`, 1, 500)] });
  const { bytes } = fetchFrom(f, range(256).map((i) => [`n${i}-`, 1, 1]));
  ok(bytes > 32_000 && bytes <= 60_000, `${bytes}`);
});

Deno.test("a failed backup moves to another member at once, and the sender is behind until that member confirms", () => {
  const f = eventLogFixture(["a", "b"], { userEventBytesMax: 9_000 });
  for (const name of ["first", "second"]) {
    f.eventLog.sender.send(name, new Uint8Array(4_000), false);
    const [failed] = f.requestsAfter(1);
    equal(f.eventLog.isBehind, false);
    failed.done(undefined);
    const [retry] = f.requestsAfter(1);
    notEqual(retry.to, failed.to);
    deepEqual([namesIn(retry), f.eventLog.isBehind], [[name], true]);
    retry.done(logMessage({}));
    deepEqual([f.eventLog.isBehind, f.requestsAfter(5_000)], [false, []]);
  }
});

const HANDOVER_ENDS = {
  "a member confirms the events": (_f, request) => request.done(logMessage({})),
  "it times out": (f) => f.clock.runFor(2_000),
  "the agent shuts down": (f) => f.eventLog.stop(),
};

for (const [when, end] of Object.entries(HANDOVER_ENDS)) {
  Deno.test(`a handover ends exactly once when ${when}`, () => {
    const f = eventLogFixture(["a"]);
    let ends = 0;
    f.eventLog.sender.send("last", null, false);
    deepEqual(f.requestsAfter(1_000), []);
    f.eventLog.sender.handOver(() => ends++);
    const [request] = f.requestsAfter(1);
    deepEqual([namesIn(request), ends], [["last"], 0]);
    end(f, request);
    equal(ends, 1);
    request.done(logMessage({}));
    f.clock.runFor(5_000);
    equal(ends, 1);
  });
}

Deno.test("a handover contacts standard agents only while events are waiting to be gossiped", () => {
  const f = eventLogFixture(["a"]);
  f.join("standard", new Uint8Array(0));
  const contacted = [];
  f.memberlist.pushPullWith = (address) => contacted.push(address);
  for (const name of ["first", "second"]) f.eventLog.sender.send(name, null, false);
  f.eventLog.sender.handOver(() => {});
  deepEqual(contacted.splice(0), [f.table.get("standard").address]);
  for (let round = 0; round < 20; round++) f.broadcasts.fill({ reserve: () => true, add() {} });
  f.eventLog.sender.handOver(() => {});
  deepEqual(contacted, []);
});

Deno.test("a shutdown sends and acknowledges the unsent events, and then sends nothing more", () => {
  const f = eventLogFixture(["a"]);
  f.eventLog.sender.send("sent", null, false);
  f.datagramsAfter(1);
  const names = range(10).map(String);
  const acknowledged = [];
  for (const name of names) {
    f.eventLog.sender.send(name, new Uint8Array(300), false, () => acknowledged.push(name));
  }
  f.eventLog.stop();
  ok(f.sent.every(({ message }) => message.length <= 1_400));
  deepEqual([f.datagramsAfter(0).flatMap(namesIn), acknowledged], [names, names]);
  deepEqual([f.datagramsAfter(5_000), f.requestsAfter(0)], [[], []]);
});

/** Starts an event log that saves its positions on `disk`. */
function startOn(disk: SimDisk) {
  const { engine, clock, delivered } = extendedFixture(["a"]);
  const parts = createLogParts(engine, NO_LOG_LISTENER);
  const storage = disk.open();
  const earlier = continueEarlierRun(engine, parts, { ending: "stopped", eventTime: 0n }, storage);
  const file = new PositionFile(engine, parts, storage, earlier, () => {});
  const intake = new EventIntake(engine, parts);
  if (!parts.floor.isSet) parts.floor.resume(1);
  clock.runFor(1_000);
  /** Waits until all gaps are reported. @returns the names of the events that were delivered. */
  const receive = (...numbers: number[]) => {
    const events = numbers.map((number) => batchedEvent("a", number));
    intake.onMessage({ ...createLogMessage(), from: "a", events }, Infinity);
    clock.runFor(6_000);
    return delivered.splice(0).map(({ name }) => name);
  };
  return { ...parts, file, clock, eventClock: engine.eventClock, receive };
}

for (const isRewritten of [false, true]) {
  Deno.test(`after a restart from ${isRewritten ? "a rewritten" : "an appended"} position file, only undelivered events are delivered`, () => {
    const disk = new SimDisk();
    const first = startOn(disk);
    deepEqual(first.receive(1, 3, 7), ["a1", "a3", "a7"]);
    first.delivery.addPlain({ ...EVENT, name: "a8", lTime: 8n }, true);
    deepEqual(first.receive(5), ["a5", "a8"]);
    first.newest.onDelivered("deploy", { log: 1, number: 1, stamp: 9 });
    if (isRewritten) first.file.outdate();
    first.file.stop();
    const second = startOn(disk);
    equal(second.store.lacking.size, 1);
    deepEqual(second.receive(...range(9)), ["a2", "a4", "a6", "a9"]);
    equal(second.newest.onDelivered("deploy", { log: 2, number: 1, stamp: 8 }), false);
  });
}

Deno.test("the position file is compacted every time it grows too large, and keeps the highest Lamport time", () => {
  const disk = new SimDisk();
  const { file, clock, eventClock } = startOn(disk);
  eventClock.witness(99n);
  for (const i of range(40)) {
    file.append("x".repeat(30_000));
    file.onTime(BigInt(100 - i));
    clock.runFor(1_000);
    ok(disk.content.length < 400_000);
  }
  file.stop();
  equal(startOn(disk).floor.earlierTime, 99n);
});

Deno.test("a burst is backed up in batches that fit in a TCP message, and the receiver delivers them", () => {
  const [f, keeper] = [eventLogFixture(["a"]), eventLogFixture(["a"])];
  const names = range(400).map(String);
  for (const name of names) f.eventLog.sender.send(name, new Uint8Array(400), false);
  for (let i = 0; i < 10; i++) {
    for (const { events, done } of f.requestsAfter(20)) {
      const request = logMessage({ events });
      ok(request.length < 64 * 1024);
      done(keeper.eventLog.onMessage(request, true).slice());
    }
  }
  keeper.eventLog.stop();
  deepEqual(keeper.heard(), names);
});

Deno.test("a member with only standard peers sends each event to one of them at once, and never runs out of backlog space", () => {
  const f = eventLogFixture([]);
  f.join("standard", new Uint8Array(0));
  let acknowledged = 0;
  for (let i = 0; i < 5_000; i++) {
    f.eventLog.sender.send("e", new Uint8Array(450), false, () => acknowledged++);
    f.clock.runFor(1);
  }
  deepEqual([acknowledged, f.sent.length], [5_000, 5_000]);
});

Deno.test("a sender starts a new log if another member claims a higher event number for the current one", () => {
  const f = eventLogFixture(["a"]);
  const { log } = f.eventLog.sender.send("first", null, false).id;
  f.receive({ heads: [{ ...headOf("me", 9), log }] });
  const { id } = f.eventLog.sender.send("second", null, false);
  deepEqual([id.log === log, id.number, f.heard()], [false, 1, ["first", "second"]]);
});

Deno.test("a message with more entries than the protocol allows is refused", () => {
  const f = eventLogFixture(["a"]);
  throws(() => fetchFrom(f, Array(257).fill(["a", 1, 1])), { name: "WireError" });
});

Deno.test("a log summary in an ack or a push/pull causes a comparison only if the logs differ", () => {
  for (const isWhole of [false, true]) {
    const [f, peer] = [eventLogFixture(["a"]), eventLogFixture(["a"])];
    const compare = () => {
      const summary = peer.eventLog.summary(isWhole).slice();
      f.eventLog.onSummary("a", summary);
      return [f.eventLog.isLevelWith({ summary }), f.requestsAfter(100).length];
    };
    for (const number of range(8)) {
      for (const each of [f, peer]) each.receiveEvents("a", number);
      deepEqual(compare(), [true, 0]);
    }
    peer.receiveEvents("a", 9);
    deepEqual(compare(), [false, 1]);
  }
});
