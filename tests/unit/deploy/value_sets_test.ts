import { ValueSets } from "../../../lib/deploy/files/value_sets.ts";
import { deepEqual, equal } from "../../support/assert.ts";

const PLACE = { stamp: 1, log: 1, number: 0 };
const SET = { id: "0123abcd", files: [{ name: "app", bytes: 1 }], digest: "0".repeat(64) };

Deno.test("the sets of names without a retained value do not pile up, and that of a retained one stays", () => {
  const stored = new Map();
  const extras = {
    get: (key) => stored.get(key),
    keys: () => [...stored.keys()],
    set: (key, value) => void (value === undefined ? stored.delete(key) : stored.set(key, value)),
  };
  const open = () => new ValueSets(extras, (name) => name === "deploy" ? PLACE : undefined);
  const sets = open();
  sets.add("deploy", PLACE, SET);
  for (let i = 0; i < 2_000; i++) sets.add(`preview-${i}`, PLACE, SET);
  equal(stored.size, 512);
  const names = ["deploy", "preview-0", "preview-1999"];
  deepEqual(names.map((name) => open().at(name, PLACE)), [SET, undefined, SET]);
});
