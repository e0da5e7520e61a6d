import { deepEqual, equal, throws } from "../../../support/assert.ts";
import { decodeConflictResponse } from "../../../../lib/serf/members/conflict_message.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import {
  decodeQueryResponse,
  encodeFilter,
  type QueryFilter,
  QueryFlag,
  type QueryMessage,
  ResponseFlag,
} from "../../../../lib/serf/queries/query_messages.ts";
import { ascii, makeNode } from "../../../support/fakes/serf.ts";
import { extendedFixture, partsFixture, queryMessage } from "../../../support/fakes/serf_parts.ts";

type Fixture = ReturnType<typeof partsFixture>;

function ask(f: Fixture, fields: Partial<QueryMessage>) {
  f.router.onMessage(queryMessage(fields));
  return answersOf(f);
}

function answersOf(f: Fixture) {
  return f.sent.map(({ to, message: bytes }) => {
    equal(bytes[0], 8);
    equal(bytes[1], 5);
    return { to, ...decodeQueryResponse(bytes, 2, bytes.length) };
  });
}

const filters = (...list: QueryFilter[]) => list.map(encodeFilter);

Deno.test("D.5: an ack is sent at once, directly to the node that sent the query", () => {
  deepEqual(ask(partsFixture(), { flags: 1 }), [
    { to: "127.0.0.2:7000", lTime: 5n, id: 77, from: "me", flags: 1, payload: null },
  ]);
});

Deno.test("a query is answered at once in a small cluster that 100 members have left", () => {
  const f = partsFixture(Array.from({ length: 100 }, (_, i) => `n${i}`));
  for (const member of [...f.table.all]) {
    if (member.name !== "me") f.table.setStatus(member, MemberStatus.left);
  }
  equal(ask(f, { flags: 1 }).length, 1);
});

Deno.test("D.5: an ack is sent only if the query requests one, and a timeout of 0 does not prevent it", () => {
  equal(ask(partsFixture(), { flags: 0 }).length, 0);
  equal(ask(partsFixture(), { flags: 1, timeoutNs: 0 }).length, 1);
});

Deno.test("D.5: a query matches only if every node filter lists the local node", () => {
  const nodes = (...names: string[]): QueryFilter => ({ kind: "nodes", names });
  equal(ask(partsFixture(), { flags: 1, filters: filters(nodes("a", "me")) }).length, 1);
  equal(ask(partsFixture(), { flags: 1, filters: filters(nodes("a")) }).length, 0);
  equal(ask(partsFixture(), { flags: 1, filters: filters(nodes("me"), nodes("a")) }).length, 0);
  equal(ask(partsFixture(), { flags: 1, filters: filters(nodes()) }).length, 0);
});

Deno.test("D.5: tag filters match any part of the value, and a missing tag counts as an empty string", () => {
  const tag = (name: string, expr: string): QueryFilter => ({ kind: "tag", tag: name, expr });
  const acks = (...list: QueryFilter[]) => {
    const f = partsFixture();
    f.engine.tags = new Map([["role", "database"], ["dc", "eu"]]);
    return ask(f, { flags: 1, filters: filters(...list) }).length;
  };
  equal(acks(tag("role", "tab")), 1);
  equal(acks(tag("role", "^tab")), 0);
  equal(acks(tag("none", ".*")), 1);
  equal(acks(tag("none", ".+")), 0);
  equal(acks(tag("role", "data"), tag("dc", "eu")), 1);
  equal(acks(tag("role", "data"), tag("dc", "us")), 0);
  equal(acks({ kind: "nodes", names: ["me"] }, tag("dc", "us")), 0);
});

Deno.test("D.5: a query with more than 8 tag filters does not match", () => {
  const many = (count: number) =>
    filters(...Array.from({ length: count }, (): QueryFilter => ({ kind: "tag", tag: "x", expr: "" })));
  equal(ask(partsFixture(), { flags: 1, filters: many(8) }).length, 1);
  equal(ask(partsFixture(), { flags: 1, filters: many(9) }).length, 0);
});

Deno.test("D.5: a query with more than 256 filters does not match", () => {
  const many = (count: number) =>
    filters(...Array.from({ length: count }, (): QueryFilter => ({ kind: "nodes", names: ["me"] })));
  equal(ask(partsFixture(), { flags: 1, filters: many(256) }).length, 1);
  equal(ask(partsFixture(), { flags: 1, filters: many(257) }).length, 0);
});

Deno.test("D.5: an invalid regular expression does not match, and is logged as a warning", () => {
  const f = partsFixture();
  const tag: QueryFilter = { kind: "tag", tag: "role", expr: "(" };
  equal(ask(f, { flags: 1, filters: filters(tag) }).length, 0);
  deepEqual(f.logger.matching("WARN"), [
    "WARN serf: failed to compile filter regex ((): no regular expression",
  ]);
});

Deno.test("D.5: malformed and unknown filters do not match", () => {
  for (
    const filter of [new Uint8Array(0), Uint8Array.of(0), Uint8Array.of(0, 0x92), Uint8Array.of(7, 0x90)]
  ) {
    const f = partsFixture();
    equal(ask(f, { flags: 1, filters: [filter] }).length, 0);
    equal(f.router.malformed, 0);
    equal(f.queued().length, 1);
  }
});

Deno.test("D.5: a query without a valid source address is not answered", () => {
  equal(ask(partsFixture(), { flags: 1, addr: new Uint8Array(0) }).length, 0);
  equal(ask(partsFixture(), { flags: 1, addr: new Uint8Array(5) }).length, 0);
  equal(ask(partsFixture(), { flags: 1, port: 0 }).length, 0);
});

Deno.test("D.5: a query with a v4-mapped source address is answered", () => {
  const addr = Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, 127, 0, 0, 9);
  equal(ask(partsFixture(), { flags: 1, addr })[0]!.to, "127.0.0.9:7000");
});

Deno.test("D.10: a conflict query about a member is answered with its record", () => {
  const f = partsFixture();
  const tags = Uint8Array.of(0xff, 0x81, 0xa1, 0x6b, 0xa1, 0x76);
  f.nodeEvents.onJoin(makeNode("twin", "127.0.0.7", 7007, tags));
  f.table.setStatus(f.table.get("twin")!, MemberStatus.leaving);
  const [answer, ...more] = ask(f, { name: "_serf_conflict", payload: ascii("twin") });
  equal(more.length, 0);
  equal(answer!.flags, 0);
  equal(answer!.payload![0], 6);
  deepEqual(decodeConflictResponse(answer!.payload!, 1, answer!.payload!.length), {
    name: "twin",
    ip: Uint8Array.of(127, 0, 0, 7),
    port: 7007,
    tags: new Map([["k", "v"]]),
    status: MemberStatus.leaving,
    versions: { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 },
  });
  equal(f.logger.matching("DEBUG serf: Got conflict resolution query for 'twin'").length, 1);
});

Deno.test("D.10: a conflict query about an unknown name is answered with nil", () => {
  const [answer] = ask(partsFixture(), { name: "_serf_conflict", payload: ascii("unknown") });
  deepEqual([...answer!.payload!], [6, 0xc0]);
});

Deno.test("D.10: a conflict query about the local name is not answered", () => {
  const f = partsFixture();
  equal(ask(f, { name: "_serf_conflict", payload: ascii("me") }).length, 0);
  deepEqual(f.logger.matching("Got conflict"), []);
});

Deno.test("D.5: with timeout 0, only the ack is sent", () => {
  for (const timeoutNs of [0, -1]) {
    const answers = ask(partsFixture(), { name: "_serf_conflict", payload: ascii("x"), timeoutNs, flags: 1 });
    deepEqual(answers.map(({ flags }) => flags), [1]);
  }
});

Deno.test("D.10: a conflict query without payload, and one that does not match, cause no error", () => {
  equal(ask(partsFixture(), { name: "_serf_conflict" }).length, 1);
  const elsewhere = filters({ kind: "nodes", names: ["other"] });
  equal(ask(partsFixture(), { name: "_serf_conflict", payload: ascii("x"), filters: elsewhere }).length, 0);
});

Deno.test("D.5: a response of more than 1024 bytes is not sent", () => {
  const f = partsFixture();
  const name = "n".repeat(1000);
  f.nodeEvents.onJoin(makeNode(name));
  equal(ask(f, { name: "_serf_conflict", payload: ascii(name) }).length, 0);
  equal(f.logger.matching("response exceeds limit of 1024 bytes").length, 1);
});

Deno.test("D.5: a query accepts one response of up to 1024 bytes before its deadline, even after an oversized attempt", () => {
  const f = partsFixture();
  ask(f, {});
  f.clock.runFor(1);
  const query = f.heardQueries[0]!;
  query.respond(new Uint8Array(0));
  const bare = f.sent.pop()!.message.length - 1;
  // The next response. The header of its long payload has three bytes, that of an empty payload has one.
  const fits = 1024 - bare - 2;
  ask(f, { id: 78 });
  f.clock.runFor(1);
  const next = f.heardQueries[1]!;
  const tooLong = { name: "SizeLimitError", message: "response exceeds limit of 1024 bytes" };
  throws(() => next.respond(new Uint8Array(fits + 1)), tooLong);
  next.respond(new Uint8Array(fits));
  equal(f.sent[0]!.message.length - 1, 1024);
  throws(() => next.respond(new Uint8Array(fits)), { name: "StateError", message: "response already sent" });
  throws(() => next.respond(new Uint8Array(fits + 1)), tooLong);
  f.clock.runFor(3200);
  ask(f, { id: 79, timeoutNs: 1e6 });
  f.clock.runFor(1);
  throws(() => f.heardQueries[2]!.respond(new Uint8Array(1)), { message: "response is past the deadline" });
  equal(f.sent.length, 1);
});

Deno.test("D.7: an unknown internal query is not delivered as an event, and is logged as a warning", () => {
  const f = partsFixture();
  equal(ask(f, { name: "_serf_future" }).length, 0);
  deepEqual(f.heardQueries, []);
  deepEqual(f.logger.matching("WARN"), ["WARN serf: Unhandled internal query 'future'"]);
});

Deno.test("D.7: _serf_ping gets only an ack, and causes no event or warning", () => {
  const f = partsFixture();
  deepEqual(ask(f, { name: "_serf_ping", flags: 1 }).map(({ flags }) => flags), [1]);
  deepEqual([f.heardQueries, f.logger.matching("WARN")], [[], []]);
});

Deno.test("D.5: an ack above the size limit is logged as an error", () => {
  const f = partsFixture([], { responseBytesMax: 1 });
  equal(ask(f, { flags: 1 }).length, 0);
  deepEqual(f.logger.lines.filter((line) => line.startsWith("ERR")), [
    "ERR serf: failed to send ack: response exceeds limit of 1 bytes",
  ]);
});

Deno.test("D.5: a query without a handler is declined only if its sender supports declines", () => {
  const flagsOf = (flags: number, name = "load", claims = 0) => {
    const f = partsFixture();
    f.world.onQuery = (query) => {
      for (let i = 0; i < claims; i++) query.claim();
    };
    ask(f, { flags, name });
    f.clock.runFor(1);
    return answersOf(f).map(({ flags }) => flags);
  };
  const { ack, extended } = QueryFlag;
  deepEqual(flagsOf(ack), [ResponseFlag.ack]);
  deepEqual(flagsOf(ack | extended), [ResponseFlag.ack, ResponseFlag.decline]);
  deepEqual(flagsOf(ack | extended, "load", 1), [ResponseFlag.ack]);
  deepEqual(flagsOf(ack | extended, "_serf_ping"), [ResponseFlag.ack]);
});

Deno.test("D.5: a query is declined when its last handler releases it, but not after a response or the deadline", () => {
  const { extended } = QueryFlag;
  for (const [end, expected] of [["release", 1], ["respond", 1], ["expire", 0]] as const) {
    const f = partsFixture();
    f.world.onQuery = (query) => {
      query.claim();
      query.claim();
    };
    ask(f, { flags: extended });
    f.clock.runFor(1);
    const query = f.heardQueries[0]!;
    query.release();
    equal(f.sent.length, 0);
    if (end === "respond") query.respond(new Uint8Array(1));
    if (end === "expire") f.clock.runFor(3200);
    query.release();
    equal(f.sent.length, expected, end);
  }
});

Deno.test("D.5: a long response is sent over TCP only if the query's sender supports that, and is a known member at the reply address", () => {
  const asker = { flags: QueryFlag.extended, addr: Uint8Array.of(127, 0, 0, 1), port: 7946, sourceNode: "a" };
  const respond = (fields: Partial<QueryMessage>, bytes: number) => {
    const f = partsFixture(["a"]);
    f.world.onQuery = (query) => query.claim();
    ask(f, { ...asker, ...fields });
    f.clock.runFor(1);
    f.heardQueries[0]!.respond(new Uint8Array(bytes));
    return [f.sent.length, f.sentLong.length];
  };
  deepEqual(respond({}, 900), [1, 0]);
  deepEqual(respond({}, 2000), [0, 1]);
  throws(() => respond({}, 61_440), { message: "response exceeds limit of 61440 bytes" });
  for (const other of [{ flags: 0 }, { sourceNode: "unknown" }, { port: 80 }]) {
    throws(() => respond(other, 2000), { message: "response exceeds limit of 1024 bytes" });
  }
});

Deno.test("D.5: a node filter does not match a name that only shares a prefix with the local name", () => {
  deepEqual(ask(partsFixture(), { flags: 1, filters: filters({ kind: "nodes", names: ["m", "me2"] }) }), []);
});

Deno.test("D.10: each conflict query gets its own answer, even if the name shares a prefix with the local name", () => {
  const f = partsFixture(["me2", "m"]);
  ask(f, { id: 1, name: "_serf_conflict", payload: ascii("me2") });
  const answers = ask(f, { id: 2, name: "_serf_conflict", payload: ascii("m") });
  deepEqual(answers.map(({ payload }) => decodeConflictResponse(payload, 1, payload.length).name), [
    "me2",
    "m",
  ]);
});

Deno.test("at most 256 queries wait for their tag filters, and each result frees a slot whether or not it matches", () => {
  const pending = [];
  const f = partsFixture([], {}, { regex: { matches: (_expr, _values, done) => pending.push(done) } });
  const tagged = filters({ kind: "tag", tag: "role", expr: "web" });
  let id = 0;
  for (const matches of [false, true, false]) {
    for (let i = 0; i < 300; i++) f.router.onMessage(queryMessage({ id: ++id, filters: tagged }));
    equal(pending.length, 256);
    equal(ask(f, { id: ++id, flags: 1 }).at(-1).id, id, "a query without tag filters is still answered");
    for (const done of pending.splice(0)) done([matches]);
  }
});

const DIRECT = { flags: QueryFlag.direct | QueryFlag.extended };
const RECEIPT = ResponseFlag.ack | ResponseFlag.receipt;

/** Receives a direct query from the member `asker`, and keeps it open as a handler would. */
function withOpenQuery(options = {}) {
  const f = extendedFixture(["asker"], options);
  f.world.onQuery = (query) => query.claim();
  f.router.onMessage(queryMessage(DIRECT));
  f.sent.length = 0;
  return { f, query: f.delivered[0] };
}

Deno.test("D.5: a retried direct query gets a receipt while its handler runs, then the response, and is counted once", () => {
  const { f, query } = withOpenQuery();
  deepEqual(ask(f, DIRECT).map(({ flags }) => flags), [RECEIPT]);
  query.respond(ascii("0.5"));
  f.sent.length = 0;
  deepEqual(ask(f, DIRECT).map(({ flags, payload }) => [flags, payload]), [[0, ascii("0.5")]]);
  deepEqual([f.metrics.valuesOf("serf.queries"), f.metrics.valuesOf("serf.queries.load")], [[1], [1]]);
});

Deno.test("D.5: a handler's failure is reported at once, unless another handler has responded", () => {
  const { f, query } = withOpenQuery();
  query.reportUnsent("first failure");
  query.respond(ascii("0.5"));
  query.reportUnsent("second failure");
  deepEqual(answersOf(f).map(({ payload }) => payload), [ascii("first failure"), ascii("0.5")]);
});

Deno.test("D.5: a response that exceeds a packet uses TCP, even if the configured limit is higher", () => {
  const { f, query } = withOpenQuery({ responseBytesMax: 8_000 });
  query.respond(new Uint8Array(4_000));
  deepEqual(f.streams.map(({ to }) => to), ["asker"]);
});

for (const status of ["left", "failed"]) {
  Deno.test(`D.5: a member that ${status} gets no response to an earlier query, but a later query is answered`, () => {
    const { f, query } = withOpenQuery();
    f.clock.runFor(1);
    f.table.setStatus(f.table.get("asker"), MemberStatus[status]);
    query.respond(ascii("late"));
    f.clock.runFor(1);
    deepEqual(ask(f, { ...DIRECT, id: 78 }).map(({ id }) => id), [78]);
  });
}

Deno.test("in a large cluster, only gossiped queries are delayed, and a shutdown discards them", () => {
  const f = partsFixture(Array.from({ length: 100 }, (_, i) => `n${i}`));
  ask(f, { id: 1, flags: QueryFlag.ack });
  ask(f, { id: 2, flags: QueryFlag.direct });
  f.clock.runFor(1_000);
  ask(f, { id: 3, flags: QueryFlag.ack });
  f.responder.stop();
  f.clock.runFor(1_000);
  deepEqual(answersOf(f).map(({ id }) => id), [2, 1]);
});

Deno.test("a long response is not retried after a shutdown", () => {
  const { f, query } = withOpenQuery();
  query.respond(new Uint8Array(4_000));
  f.responder.stop();
  f.streams.shift().done(new Error("connection reset"));
  deepEqual(f.streams, []);
});
