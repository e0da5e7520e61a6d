import { deepEqual, equal, notEqual, ok, throws } from "../../../support/assert.ts";
import { Delivery } from "../../../../lib/serf/event_log/delivery.ts";
import { NewestEvents } from "../../../../lib/serf/event_log/newest_events.ts";
import { type LoggedEvent, SenderLog } from "../../../../lib/serf/event_log/sender_log.ts";
import { decodeUserEvent, encodeUserEvent } from "../../../../lib/serf/events/event_messages.ts";
import { MsgpackWriter } from "../../../../lib/wire/msgpack_writer.ts";
import {
  batchedEvent,
  eventLogFixture,
  logIdOf,
  logMessage,
  makeEngine,
} from "../../../support/fakes/serf_parts.ts";
import { decodeLogMessage } from "../../../../lib/serf/event_log/log_messages.ts";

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
  for (const [i, to] of ["me", "m", "me2"].entries()) f.receive({ to, events: [batchedEvent("a", i + 1)] });
  deepEqual(f.heard(), ["a1"]);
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

Deno.test("a handover contacts older agents only while events are waiting to be gossiped", () => {
  const f = eventLogFixture(["a"]);
  f.join("older", new Uint8Array(0));
  const contacted = [];
  f.memberlist.pushPullWith = (address) => contacted.push(address);
  for (const name of ["first", "second"]) f.eventLog.sender.send(name, null, false);
  f.eventLog.sender.handOver(() => {});
  deepEqual(contacted.splice(0), [f.table.get("older").address]);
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
