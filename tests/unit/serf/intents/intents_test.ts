import { deepEqual, equal } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { decodeLeave } from "../../../../lib/serf/intents/intent_messages.ts";
import { Intents } from "../../../../lib/serf/intents/intents.ts";
import { type MemberEvent, MemberStatus } from "../../../../lib/serf/members/member.ts";
import { NodeEvents } from "../../../../lib/serf/members/node_events.ts";
import { encodeMeta } from "../../../../lib/serf/members/tags.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { eventTexts, goneNode, liveMember, makeNode, RecordingLogger } from "../../../support/fakes/serf.ts";
import { makeEngine, partsFixture } from "../../../support/fakes/serf_parts.ts";

const { alive, leaving, left, failed } = MemberStatus;

function fixture(onUnknownLeft = (_name: string) => {}) {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const events: MemberEvent[] = [];
  const calls: string[] = [];
  const engine = makeEngine({
    ports: { clock, logger },
    memberlist: {
      liveNode: (name) => {
        calls.push(`restore ${name}`);
        return undefined;
      },
    },
    onUnknownLeft,
    onEvent: (event) => {
      if (event.type === "member-reap") calls.push(`prune ${event.members[0]!.name}`);
      else if (event.type !== "user" && event.type !== "query") events.push(event);
    },
  });
  const { table, memberClock, intentBuffer: buffer } = engine;
  const intents = new Intents(engine, new NodeEvents(engine), { onLeaving: () => {} });
  intents.announceJoin = () => void calls.push(`refute at ${memberClock.time}`);
  const add = (name: string, status: MemberStatus, statusTime = 0) => {
    const member = table.add(makeNode(name), alive, BigInt(statusTime));
    table.setStatus(member, status);
    return liveMember(table, name);
  };
  add("me", alive);
  return { clock, logger, memberClock, table, buffer, events, calls, engine, intents, add };
}

Deno.test("D.3: a join intent marks a leaving member as alive, and is passed on", () => {
  const f = fixture();
  const member = f.add("a", leaving, 5);
  equal(f.intents.onJoin(6n, "a"), true);
  equal(member.status, alive);
  equal(member.statusTime, 6n);
  deepEqual(f.events, []);
});

Deno.test("D.3: a join intent about a member that is not leaving does not change its status, but is passed on", () => {
  for (const status of [alive, left, failed]) {
    const f = fixture();
    const member = f.add("a", status, 5);
    equal(f.intents.onJoin(6n, "a"), true);
    equal(member.status, status);
    equal(member.statusTime, 6n);
  }
});

Deno.test("D.3: an intent that is not newer than the last one is dropped, but its Lamport time is witnessed", () => {
  const f = fixture();
  const member = f.add("a", alive, 5);
  equal(f.intents.onLeave(5n, "a", false), false);
  equal(f.intents.onLeave(4n, "a", true), false);
  equal(f.intents.onJoin(5n, "a"), false);
  equal(member.status, alive);
  equal(f.memberClock.time, 6n);
  deepEqual(f.calls, []);
});

Deno.test("D.3: a leave intent marks a live member as leaving, without an event", () => {
  const f = fixture();
  const member = f.add("a", alive);
  equal(f.intents.onLeave(7n, "a", false), true);
  equal(member.status, leaving);
  equal(member.statusTime, 7n);
  equal(f.memberClock.time, 8n);
  deepEqual(f.events, []);
});

Deno.test("D.3: a leave intent marks a failed member as left, emits an event, and is logged as forced", () => {
  const f = fixture();
  const member = f.add("a", failed);
  equal(f.intents.onLeave(7n, "a", false), true);
  f.clock.runFor(3_000);
  equal(member.status, left);
  deepEqual(eventTexts(f.events), ["member-leave a"]);
  equal(f.events[0]!.members[0]!.status, left);
  deepEqual(f.logger.lines, ["INFO serf: EventMemberLeave (forced): a 127.0.0.1"]);
  deepEqual(f.table.failed, []);
  deepEqual(f.table.left.map(({ name }) => name), ["a"]);
});

Deno.test("D.3: a newer leave intent about a leaving or left member does not change the status, and is passed on", () => {
  for (const status of [leaving, left]) {
    const f = fixture();
    const member = f.add("a", status, 3);
    equal(f.intents.onLeave(7n, "a", false), true);
    equal(member.status, status);
    equal(member.statusTime, 7n);
    deepEqual(f.events, []);
  }
});

Deno.test("D.3: prune erases a member with any status at once", () => {
  for (const status of [alive, leaving, left, failed]) {
    const f = fixture();
    f.add("a", status);
    equal(f.intents.onLeave(7n, "a", true), true);
    deepEqual(f.calls, ["prune a"]);
    equal(f.table.get("a"), undefined);
  }
});

Deno.test("D.3: after a prune, only a newer join intent makes a live node a member again", () => {
  const f = fixture();
  f.add("a", alive, 5);
  f.intents.onLeave(7n, "a", true);
  f.calls.length = 0;
  equal(f.intents.onLeave(7n, "a", true), false);
  equal(f.intents.onJoin(6n, "a"), false);
  equal(f.intents.onJoin(7n, "a"), false);
  deepEqual(f.calls, []);
  equal(f.intents.onJoin(8n, "a"), true);
  deepEqual(f.calls, ["restore a"]);
});

Deno.test("D.3: the local node refutes a leave about itself with a newer join, and does not pass it on", () => {
  const f = fixture();
  equal(f.intents.onLeave(50n, "me", false), false);
  // HashiCorp's agents do the same: they refute a leave at time 50 with a join at time 51.
  deepEqual(f.calls, ["refute at 51"]);
  equal(f.table.get("me")!.status, alive);
  deepEqual(f.logger.lines, ["DEBUG serf: Refuting an older leave intent"]);
});

Deno.test("D.3: the local node refutes a leave with the same Lamport time as its last join, but ignores an older one", () => {
  const f = fixture();
  f.memberClock.witness(50n);
  f.table.note(f.table.get("me")!, { statusTime: 50n });
  equal(f.intents.onLeave(49n, "me", false), false);
  deepEqual(f.calls, []);
  equal(f.intents.onLeave(50n, "me", false), false);
  deepEqual(f.calls, ["refute at 51"]);
});

Deno.test("D.3: the local node refutes a prune like any other leave", () => {
  const f = fixture();
  equal(f.intents.onLeave(50n, "me", true), false);
  deepEqual(f.calls, ["refute at 51"]);
  equal(f.table.get("me")!.status, alive);
});

Deno.test("D.3: the local node refutes a push/pull that gives it a newer status time than it has announced", () => {
  const f = fixture();
  f.memberClock.witness(50n);
  f.table.note(f.table.get("me")!, { statusTime: 50n });
  f.intents.onOwnStatusTime(49n);
  f.intents.onOwnStatusTime(50n);
  deepEqual(f.calls, []);
  f.intents.onOwnStatusTime(51n);
  deepEqual(f.calls, ["refute at 52"]);
  f.engine.state = "leaving";
  f.intents.onOwnStatusTime(60n);
  deepEqual(f.calls, ["refute at 52"]);
});

Deno.test("D.3: the local node's own leave intent marks it as leaving, but does not erase it, even with prune", () => {
  const f = fixture();
  f.engine.state = "leaving";
  equal(f.intents.onLeave(50n, "me", true), true);
  equal(f.table.get("me")!.status, leaving);
  deepEqual(f.calls, []);
});

Deno.test("D.3: a peer accepts the local node's leave, even if a push/pull has raised the node's status time there by one", () => {
  const peer = fixture();
  const local = fixture();
  for (const { memberClock } of [peer, local]) memberClock.witness(4n);
  // The record of the local node at the peer.
  const member = peer.add("a", alive, 4);
  equal(peer.intents.onJoin(5n, "a"), true);
  local.add("other", alive);
  local.engine.state = "leaving";
  local.intents.announceLeave("me", false, 1_000, () => {});
  equal(peer.intents.onLeave(local.table.get("me")!.statusTime, "a", false), true);
  equal(member.status, leaving);
});

Deno.test("D.3: intents about unknown nodes are stored; only stored ones are passed on", () => {
  const f = fixture();
  equal(f.intents.onJoin(5n, "x"), true);
  equal(f.intents.onLeave(5n, "x", false), false);
  equal(f.intents.onLeave(6n, "x", true), true);
  equal(f.intents.onLeave(6n, "x", true), false);
  deepEqual(f.calls, ["restore x"]);
  equal(f.memberClock.time, 7n);
  equal(f.buffer.take("x", 0), 6n);
});

Deno.test("D.1: an intent whose Lamport time the clock refuses changes nothing", () => {
  const f = fixture();
  const member = f.add("a", alive);
  equal(f.intents.onLeave(2n ** 64n - 1n, "a", true), false);
  equal(f.intents.onJoin(2n ** 64n - 1n, "x"), false);
  equal(member.status, alive);
  equal(f.buffer.size, 0);
  equal(f.memberClock.time, 0n);
});

Deno.test("a force-leave still works after intents have pushed the member's Lamport time to 2^64-1", () => {
  const f = fixture();
  const member = f.add("a", alive);
  f.intents.onJoin(2n ** 63n, "a");
  f.intents.onJoin(2n ** 64n - 2n, "a");
  equal(f.intents.onJoin(f.memberClock.time, "a"), true, "2^64-1");
  equal(f.intents.onLeave(f.memberClock.time, "a", false), true, "0");
  equal(member.status, leaving);
  equal(f.intents.onJoin(2n ** 64n - 2n, "a"), false, "the first join, again");
  equal(member.status, leaving);
});

Deno.test("D.3: the newest intent decides the status, in any order of arrival and with duplicates", async () => {
  const intent = fc.record({ lTime: fc.bigInt({ min: 1n, max: 30n }), isLeave: fc.boolean() });
  await fc.assert(fc.property(fc.uniqueArray(intent, { selector: (i) => i.lTime, minLength: 1 }), (all) => {
    const newest = all.reduce((a, b) => a.lTime > b.lTime ? a : b);
    for (const order of [all, [...all].reverse(), [...all, ...all]]) {
      const f = fixture();
      const member = f.add("a", alive);
      for (const { lTime, isLeave } of order) {
        if (isLeave) f.intents.onLeave(lTime, "a", false);
        else f.intents.onJoin(lTime, "a");
      }
      equal(member.status, newest.isLeave ? leaving : alive);
      equal(member.statusTime, newest.lTime);
    }
  }));
});

Deno.test("a newer intent about an unknown node replaces the stored one, even if the Lamport clock wrapped around in between", () => {
  const f = fixture();
  f.memberClock.witness(2n ** 63n);
  equal(f.intents.onLeave(2n ** 64n - 1n, "a", false), true);
  equal(f.intents.onJoin(0n, "a"), true);
  equal(f.buffer.take("a", 0), 0n);
});

/** The leave messages that wait to be gossiped. */
function queuedLeaves(f: ReturnType<typeof partsFixture>) {
  return f.queued().map((message) => decodeLeave(message, 1, message.length));
}

Deno.test("a leave is repeated for a peer that missed it, but only if the member's last intent was a leave", () => {
  const f = partsFixture(["alive", "failed", "returned", "left"]);
  f.nodeEvents.onLeave(goneNode("failed", NodeStatus.dead));
  for (const name of ["returned", "left"]) {
    f.intents.onLeave(5n, name, false);
    f.nodeEvents.onLeave(goneNode(name, NodeStatus.left));
  }
  // The member is still listed as left, because its `alive` message has not arrived yet.
  f.intents.onJoin(6n, "returned");
  for (const name of ["me", "alive", "failed", "returned", "unknown", "left"]) f.intents.repeatLeave(name);
  deepEqual(queuedLeaves(f), [{ lTime: 5n, node: "left", prune: false }]);
});

Deno.test("D.8: a leave from a push/pull is gossiped only for a failed member, and not if one of HashiCorp's agents has failed", () => {
  const cases = [[failed, left, 1], [alive, left, 0], [failed, failed, 0]] as const;
  for (const [status, standardStatus, gossiped] of cases) {
    const f = partsFixture(["a", "standard"]);
    const extendedMeta = encodeMeta(new Map(), 5);
    for (const name of ["me", "a"]) f.nodeEvents.onUpdate(makeNode(name, "127.0.0.1", 7946, extendedMeta));
    f.table.setStatus(f.table.get("a")!, status);
    f.table.setStatus(f.table.get("standard")!, standardStatus);
    f.intents.onListedLeft(5n, "a");
    equal(queuedLeaves(f).length, gossiped, `${status} ${standardStatus}`);
  }
});

Deno.test("a leave of an unknown node is reported once, and not after a newer join", () => {
  const reported: string[] = [];
  const f = fixture((name) => void reported.push(name));
  f.intents.onJoin(6n, "returned");
  for (const name of ["left", "left", "returned"]) f.intents.onLeave(5n, name, false);
  deepEqual(reported, ["left"]);
});

Deno.test("a repair is requested for a member that is still leaving 3 s after its leave intent", () => {
  const f = partsFixture(["a"]);
  const checked: string[] = [];
  f.memberlist.repair = ({ reason, about }) => void checked.push(`${reason} ${about.name}`);
  f.intents.onLeave(5n, "a", false);
  f.clock.runFor(3_000);
  deepEqual(checked, ["leaving a"]);
});

Deno.test("a leaving node gossips a force-leave, even if only one other member is alive", () => {
  const f = partsFixture(["alive", "failed"]);
  f.nodeEvents.onLeave(goneNode("failed", NodeStatus.dead));
  f.engine.state = "leaving";
  f.intents.onLeave(5n, "me", false);
  f.intents.announceLeave("failed", false, 1_000, () => {});
  deepEqual(queuedLeaves(f), [{ lTime: 6n, node: "failed", prune: false }]);
});

Deno.test("after each failure, a member has 3 s to refute a leave intent, and more intents do not extend that time", () => {
  const f = partsFixture(["a"]);
  for (const lTime of [10n, 20n]) {
    f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
    f.intents.onLeave(lTime, "a", false);
    f.clock.runFor(2_999);
    f.intents.onLeave(lTime + 1n, "a", false);
    equal(f.view()["a"], "failed");
    f.clock.runFor(1);
    equal(f.view()["a"], "left");
    f.nodeEvents.onJoin(makeNode("a"));
  }
});

Deno.test("a failed member stays erased if it is pruned while it has time to refute a leave message", () => {
  const f = fixture();
  f.add("a", failed);
  f.intents.onLeave(5n, "a", false);
  f.intents.onLeave(6n, "a", true);
  f.clock.runFor(3_000);
  equal(f.table.get("a"), undefined);
  deepEqual(eventTexts(f.events), ["member-leave a"]);
});
