import { deepEqual, equal } from "../../../support/assert.ts";
import type { Address } from "../../../../lib/base/address.ts";
import { encodeConflictResponse } from "../../../../lib/serf/members/conflict_message.ts";
import {
  decodeQuery,
  encodeQueryResponse,
  type QueryMessage,
} from "../../../../lib/serf/queries/query_messages.ts";
import { makeNode } from "../../../support/fakes/serf.ts";
import { encoded, partsFixture } from "../../../support/fakes/serf_parts.ts";

type Fixture = ReturnType<typeof partsFixture>;

function conflict(f: Fixture): void {
  f.conflicts.onConflict(makeNode("me"), Uint8Array.of(127, 0, 0, 9), 7001);
}

/** Returns the query that the local node has queued for gossip. */
function question(f: Fixture): QueryMessage {
  f.clock.runFor(0);
  const [message, ...more] = f.queued();
  equal(more.length, 0);
  return decodeQuery(message!, 1, message!.length);
}

/** Sends a response of `from`: the name belongs to `ip` and `port`. If `port` is 0, `from` does not know the name. */
function answer(f: Fixture, query: QueryMessage, from: string, ip: number[], port: number): void {
  const member = port === 0 ? null : {
    name: "me",
    ip: Uint8Array.from(ip),
    port,
    tags: new Map<string, string>(),
    status: 1,
    versions: { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 },
  };
  const payload = encoded((writer) => encodeConflictResponse(writer, member));
  f.router.onMessage(
    encoded((writer) =>
      encodeQueryResponse(writer, { lTime: query.lTime, id: query.id, from, flags: 0, payload })
    ),
  );
}

const US = [127, 0, 0, 1];
const US_MAPPED = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 255, 255, ...US];
const OTHER = [127, 0, 0, 9];

Deno.test("D.10: a conflict about the local name starts a vote, without acks, with the default timeout", () => {
  const f = partsFixture(["a"]);
  conflict(f);
  deepEqual(f.logger.lines, [
    "ERR serf: Node name conflicts with another node at 127.0.0.9:7001. Names must be unique! " +
    "(Resolution enabled: true)",
  ]);
  const { name, payload, flags, timeoutNs } = question(f);
  deepEqual([name, new TextDecoder().decode(payload!), flags, timeoutNs], ["_serf_conflict", "me", 0, 3.2e9]);
});

Deno.test("D.10: if the majority votes for the local node's address, the local node keeps running", () => {
  const f = partsFixture(["a", "b", "c"]);
  conflict(f);
  const query = question(f);
  answer(f, query, "a", US, 7946);
  answer(f, query, "b", US_MAPPED, 7946);
  answer(f, query, "c", OTHER, 7946);
  f.clock.runFor(3200);
  equal(f.world.minorities, 0);
  equal(f.logger.matching("INFO serf: majority in name conflict resolution [2 / 3]").length, 1);
});

Deno.test("D.10: if there is no majority for the local node's address, the local node shuts down", () => {
  const votes: [ip: number[], port: number][][] = [
    [[US, 7946], [OTHER, 7946]],
    [[US, 7947]],
  ];
  for (const cast of votes) {
    const f = partsFixture(["a", "b"]);
    conflict(f);
    const query = question(f);
    cast.forEach(([ip, port], i) => answer(f, query, "ab"[i]!, ip, port));
    f.clock.runFor(3199);
    equal(f.world.minorities, 0);
    f.clock.runFor(1);
    equal(f.world.minorities, 1);
    equal(f.logger.matching("WARN serf: minority in name conflict resolution, quiting [").length, 1);
  }
});

Deno.test("name conflict: if nobody votes, the agent keeps running, and logs both addresses", () => {
  for (const members of [[], ["a"], ["a", "b", "c"]]) {
    const f = partsFixture(members);
    conflict(f);
    f.clock.runFor(3200);
    equal(f.world.minorities, 0);
    deepEqual(f.logger.matching("WARN serf: "), [
      "WARN serf: No member voted on which agent owns the name 'me': this one at 127.0.0.1:7946, or the one at " +
      "127.0.0.9:7001. This agent will keep running. Rename one of the two agents",
    ]);
  }
});

Deno.test("name conflict: only responses of alive members that know the name count", () => {
  const f = partsFixture(["a", "b", "failed", "left"]);
  f.nodeEvents.onLeave(makeNode("failed"));
  f.intents.onLeave(5n, "left", false);
  f.nodeEvents.onLeave(makeNode("left"));
  conflict(f);
  const query = question(f);
  for (const from of ["unknown", "failed", "left", "me"]) answer(f, query, from, OTHER, 7001);
  answer(f, query, "b", US, 0);
  answer(f, query, "a", US, 7946);
  f.clock.runFor(3200);
  equal(f.world.minorities, 0);
  equal(f.logger.matching("INFO serf: majority in name conflict resolution [1 / 1]").length, 1);
});

Deno.test("name conflict: there are 30 s between two votes, even if conflicts are reported all the time", () => {
  const f = partsFixture(["a"]);
  const startMs = f.clock.nowMs();
  const votesMs: number[] = [];
  for (let time = f.queryClock.time; f.clock.nowMs() < startMs + 100_000; f.clock.runFor(100)) {
    if (f.queryClock.time > time) votesMs.push(f.clock.nowMs() - startMs);
    time = f.queryClock.time;
    for (let i = 0; i < 10; i++) conflict(f);
  }
  deepEqual(votesMs, [100, 33_200, 66_400, 99_600]);
  equal(f.world.minorities, 0);
});

Deno.test("D.10: malformed responses do not count in the vote about a name", () => {
  const f = partsFixture(["a", "b", "c"]);
  conflict(f);
  const { lTime, id } = question(f);
  answer(f, { lTime, id } as QueryMessage, "a", US, 7946);
  for (const [from, payload] of [["b", Uint8Array.of(8, 0x80)], ["c", Uint8Array.of(6, 0xc1)]] as const) {
    f.router.onMessage(
      encoded((writer) => encodeQueryResponse(writer, { lTime, id, from, flags: 0, payload })),
    );
  }
  f.clock.runFor(3200);
  equal(f.world.minorities, 0);
  equal(f.logger.matching("INFO serf: majority in name conflict resolution [1 / 1]").length, 1);
  deepEqual(f.logger.matching("ERR serf: Invalid"), [
    "ERR serf: Invalid conflict query response type: [8 128]",
  ]);
  equal(f.logger.matching("ERR serf: Failed to decode conflict query response: ").length, 1);
});

Deno.test("D.10: there is one vote at a time; a leaving node starts no vote, and ignores the result of a running one", () => {
  const f = partsFixture(["a"]);
  conflict(f);
  const query = question(f);
  conflict(f);
  f.clock.runFor(100);
  equal(f.queryClock.time, query.lTime + 1n);
  f.engine.state = "leaving";
  f.clock.runFor(5000);
  equal(f.world.minorities, 0);
  conflict(f);
  f.clock.runFor(5000);
  equal(f.queryClock.time, query.lTime + 1n);
});

Deno.test("D.10: if the query cannot be sent, the node keeps running, logs the reason, and starts the next vote", () => {
  const f = partsFixture(["a"], { queryBytesMax: 20 });
  for (let i = 0; i < 2; i++) {
    conflict(f);
    f.clock.runFor(60_000);
    const why = "Failed to start name resolution query: query exceeds limit of 20 bytes";
    deepEqual(f.logger.matching("ERR serf: Failed"), Array(i + 1).fill(`ERR serf: ${why}`));
  }
  equal(f.world.minorities, 0);
});

Deno.test("name conflict: a node that lost the vote keeps running if the other node has stopped in the meantime", () => {
  const f = partsFixture(["a"]);
  const asked: string[] = [];
  Object.assign(f.engine.memberlist, {
    checkNamesake(address: Address, done: (isRunning: boolean) => void) {
      asked.push(`${address}`);
      done(false);
    },
  });
  conflict(f);
  answer(f, question(f), "a", OTHER, 7001);
  f.clock.runFor(3200);
  equal(f.world.minorities, 0);
  equal(
    f.logger.matching(
      "INFO serf: The other node me at 127.0.0.9:7001 has stopped. This agent will keep running",
    ).length,
    1,
  );
});

/** Makes the other node's answer wait for the test. @returns a function that gives the answer. */
function holdNamesakeCheck(f: Fixture): (isRunning: boolean) => void {
  const waiting: ((isRunning: boolean) => void)[] = [];
  f.engine.memberlist.checkNamesake = (_address, done) => void waiting.push(done);
  return (isRunning) => waiting.splice(0).forEach((done) => done(isRunning));
}

Deno.test("name conflict: findRival() reports the other node if it is running, unless most votes so far are for the local node", () => {
  const cases = [
    { votes: [], isRunning: true, rival: "127.0.0.9:7001" },
    { votes: [], isRunning: false, rival: "undefined" },
    { votes: [US], isRunning: true, rival: "undefined" },
    { votes: [US, OTHER], isRunning: true, rival: "127.0.0.9:7001" },
    { votes: [US, OTHER, US], isRunning: true, rival: "undefined" },
  ];
  for (const { votes, isRunning, rival } of cases) {
    const f = partsFixture(["a", "b", "c"]);
    const release = holdNamesakeCheck(f);
    const found: string[] = [];
    conflict(f);
    const query = question(f);
    f.conflicts.findRival((address) => found.push(`${address}`));
    votes.forEach((ip, i) => answer(f, query, "abc"[i]!, ip, 7946));
    release(isRunning);
    deepEqual(found, [rival], JSON.stringify(votes));
  }
});

Deno.test("name conflict: findRival() reports no rival at once if there is no conflict, or if the local node has a majority", () => {
  const f = partsFixture(["a"]);
  holdNamesakeCheck(f);
  const found: unknown[] = [];
  f.conflicts.findRival((address) => found.push(address));
  conflict(f);
  answer(f, question(f), "a", US, 7946);
  f.conflicts.findRival((address) => found.push(address));
  deepEqual(found, [undefined, undefined]);
});

Deno.test("name conflict: the other node's answer has no effect after a shutdown", () => {
  const f = partsFixture(["a"]);
  const release = holdNamesakeCheck(f);
  const found: unknown[] = [];
  conflict(f);
  answer(f, question(f), "a", OTHER, 7001);
  f.clock.runFor(3200);
  f.conflicts.findRival((address) => found.push(address));
  f.engine.state = "shutdown";
  release(true);
  deepEqual([found, f.world.minorities], [[], 0]);
});

Deno.test("name conflict: no vote starts if resolution is off, or if the node leaves or stops before the vote", () => {
  for (const why of ["off", "leave", "stop"]) {
    const f = partsFixture(["a"], { resolveNameConflicts: why !== "off" });
    conflict(f);
    if (why === "leave") f.engine.state = "leaving";
    else if (why === "stop") f.conflicts.stop();
    f.logger.take();
    f.clock.runFor(0);
    deepEqual([f.queued(), f.logger.lines], [[], []], why);
  }
});

Deno.test("name conflict: a node that leaves during a vote does not warn that it will keep running", () => {
  const f = partsFixture(["a"]);
  conflict(f);
  question(f);
  f.engine.state = "leaving";
  f.clock.runFor(3200);
  deepEqual(f.logger.matching("WARN"), []);
});
