import { deepEqual, equal } from "../../support/assert.ts";
import { updatesOf, withActivity } from "../../../lib/ui/activity.ts";
import { changeText } from "../../../lib/ui/member_change.ts";

const at = (tags: Record<string, string>, address = "10.0.0.1:7946") => ({ address, tags });

Deno.test("an update says which service, tag or address has changed", () => {
  const cases = [
    [at({ web: "80" }), at({}), "stopped serving web"],
    [at({}), at({ web: "80" }), "started serving web"],
    [at({ web: "80;81" }), at({ web: "80" }), "set web=80"],
    [
      at({ a: "1", b: "2" }),
      at({ b: "3", constructor: "x" }),
      "removed the tag a, set b=3 and constructor=x",
    ],
    [at({}), at({}, "10.0.0.2:7946"), "moved to 10.0.0.2:7946"],
    [at({ a: "1" }), at({ a: "1" }), "announced the same tags again"],
    [undefined, at({}), "announced new tags or a new address"],
  ] as const;
  for (const [before, after, text] of cases) equal(changeText(before, after, ["web"]), text);
});

Deno.test("only members with the same change share an entry", () => {
  const changes = [["a", "set x=1"], ["b", "set x=2"], ["c", "set x=1"]].map(([name, text]) => ({
    name,
    text,
  }));
  const list = updatesOf(changes, 0, () => 1).reduce(withActivity, []);
  deepEqual(list.map(({ names, payload }) => [names, payload]), [[["b"], "set x=2"], [
    ["a", "c"],
    "set x=1",
  ]]);
});
