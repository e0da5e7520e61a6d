import { deepEqual, equal, notEqual } from "../../support/assert.ts";
import { fc } from "../../support/property.ts";
import { SerfCluster } from "../../../lib/sim/serf_cluster.ts";
import { SharedRecordMap, SharedRecords } from "../../../lib/sim/shared_records.ts";

interface Row {
  readonly name: string;
  readonly value: number;
}

Deno.test("SharedRecordMap behaves like a Map, for any sequence of calls in several tables", async () => {
  const step = fc.record({
    table: fc.nat(2),
    name: fc.constantFrom(...Array.from({ length: 90 }, (_, i) => `n${i}`)),
    value: fc.option(fc.nat(40), { nil: undefined }),
  });
  await fc.assert(fc.property(fc.array(step, { maxLength: 300 }), (steps) => {
    const shared = new SharedRecords<Row>();
    const tables = [0, 1, 2].map((i) => ({
      map: new SharedRecordMap(shared, `n${i}`),
      model: new Map<string, Row>(),
    }));
    for (const { table, name, value } of steps) {
      const { map, model } = tables[table]!;
      if (value === undefined) equal(map.delete(name), model.delete(name));
      else for (const each of [map, model]) each.set(name, { name, value });
    }
    for (const { map, model } of tables) {
      equal(map.size, model.size);
      deepEqual(map.values(), [...model.values()]);
      for (let i = 0; i < 91; i++) deepEqual(map.get(`n${i}`), model.get(`n${i}`));
    }
  }));
});

Deno.test("SharedRecordMap shares equal records between members, except for a member's record of itself", () => {
  const shared = new SharedRecords<Row>();
  const [a, b, c] = ["a", "b", "c"].map((name) => new SharedRecordMap(shared, name));
  for (const map of [a!, b!, c!]) map.set("b", { name: "b", value: 1 });
  equal(a!.get("b"), c!.get("b"));
  notEqual(a!.get("b"), b!.get("b"));
});

Deno.test("simulated members that know each other share their records, until something changes", () => {
  const cluster = new SerfCluster({ seed: 1, size: 60, checked: false });
  cluster.formAtOnce();
  const records = (name: string) => {
    const observers = cluster.running.filter((node) => node.name !== name);
    return [
      new Set(observers.map(({ memberlist }) => memberlist.node(name))).size,
      new Set(observers.map(({ life }) => life.serf.member(name))).size,
    ];
  };
  // The revisions of Serf's records depend on the order of the members. Each member begins with itself.
  deepEqual(records("n30"), [1, 2]);
  cluster.node(30).crash();
  cluster.runFor(20_000);
  for (const count of records("n30")) equal(count > 2, true);
  deepEqual(records("n31"), [2, 2]);
});
