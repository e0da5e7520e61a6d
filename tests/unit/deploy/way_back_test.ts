import { VersionOrder } from "../../../lib/deploy/records/way_back.ts";
import { deepEqual, equal } from "../../support/assert.ts";

/**
 * @param story runs in the order of their starts. `ab:v1` is v1 on the hosts a and b. `!` marks a failure, and `~` a
 *   catch-up. `-:v2` is a roll-out of which no host has a record.
 */
function orderOf(story) {
  const histories = new Map();
  const heard = [];
  story.split(" ").forEach((word, index) => {
    const [, hosts, version, mark] = /^(.+):(\w+)([!~]?)$/.exec(word);
    const run = { version, by: "", from: "", ageMs: 1_000 * (100 - index) };
    const details = { state: mark === "!" ? "failed" : "ok", way: mark === "~" ? "catch-up" : "rollout" };
    if (hosts === "-") heard.push(run);
    else {for (const host of hosts) {
        histories.set(host, [{ ...run, ...details }, ...histories.get(host) ?? []]);
      }}
  });
  return new VersionOrder(histories, heard);
}

/** The story, and then the newest version, its hosts, and where they go. */
const TABLE = [
  ["ab:v1 ab:v2", "v2 on ab to v1"],
  ["abc:v1 a:v2 b:v2!", "v2 on ab to v1"],
  ["abc:v1 a:v2 b:v2! b:v1", "v2 on a to v1"],
  ["abc:v1 a:v2 b:v2! b:v1! a:v1", "v2 on b to v1"],
  ["ab:v0 ab:v1 ab:v2 ab:v1", "v2 on  to v1"],
  ["ab:v0 ab:v1 ab:v2 a:v0! b:v0", "v2 on a to v0"],
  ["ab:v1 a:v2! a:v3!", "v3 on a to v1"],
  ["ab:v1 ab:v2 ab:v1 ab:v3", "v3 on ab to v1"],
  ["ab:v1 a:v2 b:v2 b:v1 ab:v3", "v3 on ab to v1"],
  ["ab:v1 ab:v2 ab:v1 ab:v2", "v2 on ab to v1"],
  ["a:v1 a:v2 a:v3 a:v1 a:v2 a:v1 a:v2", "v2 on a to v1"],
  ["a:v1 a:v2 a:v1 a:v3 a:v2", "v3 on  to v2"],
  ["ab:v1 a:v2 ab:v3", "v3 on ab to v2 or v1"],
  ["a:v1 ab:v2", "v2 on ab to v1"],
  ["a:v1 b:v2", "v2 on b to v1"],
  ["a:v1 a:v2 b:v1~", "v2 on a to v1"],
  ["a:v1 a:v2 a:v1 b:v2~", "v2 on b to v1"],
  ["a:v0 a:v1 -:v2", "v2 on  to v1"],
  ["-:v1 -:v2 a:v2~ a:v1", "v2 on  to v1"],
  ["a:v1", "v1 on a to "],
];

for (const [story, expected] of TABLE) {
  Deno.test(`After ${story}, a rollback takes back ${expected}`, () => {
    const order = orderOf(story);
    const newest = order.versions.at(-1);
    const ways = [...order.waysBack(newest).keys()];
    equal(`${newest} on ${order.hostsWith([newest]).join("")} to ${ways.join(" or ")}`, expected);
  });
}

Deno.test("A version stays taken back after a catch-up, but not after a new roll-out", () => {
  const stories = ["a:v1 a:v2", "a:v1 a:v2 a:v1", "a:v1 a:v2 a:v1 b:v2~", "a:v1 a:v2 a:v1 a:v2!"];
  deepEqual(stories.map((story) => orderOf(story).isTakenBack("v2")), [false, true, true, false]);
});

Deno.test("A step of a host's clock does not change the order of its runs", () => {
  const runs = [["v2", 9_000], ["v1", 0]].map(([version, ageMs]) => ({ version, ageMs, state: "ok" }));
  deepEqual(new VersionOrder(new Map([["a", runs]])).versions, ["v1", "v2"]);
});
