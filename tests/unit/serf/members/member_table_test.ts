import { deepEqual, equal, ok, throws } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { MemberStatus } from "../../../../lib/serf/members/member.ts";
import { MemberTable } from "../../../../lib/serf/members/member_table.ts";
import { encodeMeta } from "../../../../lib/serf/members/tags.ts";
import { ascii, liveMember, makeNode } from "../../../support/fakes/serf.ts";
import { cpuMsOf } from "../../../support/thread_cpu.ts";

const { alive, leaving, left, failed } = MemberStatus;

function names(members: readonly { name: string }[]): string[] {
  return members.map((member) => member.name);
}

Deno.test("MemberTable.add() copies address, versions, tags and status", () => {
  const table = new MemberTable(new SimClock(), () => {});
  const node = makeNode("a", "10.0.0.1", 7000, ascii("web"));
  const member = table.add(node, leaving, 9n);
  equal(table.get("a"), member);
  equal(member.address, node.address);
  equal(member.ip, node.ip);
  equal(member.port, 7000);
  deepEqual(member.versions, { pMin: 1, pMax: 5, pCur: 2, dMin: 2, dMax: 5, dCur: 5 });
  equal(member.tags.get("role"), "web");
  equal(member.status, leaving);
  equal(member.statusTime, 9n);
  throws(() => table.add(node, alive, 0n), { name: "AssertionError" });
});

Deno.test("MemberTable does not pick up a node's new address and tags until refresh() is called", () => {
  const table = new MemberTable(new SimClock(), () => {});
  const node = makeNode("a", "10.0.0.1", 7000, ascii("web"));
  table.add(node, alive, 0n);
  const member = liveMember(table, "a");
  const seen =
    () => [`${member.address}`, member.ip[3], member.port, member.versions.dCur, member.tags.get("role")];
  const moved = makeNode("a", "10.0.0.2", 7001, ascii("db"));
  node.versions = { ...node.versions, dCur: 3 };
  node.address = moved.address;
  node.meta = moved.meta;
  deepEqual(seen(), ["10.0.0.1:7000", 1, 7000, 5, "web"]);
  table.refresh(member, node);
  deepEqual(seen(), ["10.0.0.2:7001", 2, 7001, 3, "db"]);
});

Deno.test("MemberTable.all keeps the order in which members became known", () => {
  const table = new MemberTable(new SimClock(), () => {});
  for (const name of ["c", "a", "b"]) table.add(makeNode(name), alive, 0n);
  table.setStatus(table.get("a")!, failed);
  deepEqual(names(table.all), ["c", "a", "b"]);
  table.erase(table.get("a")!);
  deepEqual(names(table.all), ["c", "b"]);
  equal(table.get("a"), undefined);
});

Deno.test("MemberTable.revision increases with every visible change, and not otherwise", () => {
  const table = new MemberTable(new SimClock(), () => {});
  for (const name of ["a", "b"]) table.add(makeNode(name), alive, 0n);
  const [member, other] = [liveMember(table, "a"), liveMember(table, "b")];
  const before = table.revision;
  ok(0 < member.revision && member.revision < other.revision);
  table.note(member, { statusTime: 5n });
  table.setStatus(member, alive);
  equal(table.revision, before);
  table.setStatus(member, leaving);
  equal(table.revision, before + 1);
  equal(member.revision, before + 1);
  equal(other.revision < member.revision, true);
  table.refresh(other, makeNode("b", "127.0.0.1", 7946, ascii("y")));
  equal(other.revision, before + 2);
  table.erase(other);
  equal(table.revision, before + 3);
});

Deno.test("MemberTable.setStatus() records when a member failed, and keeps that time when the member is marked as left", () => {
  const clock = new SimClock();
  const table = new MemberTable(clock, () => {});
  table.add(makeNode("a"), alive, 0n);
  const member = liveMember(table, "a");
  table.setStatus(member, failed); // at time 0, which must not mean "unset"
  clock.runFor(100);
  table.setStatus(member, left);
  equal(member.goneMs, 0);
  table.setStatus(member, alive);
  table.setStatus(member, failed);
  equal(member.goneMs, 100);
});

Deno.test("MemberTable calls onGone for each member that fails or leaves", () => {
  const gone: string[] = [];
  const table = new MemberTable(new SimClock(), (member) => gone.push(`${member.name} ${member.status}`));
  const a = table.add(makeNode("a"), alive, 0n);
  table.setStatus(a, leaving);
  table.setStatus(a, left);
  table.setStatus(a, alive);
  table.setStatus(a, failed);
  deepEqual(gone, [`a ${left}`, `a ${failed}`]);
});

Deno.test("MemberTable replaces the record of a member, and leaves earlier records as they were", () => {
  const table = new MemberTable(new SimClock(), () => {});
  const old = table.add(makeNode("a"), alive, 1n);
  table.note(old, { statusTime: 5n });
  // This change also begins with the old record. It must not undo the first one.
  const gone = table.setStatus(old, failed);
  deepEqual([old.status, old.statusTime], [alive, 1n]);
  deepEqual([gone.status, gone.statusTime], [failed, 5n]);
  const moved = table.refresh(old, makeNode("a", "10.0.0.2"));
  deepEqual([table.get("a"), table.all, table.failed], [moved, [moved], [moved]]);
  equal(table.erase(old), moved);
});

Deno.test("MemberTable throws for a member that it does not have", () => {
  const table = new MemberTable(new SimClock(), () => {});
  const old = table.add(makeNode("a"), alive, 0n);
  table.erase(old);
  throws(() => table.setStatus(old, failed), { name: "AssertionError" });
});

Deno.test("MemberTable erases a failed member whose record was replaced by an equal one, as between simulated members", () => {
  const copy = <T extends object>(record: T): T =>
    Object.assign(Object.create(Object.getPrototypeOf(record)), record);
  class Copies<T extends object> extends Map<string, T> {
    override set(name: string, record: T): this {
      return super.set(name, copy(record));
    }
  }
  const table = new MemberTable(new SimClock(), () => {}, undefined, () => new Copies());
  const member = table.add(makeNode("a"), alive, 0n);
  table.setStatus(member, failed);
  table.erase(member);
  deepEqual(names(table.failed), []);
});

Deno.test("MemberTable keeps lists and counts consistent with the members, for any sequence of calls", async () => {
  const statuses = [alive, leaving, left, failed];
  const step = fc.record({ name: fc.constantFrom("a", "b", "c", "d", "e"), to: fc.nat(4) });
  await fc.assert(fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
    const table = new MemberTable(new SimClock(), () => {});
    for (const { name, to } of steps) {
      const member = table.get(name);
      if (member === undefined) table.add(makeNode(name), alive, 0n);
      else if (to === 4) table.erase(member);
      else table.setStatus(member, statuses[to]!);
    }
    const having = (status: MemberStatus) => names(table.all.filter((m) => m.status === status));
    for (const status of statuses) equal(table.count(status), having(status).length);
    deepEqual(names(table.failed).sort(), having(failed).sort());
    deepEqual(names(table.left).sort(), having(left).sort());
    equal(table.size, table.all.length);
  }));
});

Deno.test("MemberTable erases 100,000 members in time comparable to adding them", () => {
  const nodes = Array.from({ length: 100_000 }, (_, i) => makeNode(`n${i}`));
  const table = new MemberTable(new SimClock(), () => {});
  const addMs = cpuMsOf(() => nodes.forEach((node) => table.add(node, alive, 0n)));
  const eraseMs = cpuMsOf(() => {
    // Visits each index once, with large steps: 7919 and the number of nodes have no common factor.
    for (let i = 0; i < nodes.length; i++) table.erase(table.get(nodes[i * 7919 % nodes.length]!.name)!);
  });
  // The ratio is about 2. With a search through the list it would be above 100.
  ok(eraseMs <= 20 * addMs, `${eraseMs} ms against ${addMs} ms`);
});

Deno.test("MemberTable.isAllExtended is false while a standard member is alive or leaving", () => {
  const table = new MemberTable(new SimClock(), () => {});
  const extended = (name: string) => makeNode(name, "127.0.0.1", 7946, encodeMeta(new Map(), 5));
  table.add(extended("a"), alive, 0n);
  equal(table.isAllExtended, true);
  const standard = table.add(makeNode("b"), alive, 0n);
  for (const status of [alive, leaving, left, failed, alive]) {
    table.setStatus(standard, status);
    equal(table.isAllExtended, status === left || status === failed);
    equal(table.countStandard(status), 1);
  }
  table.refresh(standard, extended("b"));
  equal(table.isAllExtended, true);
  table.refresh(standard, makeNode("b"));
  equal(table.isAllExtended, false);
  const another = table.add(makeNode("c"), leaving, 0n);
  equal(table.isAllExtended, false);
  table.erase(another);
  table.erase(standard);
  equal(table.isAllExtended, true);
});

Deno.test("a member's record has the copies of services that its metadata advertises", () => {
  const copies = [{ service: "web", value: "80", state: "failing", weight: 100 }] as const;
  const node = makeNode("a", "127.0.0.1", 7946, encodeMeta(new Map(), 5, copies));
  deepEqual(new MemberTable(new SimClock(), () => {}).add(node, alive, 0n).copies, copies);
});

Deno.test("a member that refutes a leave does not count as having been gone", () => {
  const clock = new SimClock();
  const table = new MemberTable(clock, () => {});
  const member = table.add(makeNode("a"), alive, 0n);
  clock.runFor(100);
  table.setStatus(member, leaving);
  equal(table.setStatus(member, alive).goneMs, 0);
});
