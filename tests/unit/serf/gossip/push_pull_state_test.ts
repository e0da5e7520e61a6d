import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import { decodePushPull, encodePushPull, type PushPullState } from "../../../support/serf_messages.ts";
import { decodeJoin, decodeLeave } from "../../../../lib/serf/intents/intent_messages.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { encodeMeta } from "../../../../lib/serf/members/tags.ts";
import { runToEnd } from "../../../../lib/base/sliced_work.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { ascii, eventTexts, goneNode, makeNode } from "../../../support/fakes/serf.ts";
import { encoded, partsFixture } from "../../../support/fakes/serf_parts.ts";

/** An encoded state. Fields that are not given are 0 or empty. */
function stateOf(state: Partial<PushPullState>): Uint8Array {
  const nothing = {
    lTime: 0n,
    statusLTimes: new Map(),
    leftMembers: [],
    eventLTime: 0n,
    events: [],
    queryLTime: 0n,
  };
  return encoded((writer) => encodePushPull(writer, { ...nothing, ...state }));
}

/** Merges a peer's state without a pause. */
function learn(f: ReturnType<typeof partsFixture>, bytes: Uint8Array, join: boolean): void {
  runToEnd(f.states.merge(bytes, join));
}

/** Also waits until the leaves in the state stand. */
function learnLeaves(f: ReturnType<typeof partsFixture>, bytes: Uint8Array): void {
  learn(f, bytes, false);
  f.clock.runFor(3_000);
}

Deno.test("D.8: the state lists the three clocks, the members that left, and each member's status time (minus one if it left)", () => {
  const f = partsFixture(["a", "b"]);
  for (let i = 0; i < 7; i++) f.memberClock.increment();
  f.queryClock.increment();
  f.intents.onLeave(5n, "a", false);
  f.table.setStatus(f.table.get("a")!, MemberStatus.left);
  const bytes = f.states.encode();
  equal(bytes[0], 2);
  const state = decodePushPull(bytes, 1, bytes.length);
  equal(state.lTime, 7n);
  equal(state.eventLTime, 0n);
  equal(state.queryLTime, 1n);
  deepEqual([...state.statusLTimes], [["me", 0n], ["a", 4n], ["b", 0n]]);
  deepEqual(state.leftMembers, ["a"]);
});

Deno.test("D.8: the state includes all 512 event slots, even the empty ones", () => {
  const f = partsFixture();
  const bytes = f.states.encode();
  equal(bytes.length >= 580 && bytes.length <= 620, true, `${bytes.length} bytes`);
  f.eventBuffer.record(515n, "deploy", ascii("v1"));
  const full = f.states.encode();
  const { events } = decodePushPull(full, 1, full.length);
  equal(events.length, 512);
  deepEqual(events[3], { lTime: 515n, events: [{ name: "deploy", payload: ascii("v1") }] });
  equal(events.filter((slot) => slot !== null).length, 1);
});

Deno.test("D.8: after a push/pull, the local clocks are not behind the peer's clocks; a peer's clock of 0 is ignored", () => {
  const f = partsFixture();
  learn(f, stateOf({ lTime: 10n, eventLTime: 20n, queryLTime: 30n }), false);
  equal(f.memberClock.time, 10n);
  equal(f.eventClock.time, 20n);
  equal(f.queryClock.time, 30n);
  learn(f, stateOf({}), false);
  equal(f.memberClock.time, 10n);
});

Deno.test("D.8: a live member that a peer lists as left is marked as leaving, until a newer join intent arrives", () => {
  for (const [joinTime, before, after] of [[20n, "leaving", "left"], [22n, "alive", "failed"]] as const) {
    const f = partsFixture(["a"]);
    learn(f, stateOf({ leftMembers: ["a"], statusLTimes: new Map([["a", 20n]]) }), false);
    f.intents.onJoin(joinTime, "a");
    equal(f.view()["a"], before);
    f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
    equal(f.view()["a"], after);
  }
});

Deno.test("D.8: a push/pull stops listing a member as left once a newer join intent has arrived", () => {
  const one = partsFixture(["a"]);
  const other = partsFixture(["a"]);
  one.intents.onLeave(5n, "a", false);
  one.nodeEvents.onLeave(goneNode("a", NodeStatus.left));
  one.intents.onJoin(6n, "a");
  // The other member was cut off since before the leave.
  other.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
  learnLeaves(other, one.states.encode());
  deepEqual([one.view()["a"], other.view()["a"]], ["left", "failed"]);
});

/** The member "a" has left with incarnation 1, and has returned with incarnation 2 and a join message of time 8. */
function afterReturn() {
  // The member "hashicorp" has no extension level after its tags.
  const f = partsFixture(["a", "hashicorp"]);
  f.intents.onLeave(5n, "a", false);
  f.nodeEvents.onLeave(goneNode("a", NodeStatus.left));
  f.nodeEvents.onJoin(Object.assign(makeNode("a"), { incarnation: 2 }));
  f.intents.onJoin(8n, "a");
  return f;
}

Deno.test("D.8: a member that returned and then crashed stays failed, even if HashiCorp's agents still list it as left", () => {
  // Such an agent takes over the time of the join message, and each push/pull among them adds one.
  for (const time of [8n, 30n]) {
    for (const isBeforeCrash of [false, true]) {
      const f = afterReturn();
      const hear = () => {
        f.nodeEvents.onListedLeft("a", 1);
        learnLeaves(f, stateOf({ leftMembers: ["a"], statusLTimes: new Map([["a", time]]) }));
      };
      if (isBeforeCrash) hear();
      f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
      hear();
      equal(f.view()["a"], "failed");
    }
  }
});

Deno.test("D.8: in a cluster with HashiCorp's agents, a member that has returned can still leave again, or be forced to", () => {
  const missed = afterReturn();
  const forced = afterReturn();
  for (const f of [missed, forced]) f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
  missed.nodeEvents.onListedLeft("a", 2);
  learnLeaves(missed, stateOf({ leftMembers: ["a"], statusLTimes: new Map([["a", 10n]]) }));
  forced.intents.onLeave(10n, "a", false);
  forced.clock.runFor(3_000);
  deepEqual([missed.view()["a"], forced.view()["a"]], ["left", "left"]);
});

Deno.test("D.8: a leave learned from a push/pull is not gossiped in a cluster with HashiCorp's agents", () => {
  const f = partsFixture(["a", "hashicorp"]);
  f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
  learn(f, stateOf({ leftMembers: ["a"], statusLTimes: new Map([["a", 8n]]) }), false);
  deepEqual(f.queued(), []);
});

Deno.test("D.8: a leave that this side of a partition has missed is gossiped once", () => {
  const f = partsFixture(["a"]);
  const meta = encodeMeta(new Map(), 5);
  for (const member of f.table.all) f.table.refresh(member, makeNode(member.name, "127.0.0.1", 7946, meta));
  f.table.setStatus(f.table.get("a")!, MemberStatus.failed);
  const state = stateOf({ leftMembers: ["a"], statusLTimes: new Map([["a", 20n]]) });
  learn(f, state, false);
  learn(f, state, false);
  const [leave, ...more] = f.queued();
  equal(more.length, 0);
  deepEqual([leave![0], decodeLeave(leave!, 1, leave!.length)], [0, { lTime: 21n, node: "a", prune: false }]);
});

Deno.test("D.8: a failed member that a peer lists as leaving or left is marked as left, with the peer's status time", () => {
  for (const hasLeft of [false, true]) {
    const one = partsFixture(["a"]);
    const other = partsFixture(["a"]);
    one.intents.onLeave(5n, "a", false);
    if (hasLeft) one.table.setStatus(one.table.get("a")!, MemberStatus.left);
    other.intents.onJoin(4n, "a");
    other.table.setStatus(other.table.get("a")!, MemberStatus.failed);
    learnLeaves(other, one.states.encode());
    equal(other.view()["a"], "left");
    equal(other.table.get("a")!.statusTime, 5n);
  }
});

Deno.test("D.8: a member that returned and then failed stays failed, even if a peer has missed its return", () => {
  const one = partsFixture(["a"]);
  const other = partsFixture(["a"]);
  one.intents.onLeave(5n, "a", false);
  one.table.setStatus(one.table.get("a")!, MemberStatus.left);
  other.intents.onJoin(6n, "a");
  other.table.setStatus(other.table.get("a")!, MemberStatus.failed);
  for (const isTold of [false, true]) {
    // In the second round, the peer knows the join message, but not yet that the member is alive.
    if (isTold) one.intents.onJoin(6n, "a");
    learnLeaves(other, one.states.encode());
    equal(other.view()["a"], "failed");
  }
});

Deno.test("D.8: a member that left is marked as failed if a peer saw it return and then fail", () => {
  const one = partsFixture(["a"]);
  const other = partsFixture(["a"]);
  one.intents.onJoin(6n, "a");
  one.table.setStatus(one.table.get("a")!, MemberStatus.failed);
  other.intents.onLeave(7n, "a", false);
  other.table.setStatus(other.table.get("a")!, MemberStatus.left);
  learnLeaves(other, one.states.encode());
  equal(other.view()["a"], "left", "the leave is newer");
  one.intents.onJoin(8n, "a");
  learnLeaves(other, one.states.encode());
  equal(other.view()["a"], "failed");
  equal(other.table.get("a")!.statusTime, 8n);
  deepEqual(eventTexts(other.events), ["member-failed a"]);
});

Deno.test("D.8: the status time of a member that left on both sides does not increase with each push/pull", () => {
  const [one, other] = [partsFixture(["a"]), partsFixture(["a"])];
  for (const f of [one, other]) {
    f.intents.onLeave(5n, "a", false);
    f.table.setStatus(f.table.get("a")!, MemberStatus.left);
  }
  for (let i = 0; i < 10; i++) {
    learn(one, other.states.encode(), false);
    learnLeaves(other, one.states.encode());
  }
  for (const f of [one, other]) {
    equal(f.table.get("a")!.statusTime, 5n);
    equal(f.memberClock.time, 6n);
    equal(f.view()["a"], "left");
  }
});

Deno.test("D.8: a failed member that a peer lists as left causes a member-leave event, and is not pruned", () => {
  const f = partsFixture(["a"]);
  f.table.setStatus(f.table.get("a")!, MemberStatus.failed);
  learnLeaves(f, stateOf({ leftMembers: ["a"] }));
  deepEqual(f.view(), { me: "alive", a: "left" });
  deepEqual(eventTexts(f.events), ["member-leave a"]);
});

Deno.test("D.8: the status time of a member that the peer does not list as left counts as a join intent", () => {
  const f = partsFixture(["a"]);
  f.intents.onLeave(4n, "a", false);
  learn(f, stateOf({ statusLTimes: new Map([["a", 5n], ["unknown", 6n]]) }), false);
  equal(f.table.get("a")!.status, MemberStatus.alive);
  equal(f.memberClock.time, 7n);
});

Deno.test("intents and events from a push/pull are not gossiped", () => {
  const f = partsFixture(["a"]);
  learn(
    f,
    stateOf({
      leftMembers: ["a", "x"],
      statusLTimes: new Map([["a", 5n], ["y", 6n]]),
      events: [{ lTime: 3n, events: [{ name: "e", payload: null }] }],
    }),
    true,
  );
  deepEqual(f.queued(), []);
});

Deno.test("D.8: the local node gossips a join intent to refute a push/pull that lists it as left", () => {
  const f = partsFixture();
  learn(f, stateOf({ leftMembers: ["me"], statusLTimes: new Map([["me", 40n]]) }), true);
  const [join, ...more] = f.queued();
  equal(more.length, 0);
  deepEqual([join![0], decodeJoin(join!, 1, join!.length)], [1, { lTime: 42n, node: "me" }]);
  deepEqual(f.view(), { me: "alive" });
  equal(f.table.get("me")!.statusTime > 41, true);
});

Deno.test("D.8: the peer's events are delivered once; nil slots and any number of slots are accepted", () => {
  const f = partsFixture();
  const slot = (lTime: bigint, ...names: string[]) => ({
    lTime,
    events: names.map((name) => ({ name, payload: null })),
  });
  learn(f, stateOf({ events: [null, slot(3n, "a", "b"), null, slot(4n, "a")], eventLTime: 5n }), false);
  learn(f, stateOf({ events: [slot(3n, "b", "c")] }), false);
  deepEqual(f.eventBuffer.slots[3]!.entries.map(({ name }) => name), ["a", "b", "c"]);
  deepEqual(f.eventBuffer.slots[4]!.entries.map(({ name }) => name), ["a"]);
});

Deno.test("D.8: after a join that ignores old events, events older than the peer's clock are dropped, even in later push/pulls", () => {
  const f = partsFixture();
  const old = { lTime: 8n, events: [{ name: "old", payload: null }] };
  const fresh = { lTime: 9n, events: [{ name: "new", payload: null }] };
  const endJoin = f.states.beginJoin("skips");
  learn(f, stateOf({ eventLTime: 9n, events: [old, fresh] }), true);
  endJoin();
  equal(f.eventBuffer.slots[8], undefined);
  equal(f.eventBuffer.slots[9]!.entries.length, 1);
  learn(f, stateOf({ eventLTime: 10n, events: [old] }), false);
  equal(f.eventBuffer.slots[8], undefined);
});

Deno.test("D.8: old events from a push/pull are delivered, except in a join that ignores them", () => {
  const f = partsFixture();
  const events = [{ lTime: 8n, events: [{ name: "old", payload: null }] }];
  const endJoin = f.states.beginJoin("skips");
  learn(f, stateOf({ eventLTime: 9n, events }), false);
  endJoin();
  learn(f, stateOf({ eventLTime: 9n, events: [{ lTime: 7n, events: events[0]!.events }] }), true);
  equal(f.eventBuffer.slots[8]!.entries.length, 1);
  equal(f.eventBuffer.slots[7]!.entries.length, 1);
});

Deno.test("D.8: a state of 5 000 names and 500 events is merged in more than 5 000 steps", () => {
  const f = partsFixture();
  const names = Array.from({ length: 5_000 }, (_, i) => `n${i}`);
  const events = Array.from({ length: 500 }, (_, i) => ({
    lTime: BigInt(i + 1),
    events: [{ name: "e", payload: null }],
  }));
  const state = stateOf({
    statusLTimes: new Map(names.map((name) => [name, 3n])),
    leftMembers: names.slice(0, 2_500),
    events,
  });
  let steps = 0;
  for (const _ of f.states.merge(state, false)) steps++;
  ok(steps > 5_000, `${steps} steps`);
  equal(f.eventBuffer.slots[500]!.entries.length, 1);
});

Deno.test("D.8: empty and malformed states, and other types, are refused, and nothing is merged", () => {
  const f = partsFixture(["a"]);
  throws(() => learn(f, new Uint8Array(0), true), {
    name: "WireError",
    message: "Remote state is zero bytes",
  });
  throws(() => learn(f, ascii("\x01abc"), true), {
    name: "WireError",
    message: "Remote state has bad type prefix: 1",
  });
  const whole = stateOf({ lTime: 99n, leftMembers: ["a"], statusLTimes: new Map([["a", 7n]]) });
  for (let length = 1; length < whole.length; length++) {
    throws(() => learn(f, whole.subarray(0, length), true), { name: "WireError" });
  }
  deepEqual(f.view(), { me: "alive", a: "alive" });
  equal(f.memberClock.time, 0n);
});

Deno.test("D.8: a node merges the encoded state of another", () => {
  const one = partsFixture(["none", "gone"]);
  one.nodeEvents.onLeave(goneNode("gone", NodeStatus.left));
  one.eventBuffer.record(3n, "deploy", ascii("v1"));
  const other = partsFixture(["gone"]);
  other.table.setStatus(other.table.get("gone")!, MemberStatus.failed);
  learnLeaves(other, one.states.encode());
  equal(other.view()["gone"], "left");
  equal(other.eventClock.time, 4n);
  deepEqual(other.eventBuffer.slots[3]!.entries, [{ name: "deploy", payload: ascii("v1") }]);
});

Deno.test("D.8: if a name occurs twice, its last status time counts, even if it is not the newest", () => {
  // {StatusLTimes: {a: first, a: second}}. A Map cannot have a key twice.
  const twice = (first: number, second: number) =>
    Uint8Array.of(2, 0x81, 0xac, ...ascii("StatusLTimes"), 0x82, 0xa1, 0x61, first, 0xa1, 0x61, second);
  const f = partsFixture(["a"]);
  f.intents.onJoin(5n, "a");
  f.memberClock.witness(100n);
  learn(f, twice(9, 5), false);
  equal(f.table.get("a")!.statusTime, 5n);
  learn(f, twice(5, 9), false);
  equal(f.table.get("a")!.statusTime, 9n);
});

Deno.test("D.8: the status time of a member that left is applied even if StatusLTimes precedes LeftMembers", () => {
  // {StatusLTimes: {a: 5}, LeftMembers: [a]}
  const bytes = Uint8Array.of(
    ...[2, 0x82, 0xac, ...ascii("StatusLTimes"), 0x81, 0xa1, 0x61, 5],
    ...[0xab, ...ascii("LeftMembers"), 0x91, 0xa1, 0x61],
  );
  const f = partsFixture(["a"]);
  f.intents.onJoin(5n, "a");
  f.table.setStatus(f.table.get("a")!, MemberStatus.failed);
  f.memberClock.witness(100n);
  learnLeaves(f, bytes);
  equal(f.view()["a"], "left");
  equal(f.table.get("a")!.statusTime, 6n);
});

Deno.test("D.8: a status time advances the clock even if it is already known", () => {
  const f = partsFixture(["a"]);
  f.table.note(f.table.get("a")!, { statusTime: 40n });
  learn(f, stateOf({ statusLTimes: new Map([["a", 40n]]) }), false);
  equal(f.memberClock.time, 41n);
});

Deno.test("D.8: a join that ignores old events also drops old events that another peer sends during the merge", () => {
  const f = partsFixture();
  const events = [{ lTime: 5n, events: [{ name: "old", payload: null }] }];
  const statusLTimes = new Map([["a", 1n], ["b", 1n]]);
  f.states.beginJoin("skips");
  const join = f.states.merge(stateOf({ lTime: 2n, eventLTime: 9n, statusLTimes, events }), true);
  while (f.eventClock.time === 0n) join.next();
  learn(f, stateOf({ eventLTime: 9n, events }), false);
  runToEnd(join);
  equal(f.eventBuffer.slots.every((slot) => slot === undefined), true);
});

Deno.test("a join intent overrides an earlier leave, even if the Lamport clock wrapped around in between", () => {
  const f = partsFixture(["a"]);
  f.memberClock.witness(2n ** 63n);
  f.intents.onLeave(2n ** 64n - 3n, "a", false);
  equal(f.view()["a"], "leaving");
  learn(f, stateOf({ lTime: 3n, statusLTimes: new Map([["a", 2n]]) }), false);
  equal(f.view()["a"], "alive");
  equal(f.table.get("a")!.statusTime, 2n);
});

Deno.test("events are merged in order of Lamport time, even when the clock wraps around", () => {
  const f = partsFixture();
  f.eventClock.witness(2n ** 63n);
  f.eventClock.witness(2n ** 64n - 3n);
  const events = [[0n, "after"], [2n ** 64n - 1n, "before"]] as const;
  learn(
    f,
    stateOf({ events: events.map(([lTime, name]) => ({ lTime, events: [{ name, payload: null }] })) }),
    false,
  );
  f.clock.runFor(0);
  deepEqual(f.heardEvents.map(({ name }) => name), ["before", "after"]);
});
