import { deepEqual, equal } from "../../../support/assert.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import {
  type ListedMember,
  type MemberEvent,
  type MemberEventType,
  MemberStatus,
} from "../../../../lib/serf/members/member.ts";
import { MemberCoalescer } from "../../../../lib/serf/events/member_coalescer.ts";

function makeMember(
  name: string,
  revision = 0,
  tags: Record<string, string> = {},
  lastByte = 1,
): ListedMember {
  const versions = { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 };
  return {
    name,
    ip: Uint8Array.of(127, 0, 0, lastByte),
    port: 1,
    tags: new Map(Object.entries(tags)),
    status: MemberStatus.alive,
    versions,
    revision,
  };
}

function fixture() {
  const clock = new SimClock();
  const out: string[] = [];
  const delivered: MemberEvent[] = [];
  const coalescer = new MemberCoalescer(clock, (event) => {
    delivered.push(event);
    out.push(`${clock.nowMs()} ${event.type} ${event.members.map((member) => member.name).join()}`);
  });
  const emit = (type: MemberEventType, ...names: string[]) =>
    coalescer.onEvent({ type, members: names.map((name) => makeMember(name)) });
  const fail = (name: string) =>
    coalescer.onEvent({
      type: "member-failed",
      members: [{ ...makeMember(name), reason: { kind: "refused" } }],
    });
  return { clock, out, delivered, coalescer, emit, fail };
}

Deno.test("D.13: member events are collected, and delivered after one second without another event", () => {
  const f = fixture();
  f.emit("member-join", "a");
  f.clock.run(900);
  f.emit("member-join", "b");
  f.clock.run(1899);
  deepEqual(f.out, []);
  f.clock.run(1900);
  deepEqual(f.out, ["1900 member-join a,b"]);
});

Deno.test("D.13: member events are delivered after at most three seconds, even if events continue", () => {
  const f = fixture();
  for (let at = 0; at < 5000; at += 500) {
    f.clock.run(at);
    f.emit("member-join", `n${at}`);
  }
  deepEqual(f.out, ["3000 member-join n0,n500,n1000,n1500,n2000,n2500"]);
  f.clock.run(10_000);
  equal(f.out[1], "5500 member-join n3000,n3500,n4000,n4500");
});

Deno.test("D.13: only the last event of each member is delivered; events of the same type are delivered as one event", () => {
  const f = fixture();
  f.emit("member-join", "a");
  f.emit("member-join", "b");
  f.emit("member-failed", "a");
  f.emit("member-join", "c");
  f.clock.run(1000);
  deepEqual(f.out, ["1000 member-join b,c", "1000 member-failed a"]);
});

Deno.test("D.13: an event is not delivered if the previous delivered event of the member has the same type", () => {
  const f = fixture();
  f.emit("member-join", "a");
  f.clock.run(1000);
  f.emit("member-failed", "a");
  f.emit("member-join", "a");
  f.clock.run(5000);
  deepEqual(f.out, ["1000 member-join a"]);
  f.emit("member-failed", "a");
  f.clock.run(10_000);
  f.emit("member-failed", "a");
  f.clock.run(20_000);
  deepEqual(f.out.slice(1), ["6000 member-failed a"]);
});

Deno.test("D.13: consecutive updates of a member are all delivered", () => {
  const f = fixture();
  f.emit("member-join", "a");
  for (const atMs of [1000, 2000, 3000]) {
    f.clock.run(atMs);
    f.emit("member-update", "a");
  }
  f.clock.run(4000);
  deepEqual(f.out, [
    "1000 member-join a",
    "2000 member-update a",
    "3000 member-update a",
    "4000 member-update a",
  ]);
});

/** Each pair: the events of one second, and the events that are then delivered. The pairs of a row are consecutive. */
const WINDOWS: Readonly<Record<string, readonly (readonly [events: string, delivered: string])[]>> = {
  "a node starts and sets a tag": [["join update", "join"], ["update", "update"]],
  "a failed member returns and sets a tag": [["join", "join"], ["failed", "failed"], ["join update", "join"]],
  "a member that left returns and sets a tag": [["join", "join"], ["leave", "leave"], [
    "join update",
    "join",
  ]],
  "a member fails and returns": [["join", "join"], ["failed join", ""], ["failed", "failed"]],
  "a member fails, returns and sets a tag": [["join", "join"], ["failed join update", "update"]],
  "a member sets a tag, fails and returns": [["join", "join"], ["update failed join", "update"]],
  "a member sets a tag and fails": [["join", "join"], ["update failed", "failed"], ["join", "join"]],
  "a node joins and fails": [["join failed", "failed"], ["join", "join"]],
  "a node joins, fails and returns": [["join failed join", "join"]],
  "a node joins and leaves": [["join leave", "leave"], ["join leave", ""], ["join", "join"]],
  "a member leaves and returns": [["join", "join"], ["leave join", ""]],
  "a failed member returns and fails again": [["join", "join"], ["failed", "failed"], ["join failed", ""]],
  "a failed member is declared left": [["join", "join"], ["failed", "failed"], ["leave", "leave"]],
  "a member is reaped and returns": [["join", "join"], ["failed reap", "failed,reap"], [
    "join update",
    "join",
  ]],
  "a member is reaped and returns at once": [["join", "join"], ["reap join", ""], ["reap", "failed,reap"]],
  "a member is reaped after its failure was delivered": [["join", "join"], ["failed", "failed"], [
    "leave reap",
    "reap",
  ]],
  "a node is reaped before its join was delivered": [["join leave reap", "reap"]],
};

for (const [situation, windows] of Object.entries(WINDOWS)) {
  Deno.test(`member events are coalesced to their net effect when ${situation}`, () => {
    const f = fixture();
    const seen: string[] = [];
    for (const [events] of windows) {
      for (const event of events.split(" ")) f.emit(`member-${event}` as MemberEventType, "a");
      f.clock.runFor(1000);
      seen.push(f.delivered.splice(0).map(({ type }) => type.slice("member-".length)).join());
    }
    deepEqual(seen, windows.map(([, delivered]) => delivered));
  });
}

/** As {@linkcode WINDOWS}. `ended` is the failure of a member with an ended process. Each event has its time. */
const ENDED_WINDOWS: Readonly<Record<string, readonly [events: string, delivered: string]>> = {
  "is delivered after 50 ms": ["0 join, 5000 ended", "1000 join, 5050 failed"],
  "replaces a join that has not been delivered yet": ["0 join, 500 ended", "550 failed"],
  "is not delivered if the member's last delivered event was a failure": [
    "0 failed, 1500 join, 2000 ended",
    "1000 failed",
  ],
  "is followed by a join if the member returns after 600 ms": [
    "0 join, 5000 ended, 5600 join",
    "1000 join, 5050 failed, 6600 join",
  ],
  "is not delivered if the member returns after 20 ms": ["0 join, 5000 ended, 5020 join", "1000 join"],
  "is followed by a leave if the member is marked as left": [
    "0 join, 5000 ended, 5300 leave",
    "1000 join, 5050 failed, 6300 leave",
  ],
  "is followed by a reap if the member is pruned": [
    "0 join, 5000 ended, 5300 leave, 5300 reap",
    "1000 join, 5050 failed, 6300 reap",
  ],
  "speeds up the delivery of a failure that is already waiting": ["0 failed, 500 ended", "550 failed"],
};

for (const [situation, [events, delivered]] of Object.entries(ENDED_WINDOWS)) {
  Deno.test(`a verified crash ${situation}`, () => {
    const f = fixture();
    for (const event of events.split(", ")) {
      const [at, kind] = event.split(" ");
      f.clock.run(Number(at));
      if (kind === "ended") f.fail("a");
      else f.emit(`member-${kind}` as MemberEventType, "a");
    }
    f.clock.runFor(5000);
    equal(f.out.map((line) => line.replace("member-", "").replace(" a", "")).join(", "), delivered);
  });
}

Deno.test("verified crashes are delivered early, while other member events keep waiting", () => {
  const f = fixture();
  f.emit("member-join", "a", "b", "c", "d");
  f.clock.run(2000);
  f.emit("member-failed", "a");
  f.emit("member-update", "b");
  f.fail("c");
  f.clock.run(2030);
  f.fail("d");
  f.clock.run(2500);
  f.emit("member-join", "a");
  f.clock.run(9000);
  deepEqual(f.out.slice(1), ["2080 member-failed c,d", "3500 member-update b"]);
});

Deno.test("a member that fails and returns within one second with a new tag or address causes only an update event", () => {
  for (const changed of [makeMember("a", 2, { role: "db" }), makeMember("a", 2, { role: "web" }, 2)]) {
    const f = fixture();
    const before = makeMember("a", 1, { role: "web" });
    f.coalescer.onEvent({ type: "member-join", members: [before] });
    f.clock.runFor(1000);
    f.coalescer.onEvent({ type: "member-failed", members: [before] });
    f.coalescer.onEvent({ type: "member-join", members: [changed] });
    f.clock.runFor(1000);
    deepEqual(f.delivered.slice(1), [{ type: "member-update", members: [changed] }]);
  }
});

Deno.test("D.13: an update is delivered once, and not again with later events of other members", () => {
  const f = fixture();
  f.emit("member-join", "a");
  f.clock.run(1000);
  f.emit("member-update", "a");
  f.clock.run(2000);
  f.emit("member-join", "b");
  f.clock.run(3000);
  f.emit("member-join", "c");
  f.clock.run(4000);
  deepEqual(f.out.slice(1), ["2000 member-update a", "3000 member-join b", "4000 member-join c"]);
});

for (const [status, type] of [["left", "leave"], ["leaving", "leave"], ["failed", "failed"]]) {
  Deno.test(`D.13: a member that is reaped as ${status} causes member-${type} before member-reap, even after rejoining`, () => {
    const f = fixture();
    for (let round = 0; round < 2; round++) {
      f.emit("member-join", "a");
      f.clock.runFor(1000);
      f.emit("member-reap", "other");
      f.coalescer.onEvent({
        type: "member-reap",
        members: [{ ...makeMember("a"), status: MemberStatus[status] }],
      });
      f.clock.runFor(1000);
      deepEqual(f.out.splice(0).map((line) => line.split("member-")[1]), [
        "join a",
        `${type} a`,
        "reap other,a",
      ]);
    }
  });
}

Deno.test("MemberCoalescer delivers each member with its state at the last event", () => {
  const f = fixture();
  f.coalescer.onEvent({ type: "member-join", members: [makeMember("a", 1)] });
  f.coalescer.onEvent({ type: "member-join", members: [makeMember("a", 2)] });
  f.clock.run(1000);
  equal(f.delivered[0]!.members.length, 1);
  equal(f.delivered[0]!.members[0]!.revision, 2);
});

Deno.test("MemberCoalescer.deliverNow() delivers the collected events, and disarms the timer", () => {
  const f = fixture();
  f.emit("member-join", "a");
  f.clock.run(10);
  f.coalescer.deliverNow();
  deepEqual(f.out, ["10 member-join a"]);
  equal(f.clock.armedCount, 0);
  f.coalescer.deliverNow();
  equal(f.out.length, 1);
});

Deno.test("if a member crashes and returns at once at another address, both the failure and the join are delivered", () => {
  const f = fixture();
  f.emit("member-join", "a");
  f.clock.run(5_000);
  f.fail("a");
  f.coalescer.onEvent({ type: "member-join", members: [makeMember("a", 2, {}, 2)] });
  f.clock.run(10_000);
  deepEqual(f.out, ["1000 member-join a", "5000 member-failed a", "6000 member-join a"]);
  deepEqual(f.delivered.map(({ members }) => members[0]!.ip[3]), [1, 1, 2]);
});

Deno.test("a member that returns quickly causes an update for a new port or an added tag, but not if it is unchanged", () => {
  const before = makeMember("a", 0, { role: "web" });
  const cases = [
    [{ ...before }, []],
    [{ ...before, port: 2 }, ["member-update"]],
    [makeMember("a", 0, { role: "web", zone: "b" }), ["member-update"]],
  ];
  for (const [after, expected] of cases) {
    const { coalescer, delivered } = fixture();
    coalescer.onEvent({ type: "member-join", members: [before] });
    coalescer.deliverNow();
    coalescer.onEvent({ type: "member-failed", members: [before] });
    coalescer.onEvent({ type: "member-join", members: [after] });
    coalescer.deliverNow();
    deepEqual(delivered.slice(1).map(({ type }) => type), expected);
  }
});

Deno.test("MemberCoalescer.deliverNow() also delivers a verified crash", () => {
  const f = fixture();
  f.fail("a");
  f.coalescer.deliverNow();
  deepEqual(f.out, ["0 member-failed a"]);
});
