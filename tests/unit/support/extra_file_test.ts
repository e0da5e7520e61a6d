import { listOf, NUMBER, objectOf, TEXT } from "../../../lib/base/schema.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimDisk } from "../../../lib/sim/sim_storage.ts";
import { ExtraFile } from "../../../lib/support/extra_file.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";

const VALUE = objectOf({ name: TEXT, sizes: listOf(NUMBER) });

function diskWith(...lines) {
  const disk = new SimDisk();
  disk.replace(new TextEncoder().encode(["serf-extra 1", ...lines, ""].join("\n")));
  return disk;
}

const open = (disk, lines = []) =>
  new ExtraFile(disk.open(), new SimClock(), { log: (_, text) => lines.push(text) });

Deno.test("A stored value is accepted with missing or unknown fields, but not with a field of the wrong type", () => {
  const extras = open(
    diskWith('{"key":"a","value":{"name":"x","later":1}}', '{"key":"b","value":{"sizes":["1"]}}'),
  );
  deepEqual(["a", "b", "c"].map((key) => extras.get(key, VALUE)), [
    { name: "x", sizes: [] },
    undefined,
    undefined,
  ]);
});

Deno.test("The keys of a later release survive a rewrite, and deleted keys do not", () => {
  const later = '{"key":"later","value":{"deep":[1]},"since":2}';
  const disk = diskWith(later, "damaged", '{"key":"a","value":"x"}');
  const lines = [];
  const extras = open(disk, lines);
  extras.set("a", undefined);
  extras.set("b", "x".repeat(5_000));
  extras.close();
  match(`${lines}`, /is damaged/);
  equal(new TextDecoder().decode(disk.content).split("\n")[1], later);
  deepEqual([open(disk).keys(""), open(disk).get("b", TEXT).length], [["later", "b"], 5_000]);
});
