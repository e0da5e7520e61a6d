import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import type { RegexMatcher } from "../../../../lib/base/ports.ts";
import {
  decodeFilter,
  decodeQuery,
  QueryFlag,
  ResponseFlag,
} from "../../../../lib/serf/queries/query_messages.ts";
import { defaultQueryTimeoutMs, QUERY_DEFAULTS } from "../../../../lib/serf/queries/query_sender.ts";
import { decodeUserEvent } from "../../../../lib/serf/events/event_messages.ts";
import { MessageType } from "../../../../lib/memberlist/messages/message_type.ts";
import { SerfMessageType } from "../../../../lib/serf/gossip/message_type.ts";
import { ascii, makeNode } from "../../../support/fakes/serf.ts";
import { extendedFixture, partsFixture, queryMessage } from "../../../support/fakes/serf_parts.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { StreamQueue } from "../../../../lib/serf/queries/stream_queue.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { TransportError } from "../../../../lib/base/errors.ts";

const SINK = { onAck() {}, onResponse() {}, onDone() {} };
const NONE = new Uint8Array(0);

Deno.test("interfaces 6.3: the default timeout grows with the number of digits in the cluster size", () => {
  const cases = [[1, 3200], [9, 3200], [10, 6400], [99, 6400], [100, 9600]] as const;
  for (const [nodes, timeoutMs] of cases) equal(defaultQueryTimeoutMs(200, nodes), timeoutMs, `${nodes}`);
});

Deno.test("D.5: a query is gossiped with all its parameters, and is delivered to the local node", () => {
  const f = partsFixture(["a"]);
  Object.assign(f.memberlist, { liveNode: makeNode });
  for (let i = 0; i < 3; i++) f.queryClock.increment();
  f.querySender.send("load", ascii("x"), {
    filterNodes: ["me", "a"],
    filterTags: new Map([["role", "^$"]]),
    requestAck: true,
    relayFactor: 0,
    timeoutMs: 1500.5,
  }, SINK);
  const [message] = f.queued();
  const { filters, id, ...query } = decodeQuery(message!, 1, message!.length);
  deepEqual(query, {
    lTime: 3n,
    addr: Uint8Array.of(127, 0, 0, 1),
    port: 7946,
    sourceNode: "me",
    flags: 0x10001,
    relayFactor: 0,
    timeoutNs: 1_500_500_000,
    name: "load",
    payload: ascii("x"),
  });
  ok(id >= 0 && id < 2 ** 31);
  deepEqual(filters.map(decodeFilter), [
    { kind: "nodes", names: ["me", "a"] },
    { kind: "tag", tag: "role", expr: "^$" },
  ]);
  equal(f.queryClock.time, 4n);
  deepEqual(f.heardQueries.map(({ name, sourceNode }) => [name, sourceNode]), [["load", "me"]]);
  // The local node's ack, its message that it will not respond, and the query for the other named member.
  deepEqual(f.sent.map(({ message }) => message.subarray(0, 2)), [
    Uint8Array.of(MessageType.user, SerfMessageType.queryResponse),
    Uint8Array.of(MessageType.user, SerfMessageType.queryResponse),
    Uint8Array.of(MessageType.user, SerfMessageType.query),
  ]);
  deepEqual(f.sent[2]!.message.subarray(1), message);
});

Deno.test("D.5: consecutive queries have different Lamport times", () => {
  const f = partsFixture();
  f.querySender.send("a", NONE, QUERY_DEFAULTS, SINK);
  f.querySender.send("b", NONE, QUERY_DEFAULTS, SINK);
  deepEqual(f.heardQueries.map(({ lTime }) => lTime), [0n, 1n]);
});

Deno.test("events and queries still work after the Lamport time 2^64-1", () => {
  const f = partsFixture();
  const last = 2n ** 64n - 1n;
  f.eventLog.sender.send("reload", NONE, false);
  for (const clock of [f.queryClock, f.eventClock]) {
    for (const time of [last / 2n, last - 1n]) clock.witness(time);
  }
  for (let i = 0; i < 3; i++) {
    f.querySender.send("load", NONE, QUERY_DEFAULTS, SINK);
    f.eventLog.sender.send("reload", NONE, false);
  }
  deepEqual(f.heardQueries.map(({ lTime }) => lTime), [last, 0n, 1n]);
  // The first event had the time 0. Peers would drop an equal event with this time as a duplicate.
  deepEqual(f.heardEvents.map(({ lTime }) => lTime), [0n, last, 1n, 2n]);
});

Deno.test("interfaces 6.2: a query that is too long is refused, and nothing is sent", () => {
  const f = partsFixture([], { queryBytesMax: 300 });
  throws(() => f.querySender.send("load", new Uint8Array(300), QUERY_DEFAULTS, SINK), {
    name: "SizeLimitError",
    message: "query exceeds limit of 300 bytes",
  });
  deepEqual(f.heardQueries, []);
  equal(f.queryClock.time, 0n);
  f.querySender.send("load", new Uint8Array(100), QUERY_DEFAULTS, SINK);
  equal(f.heardQueries.length, 1);
  const measured = partsFixture();
  measured.querySender.send("load", new Uint8Array(100), QUERY_DEFAULTS, SINK);
  const bytes = measured.queued()[0]!.length;
  const tight = partsFixture([], { queryBytesMax: bytes });
  tight.querySender.send("load", new Uint8Array(100), QUERY_DEFAULTS, SINK);
  const tighter = partsFixture([], { queryBytesMax: bytes - 1 });
  throws(() => tighter.querySender.send("load", new Uint8Array(100), QUERY_DEFAULTS, SINK));
});

Deno.test("interfaces 6.2: a query is limited to 60 KiB, even if the configured limit is higher", () => {
  const f = partsFixture(["a"], { queryBytesMax: 100_000 });
  throws(() => f.querySender.send("load", new Uint8Array(61_440), QUERY_DEFAULTS, SINK), {
    message: "query exceeds limit of 61440 bytes",
  });
  f.querySender.send("load", new Uint8Array(61_000), { ...QUERY_DEFAULTS, filterNodes: ["a"] }, SINK);
  equal(f.queryClock.time, 1n, "it was sent");
  deepEqual(f.sent, [], "it goes over TCP, not in a datagram");
});

Deno.test("interfaces 3.4: queries need protocol 4", () => {
  const send = (delegateProtocol: number) =>
    partsFixture([], { memberlist: { name: "me", delegateProtocol } })
      .querySender.send("load", NONE, QUERY_DEFAULTS, SINK);
  send(4);
  throws(() => send(3), { name: "StateError", message: "Feature not supported" });
});

Deno.test("interfaces 6.2: the size limit of user events applies before and after encoding", () => {
  const f = partsFixture([], { userEventBytesMax: 100 });
  throws(() => f.eventLog.sender.send("abc", new Uint8Array(98), true), {
    message: "user event exceeds configured limit of 100 bytes before encoding",
  });
  throws(() => f.eventLog.sender.send("abc", new Uint8Array(97), true), {
    message: "encoded user event exceeds configured limit of 100 bytes after encoding",
  });
  throws(() => f.eventLog.sender.send("\u00e9".repeat(51), NONE, true), { message: /before encoding/ });
  deepEqual(f.heardEvents, []);
  equal(f.eventClock.time, 0n);
  equal(f.broadcasts.waiting, false);
});

Deno.test("D.4: an event of the local node has a new Lamport time, and is gossiped and delivered once", () => {
  const f = partsFixture();
  f.eventClock.increment();
  f.eventLog.sender.send("deploy", ascii("v1"), true);
  equal(f.eventClock.time, 2n);
  const [message] = f.queued();
  deepEqual(decodeUserEvent(message!, 1, message!.length), {
    lTime: 1n,
    name: "deploy",
    payload: ascii("v1"),
    coalesce: true,
  });
  f.router.onMessage(message!);
  deepEqual(f.heardEvents, [
    { type: "user", lTime: 1n, name: "deploy", payload: ascii("v1"), coalesce: true },
  ]);
});

Deno.test("a query of the local node is delivered before send() returns, without a timer", () => {
  const f = partsFixture();
  const delays: number[] = [];
  const arm = f.clock.arm.bind(f.clock);
  f.clock.arm = (timer, delayMs) => {
    delays.push(delayMs);
    arm(timer, delayMs);
  };
  f.querySender.send("load", NONE, { ...QUERY_DEFAULTS, timeoutMs: 1500 }, SINK);
  deepEqual(f.heardQueries.map(({ name }) => name), ["load"]);
  deepEqual(delays, [1500], "the timeout of the query");
});

Deno.test("D.5: a filter result is ignored if it arrives after the query was cancelled", () => {
  const results: (() => void)[] = [];
  const regex: RegexMatcher = {
    matches: (_expression, texts, done) => void results.push(() => done(texts.map(() => true))),
  };
  const f = partsFixture(["a"], {}, { regex });
  const heard: string[] = [];
  const sink = { ...SINK, onAsked: (names: readonly string[]) => heard.push(...names) };
  const params = { ...QUERY_DEFAULTS, filterTags: new Map([["role", "web"]]) };
  const [first, second] = [0, 1].map(() => f.querySender.send("load", NONE, params, sink));
  first!.cancel();
  for (const deliver of results) deliver();
  deepEqual(heard, ["me", "a"], "only from the second query");
  second!.cancel();
});

Deno.test("D.5: a query with more tag filters than members accept is refused", () => {
  const f = partsFixture();
  const send = (count: number) => {
    const filterTags = new Map(Array.from({ length: count }, (_, i) => [`${i}`, ""]));
    f.querySender.send("load", NONE, { ...QUERY_DEFAULTS, filterTags }, SINK);
  };
  send(8);
  throws(() => send(9), { name: "SizeLimitError", message: /more than 8 tag filters/ });
  equal(f.heardQueries.length, 1);
});

Deno.test("D.5: a long query sets noBroadcast to stay out of the queues of HashiCorp's agents, but our agents still pass it on", () => {
  const f = partsFixture([], { queryBytesMax: 4_096 });
  const gossiped: Uint8Array[] = [];
  Object.assign(f.memberlist, { gossipLong: (message: Uint8Array) => gossiped.push(message.slice()) });
  f.querySender.send("load", new Uint8Array(2_000), QUERY_DEFAULTS, SINK);
  const flags = QueryFlag.extended | QueryFlag.noBroadcast;
  equal(decodeQuery(gossiped[0]!, 1, gossiped[0]!.length).flags, flags);
  // This program can pass it on, and does.
  f.router.onMessage(queryMessage({ flags, payload: new Uint8Array(2_000) }));
  equal(gossiped.length, 2);
});

function send(f, params, payload = NONE, sink = {}) {
  return f.querySender.send("load", payload, { ...QUERY_DEFAULTS, ...params }, { ...SINK, ...sink });
}

const queryIn = ({ message }) => decodeQuery(message, 2, message.length);
const takeTargets = (messages) => messages.splice(0).map(({ to }) => to).sort();

Deno.test("a query waits for a named member that is leaving, but not for members with similar names", () => {
  const f = partsFixture(["web", "web1", "web10"]);
  f.table.setStatus(f.table.get("web1"), MemberStatus.leaving);
  let asked;
  send(f, { filterNodes: ["web1"] }, NONE, { onAsked: (names) => asked = names });
  deepEqual(asked, ["web1"]);
});

Deno.test("a direct query is no longer retried for members that responded or failed", () => {
  const f = extendedFixture(["done", "failed", "slow"]);
  send(f, { filterNodes: ["done", "failed", "slow"] });
  const { lTime, id } = queryIn(f.sent[0]);
  const receipt = ResponseFlag.ack | ResponseFlag.receipt;
  for (const [from, flags] of [["done", 0], ["done", receipt], ["slow", receipt]]) {
    f.collector.onResponse({ lTime, id, from, flags, payload: null });
  }
  f.fail("failed");
  f.sent.length = 0;
  f.clock.runFor(1_000);
  deepEqual(new Set(takeTargets(f.sent)), new Set(["slow"]));
});

Deno.test("only the retry of a direct query is relayed, and it keeps the original payload", () => {
  const f = extendedFixture(["target", "relay"]);
  const payload = ascii("v1");
  send(f, { filterNodes: ["target"] }, payload);
  payload.fill(0);
  deepEqual(takeTargets(f.sent), ["target"]);
  f.clock.runFor(f.options.memberlist.gossipIntervalMs);
  deepEqual(queryIn(f.sent[0]).payload, ascii("v1"));
  deepEqual(takeTargets(f.sent), ["relay", "target"]);
});

Deno.test("a long direct query is sent and retried over TCP until it is cancelled", () => {
  const f = extendedFixture(["a"]);
  const running = send(f, { filterNodes: ["a"], isRequest: true }, new Uint8Array(4_000));
  f.clock.runFor(500);
  equal(f.streams.length, 1);
  f.streams.shift().done();
  f.clock.runFor(500);
  equal(f.streams.length, 1);
  running.cancel();
  f.streams.shift().done(new Error("connection reset"));
  f.clock.runFor(2_000);
  deepEqual([f.streams, f.sent], [[], []]);
});

Deno.test("a request needs exactly one target, and only a direct request may exceed the query size limit", () => {
  const f = extendedFixture(["a", "b"]);
  f.join("standard", NONE);
  throws(() => send(f, { filterNodes: ["a", "b"], isRequest: true }), { name: "StateError" });
  for (const params of [{ filterNodes: ["a"] }, { filterNodes: ["standard"], isRequest: true }]) {
    throws(() => send(f, params, new Uint8Array(4_000)), { name: "SizeLimitError" });
  }
});

Deno.test("a query in a burst goes directly to its live targets, but is gossiped in a large cluster", () => {
  const f = extendedFixture(["a", "b", "failed"]);
  f.fail("failed");
  const targetsOf = (params) => (send(f, params), takeTargets(f.sent).filter(Boolean));
  deepEqual(targetsOf({}), []);
  deepEqual(targetsOf({ isBurst: true }), ["a", "b"]);
  deepEqual(targetsOf({ isBurst: true, filterNodes: ["b"] }), ["b"]);
  for (let i = 0; i < 70; i++) f.join(`n${i}`);
  deepEqual(targetsOf({ isBurst: true }), []);
});

const MIB = 1024 * 1024;

function streamQueue() {
  const clock = new SimClock();
  const open = [];
  const ends = [];
  const queue = new StreamQueue({
    clock,
    memberlist: { sendLongUser: (to, _, done) => open.push({ to, done }) },
  });
  const add = (to, bytes = 1) =>
    queue.add({ to, bytes, take: () => NONE, onEnd: (error) => ends.push(error) });
  /** Completes connections until the queue opens no more. */
  const complete = () => {
    while (open.length > 0) open.shift().done();
  };
  return { clock, open, ends, add, complete };
}

Deno.test("StreamQueue gives each member half of the free space, and regains the space of sent messages", () => {
  const f = streamQueue();
  const fill = (to) => Array.from({ length: 40 }, () => f.add(to, MIB)).filter(Boolean).length;
  for (const round of [1, 2]) {
    deepEqual(["a", "b", "c"].map(fill), [16, 8, 4]);
    f.complete();
    ok(f.ends.length < 28 * round, "the rate limit holds some messages back");
    for (let i = 0; i < 10; i++) {
      f.clock.runFor(1_000);
      f.complete();
    }
    equal(f.ends.length, 28 * round);
  }
});

Deno.test("StreamQueue limits the number of connections, and lets waiting members take turns", () => {
  const f = streamQueue();
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 24; i++) f.add(`n${i}`);
    for (const to of "aabb") f.add(to);
    equal(f.open.length, 24);
    f.open.splice(0).forEach(({ done }) => done());
    deepEqual(f.open.map(({ to }) => to), [..."abab"]);
    f.complete();
  }
});

Deno.test("StreamQueue gives up after three remote failures, but does not count local failures", () => {
  const f = streamQueue();
  const remote = new Error("connection reset");
  f.add("a", MIB);
  for (
    const error of [
      ...Array(40).fill(new TransportError("local", "too many open files")),
      remote,
      remote,
      remote,
    ]
  ) {
    deepEqual([f.open.length, f.ends], [1, []]);
    f.open.shift().done(error);
    f.clock.runFor(50);
  }
  deepEqual([f.open, f.ends], [[], [remote]]);
});
