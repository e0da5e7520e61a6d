import { ValueSets } from "../../../lib/deploy/file_sets/value_sets.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { ExtraFile } from "../../../lib/support/extra_file.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const REVISION = { stamp: 1, log: 1, number: 0 };
const SET = { id: "0123abcd", files: [{ name: "app", bytes: 1 }], digest: "0".repeat(64) };

Deno.test("ValueSets keeps at most 512 entries, and never drops the file set of a retained value", () => {
  const extras = new ExtraFile(undefined, new SimClock(), { log() {} });
  const open = () => new ValueSets(extras, (name) => name === "deploy" ? REVISION : undefined);
  const sets = open();
  sets.add("deploy", REVISION, SET);
  for (let i = 0; i < 2_000; i++) sets.add(`preview-${i}`, REVISION, SET);
  equal(extras.keys("").length, 512);
  const names = ["deploy", "preview-0", "preview-1999"];
  deepEqual(names.map((name) => open().at(name, REVISION)), [SET, undefined, SET]);
});
