import { deepEqual, equal } from "../../../support/assert.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { NODES_MAX } from "../../../../lib/memberlist/state/node_table.ts";
import type { SerfEvent } from "../../../../lib/serf/events.ts";
import { type MemberEvent, MemberStatus } from "../../../../lib/serf/members/member.ts";
import { NodeEvents } from "../../../../lib/serf/members/node_events.ts";
import { encodeMeta, encodeTags } from "../../../../lib/serf/members/tags.ts";
import { ascii, eventTexts, liveMember, makeNode, RecordingLogger } from "../../../support/fakes/serf.ts";
import { makeEngine } from "../../../support/fakes/serf_parts.ts";

const { alive, leaving, left, failed } = MemberStatus;

function fixture() {
  const clock = new SimClock();
  const logger = new RecordingLogger();
  const events: MemberEvent[] = [];
  const onEvent = (event: SerfEvent) => {
    if (event.type !== "user" && event.type !== "query") events.push(event);
  };
  const engine = makeEngine({ ports: { clock, logger }, onEvent });
  const { table, intentBuffer: buffer, memberClock } = engine;
  return { clock, logger, table, memberClock, buffer, events, nodeEvents: new NodeEvents(engine) };
}

Deno.test("D.2: a new node is an alive member, with an event and Serf's log line", () => {
  const f = fixture();
  f.nodeEvents.onJoin(makeNode("a", "10.1.2.3", 7946, ascii("web")));
  const member = f.table.get("a")!;
  equal(member.status, alive);
  equal(member.statusTime, 0n);
  equal(member.tags.get("role"), "web");
  deepEqual(eventTexts(f.events), ["member-join a"]);
  deepEqual(f.logger.lines, ["INFO serf: EventMemberJoin: a 10.1.2.3"]);
});

Deno.test("D.2: a new member takes its status time from a buffered intent, but starts as alive", () => {
  const f = fixture();
  f.buffer.upsert("a", 8n, 0);
  f.nodeEvents.onJoin(makeNode("a"));
  equal(f.table.get("a")!.status, alive);
  equal(f.table.get("a")!.statusTime, 8n);
  equal(f.buffer.size, 0);
});

Deno.test("D.2: a buffered intent is not applied again when the member is erased and joins again", () => {
  const f = fixture();
  f.buffer.upsert("a", 8n, 0);
  f.nodeEvents.onJoin(makeNode("a"));
  f.table.erase(f.table.get("a")!);
  f.nodeEvents.onJoin(makeNode("a"));
  equal(f.table.get("a")!.status, alive);
});

Deno.test("D.2: a node that memberlist reports as left is marked as left, even if its leave intent has not arrived", () => {
  const f = fixture();
  const node = makeNode("a");
  f.nodeEvents.onJoin(node);
  f.table.note(f.table.get("a")!, { statusTime: 8n });
  f.memberClock.witness(8n);
  node.status = NodeStatus.left;
  f.nodeEvents.onLeave(node);
  const member = f.table.get("a")!;
  equal(member.status, left);
  equal(member.statusTime, 9n, "the earliest Lamport time that the leave intent can have");
  equal(f.memberClock.time, 10n);
  deepEqual(eventTexts(f.events), ["member-join a", "member-leave a"]);
  equal(f.logger.lines[1], "INFO serf: EventMemberLeave: a 127.0.0.1");
});

Deno.test("D.2: a node that is dead without a leave intent has failed", () => {
  const f = fixture();
  const node = makeNode("a");
  f.nodeEvents.onJoin(node);
  node.status = NodeStatus.dead;
  f.nodeEvents.onLeave(node);
  equal(f.table.get("a")!.status, failed);
  deepEqual(eventTexts(f.events), ["member-join a", "member-failed a"]);
  equal(f.logger.lines[1], "INFO serf: EventMemberFailed: a 127.0.0.1");
});

Deno.test("D.2: a leaving member that disappears has left", () => {
  const f = fixture();
  f.nodeEvents.onJoin(makeNode("a"));
  f.table.setStatus(f.table.get("a")!, leaving);
  f.nodeEvents.onLeave(makeNode("a"));
  equal(f.table.get("a")!.status, left);
  deepEqual(eventTexts(f.events), ["member-join a", "member-leave a"]);
  equal(f.logger.lines[1], "INFO serf: EventMemberLeave: a 127.0.0.1");
});

Deno.test("D.2: a leave of a failed, left or unknown member changes nothing", () => {
  for (const status of [left, failed]) {
    const f = fixture();
    f.nodeEvents.onJoin(makeNode("a"));
    f.table.setStatus(f.table.get("a")!, status);
    f.nodeEvents.onLeave(makeNode("a"));
    f.nodeEvents.onLeave(makeNode("unknown"));
    equal(f.table.get("a")!.status, status);
    deepEqual(eventTexts(f.events), ["member-join a"]);
  }
});

Deno.test("D.2: a failed or left member that joins again is alive, with its new address and tags", () => {
  for (const status of [left, failed]) {
    const f = fixture();
    f.nodeEvents.onJoin(makeNode("a", "127.0.0.1", 7946, ascii("web")));
    const member = liveMember(f.table, "a");
    f.table.note(member, { statusTime: 4n });
    f.table.setStatus(member, status);
    f.nodeEvents.onJoin(makeNode("a", "127.0.0.9", 7999, ascii("db")));
    equal(member.status, alive);
    equal(member.statusTime, 4n);
    equal(`${member.address}`, "127.0.0.9:7999");
    equal(member.port, 7999);
    equal(member.tags.get("role"), "db");
    equal(f.table.failed.length + f.table.left.length, 0);
    deepEqual(eventTexts(f.events), ["member-join a", "member-join a"]);
  }
});

Deno.test("D.2: an update changes address, tags and versions, and not the status", () => {
  const f = fixture();
  f.nodeEvents.onJoin(makeNode("a"));
  f.table.setStatus(f.table.get("a")!, leaving);
  const node = makeNode("a", "127.0.0.2", 1, ascii("new"));
  node.versions = { ...node.versions, dCur: 4 };
  f.nodeEvents.onUpdate(node);
  const member = f.table.get("a")!;
  equal(member.status, leaving);
  equal(member.tags.get("role"), "new");
  equal(member.versions.dCur, 4);
  equal(`${member.address}`, "127.0.0.2:1");
  deepEqual(eventTexts(f.events), ["member-join a", "member-update a"]);
  equal(f.logger.lines[1], "INFO serf: EventMemberUpdate: a");
});

Deno.test("D.2: an update of a node that is not a member is a join: the node was pruned while it was alive", () => {
  const f = fixture();
  f.buffer.upsert("a", 8n, 0);
  f.nodeEvents.onUpdate(makeNode("a", "127.0.0.1", 7946, ascii("web")));
  const member = f.table.get("a")!;
  deepEqual([member.status, member.statusTime, member.tags.get("role")], [alive, 8n, "web"]);
  deepEqual(eventTexts(f.events), ["member-join a"]);
});

Deno.test("a member event has a copy of the member, which does not change", () => {
  const f = fixture();
  f.nodeEvents.onJoin(makeNode("a", "127.0.0.1", 7946, ascii("web")));
  const seen = f.events[0]!.members[0]!;
  f.nodeEvents.onUpdate(makeNode("a", "127.0.0.1", 8000, ascii("db")));
  f.table.setStatus(f.table.get("a")!, failed);
  equal(seen.status, alive);
  equal(seen.port, 7946);
  equal(seen.tags.get("role"), "web");
});

Deno.test("a node that memberlist evicts is erased", () => {
  const f = fixture();
  const node = makeNode("forged");
  f.nodeEvents.onJoin(node);
  f.nodeEvents.onEvicted(node);
  f.nodeEvents.onEvicted(node);
  equal(f.table.size, 0);
  deepEqual(f.logger.matching("Reap"), ["INFO serf: EventMemberReap: forged"]);
});

Deno.test("if the member table is full, a new member replaces the last one that failed, or else the last one that left", () => {
  const f = fixture();
  for (let i = 0; i < NODES_MAX; i++) f.table.add(makeNode(`n${i}`), alive, 0n);
  for (const name of ["n1", "n2", "n3"]) f.table.setStatus(f.table.get(name)!, failed);
  for (const name of ["n4", "n5", "n6"]) f.table.setStatus(f.table.get(name)!, left);
  f.nodeEvents.onJoin(makeNode("newcomer"));
  equal(f.table.size, NODES_MAX);
  equal(f.table.get("newcomer")!.status, alive);
  equal(f.table.get("n3"), undefined);
  equal(f.table.get("n1")!.status, failed);
  for (const name of ["a", "b", "c"]) f.nodeEvents.onJoin(makeNode(name));
  deepEqual(
    f.logger.matching("Reap"),
    ["n3", "n2", "n1", "n6"].map((name) => `INFO serf: EventMemberReap: ${name}`),
  );
});

Deno.test("an update causes no event if only the member's services or its extension level changed", () => {
  const tags = new Map([["role", "web"]]);
  const copies = [{ service: "db", value: "80", state: "failing", weight: 100 }] as const;
  const node = (meta: Uint8Array, port = 7946) => makeNode("a", "127.0.0.1", port, meta);
  const plain = node(encodeMeta(tags, 5));
  // These tags leave no room for the extension level, so a protocol version announces it.
  const full = node(encodeTags(new Map([["k", "v".repeat(505)]]), 5));
  const cases = [
    ["services", plain, node(encodeMeta(tags, 5, copies)), 0],
    ["level", plain, node(encodeTags(tags, 5)), 0],
    [
      "level in the versions",
      full,
      Object.assign(node(full.meta), { versions: { ...full.versions, pMin: 2 } }),
      0,
    ],
    ["services and address", plain, node(encodeMeta(tags, 5, copies), 7000), 1],
    ["tags", plain, node(encodeMeta(new Map([["role", "api"]]), 5)), 1],
    ["versions", plain, Object.assign(node(plain.meta), { versions: { ...plain.versions, dCur: 4 } }), 1],
  ] as const;
  for (const [change, before, after, updates] of cases) {
    const f = fixture();
    f.nodeEvents.onJoin(before);
    f.nodeEvents.onUpdate(after);
    equal(f.events.filter(({ type }) => type === "member-update").length, updates, change);
  }
});

Deno.test("a new member replaces no failed or left member while the table has room", () => {
  const f = fixture();
  for (const status of [failed, left, alive]) {
    f.nodeEvents.onJoin(makeNode(`n${status}`));
    f.table.setStatus(f.table.get(`n${status}`)!, status);
  }
  deepEqual(f.table.all.map(({ status }) => status), [failed, left, alive]);
});
