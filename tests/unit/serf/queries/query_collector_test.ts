import { deepEqual, equal, throws } from "../../../support/assert.ts";
import { QueryCollector } from "../../../../lib/serf/queries/query_collector.ts";
import { QueryFlag, ResponseFlag } from "../../../../lib/serf/queries/query_messages.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { ascii, RecordingLogger } from "../../../support/fakes/serf.ts";

function fixture() {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const collector = new QueryCollector(clock, logger);
  const heard: string[] = [];
  const sink = {
    onAck: (from: string) => heard.push(`ack ${from}`),
    onResponse: (from: string, payload: Uint8Array) => heard.push(`${from}: ${[...payload]}`),
    onDone: () => heard.push("done"),
  };
  const answer = (
    from: string,
    payload: Uint8Array | null = null,
    fields: { id?: number; lTime?: bigint; flags?: number } = {},
  ) => collector.onResponse({ lTime: 5n, id: 7, flags: 0, from, payload, ...fields });
  const ack = (from: string) => collector.onResponse({ lTime: 5n, id: 7, flags: 1, from, payload: null });
  return { clock, logger, collector, heard, sink, answer, ack };
}

Deno.test("QueryCollector delivers one ack and one response per node, and the end at the timeout", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink);
  f.ack("a");
  f.ack("a");
  f.answer("a", ascii("x"));
  f.answer("a", ascii("y"));
  f.answer("b");
  f.ack("b");
  f.clock.runFor(999);
  deepEqual(f.heard, ["ack a", "a: 120", "b: ", "ack b"]);
  f.clock.runFor(1);
  equal(f.heard.at(-1), "done");
  f.answer("c");
  equal(f.heard.length, 5);
  deepEqual(f.logger.lines, ["WARN serf: reply for non-running query (LTime: 5, ID: 7) From: c"]);
});

Deno.test("QueryCollector copies payloads, because they are borrowed", () => {
  const f = fixture();
  let kept: Uint8Array | undefined;
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, {
    ...f.sink,
    onResponse: (_from, payload) => kept = payload,
  });
  const payload = ascii("x");
  f.answer("a", payload);
  payload[0] = 0;
  deepEqual([...kept!], [120]);
});

Deno.test("QueryCollector drops responses with the Lamport time of a running query, but another ID", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink);
  f.answer("a", null, { id: 8 });
  deepEqual(f.heard, []);
  deepEqual(f.logger.lines, ["WARN serf: reply for non-running query (LTime: 5, ID: 8) From: a"]);
});

Deno.test("QueryCollector: the sink of a cancelled query is not called any more", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink).cancel();
  equal(f.clock.armedCount, 0);
  f.answer("a");
  f.clock.runFor(2000);
  f.collector.stop();
  deepEqual(f.heard, []);
});

Deno.test("QueryCollector does not log late responses to recently cancelled queries", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink).cancel();
  f.answer("a");
  f.ack("a");
  deepEqual(f.logger.lines, []);
  for (let lTime = 6n; lTime < 70n; lTime++) {
    f.collector.begin({ lTime, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink).cancel();
  }
  f.answer("a");
  deepEqual(f.logger.lines, ["WARN serf: reply for non-running query (LTime: 5, ID: 7) From: a"]);
  f.answer("a", null, { lTime: 69n });
  equal(f.logger.lines.length, 1);
});

Deno.test("QueryCollector: a query with a negative timeout ends at once, without any response", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, -1, f.sink);
  f.answer("a");
  deepEqual(f.heard, []);
  f.clock.runFor(0);
  deepEqual(f.heard, ["done"]);
});

Deno.test("QueryCollector.stop() ends each query once", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink);
  f.collector.begin({ lTime: 6n, id: 8, name: "load", flags: 0 }, 3, 1000, f.sink);
  f.collector.stop();
  f.clock.runFor(2000);
  deepEqual(f.heard, ["done", "done"]);
});

Deno.test("QueryCollector limits the number of responses per query, and the number of running queries", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink);
  for (let i = 0; i < 200; i++) f.answer(`n${i}`);
  equal(f.heard.length, 67);
  equal(f.logger.matching("WARN serf: Failed to deliver query response, dropping").length > 0, true);
  for (let lTime = 6n; lTime < 4101n; lTime++) {
    f.collector.begin({ lTime, id: 1, name: "load", flags: 0 }, 3, 1000, f.sink);
  }
  throws(() => f.collector.begin({ lTime: 4101n, id: 1, name: "load", flags: 0 }, 3, 1000, f.sink), {
    name: "StateError",
  });
});

Deno.test("QueryCollector: a response or a decline also counts as the ack, if acks are requested", () => {
  const f = fixture();
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: QueryFlag.ack }, 3, 1000, {
    ...f.sink,
    onDecline: (from) => f.heard.push(`${from} declines`),
  });
  f.answer("a");
  f.ack("a");
  f.ack("b");
  f.answer("b");
  f.answer("c", null, { flags: ResponseFlag.decline });
  deepEqual(f.heard, ["ack a", "a: ", "ack b", "b: ", "ack c", "c declines"]);
});

Deno.test("QueryCollector: end() ends the query on the next turn of the event loop, and late responses are not logged", () => {
  const f = fixture();
  const running = f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, f.sink);
  running.end();
  deepEqual([f.heard, running.isRunning], [[], true]);
  f.clock.runFor(0);
  equal(running.isRunning, false);
  running.end();
  running.cancel();
  f.answer("a");
  f.clock.runFor(2000);
  deepEqual(f.heard, ["done"]);
  deepEqual(f.logger.lines, []);
});

Deno.test("QueryCollector reports responses that were announced but never arrived, regardless of message order", () => {
  const f = fixture();
  let lost: ReadonlyMap<string, string> | undefined;
  f.collector.begin({ lTime: 5n, id: 7, name: "load", flags: 0 }, 3, 1000, {
    ...f.sink,
    onDone: (all) => lost = all,
  });
  const flags = ResponseFlag.ack | ResponseFlag.announcement;
  f.answer("early");
  f.answer("refused", ascii("x".repeat(5_000)), { flags: ResponseFlag.decline });
  f.answer("silent", null, { flags: ResponseFlag.decline });
  for (const from of ["early", "refused", "late"]) f.answer(from, null, { flags });
  f.answer("late");
  for (let i = 0; i < 100; i++) f.answer(`invented ${i}`, null, { flags });
  f.clock.runFor(1000);
  deepEqual(f.heard, ["early: ", "late: "]);
  deepEqual([...lost!].filter(([from]) => !from.startsWith("invented")), [["refused", "x".repeat(200)]]);
  equal(lost!.size, 67);
});
