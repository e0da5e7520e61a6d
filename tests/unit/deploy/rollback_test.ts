/** The decisions of a rollback, by table. tests/scenario/rollouts has the same rules with whole agents. */
import {
  changesGoodVersion,
  eventRevisionOf,
  goodVersionOf,
  isMarkedBy,
} from "../../../lib/deploy/model/release.ts";
import { markRuns } from "../../../lib/deploy/records/marked_runs.ts";
import { withIntents } from "../../../lib/deploy/records/inferred_intents.ts";
import { withLateCatchUps } from "../../../lib/deploy/rollback/history.ts";
import { decideRetention } from "../../../lib/deploy/rollback/retention.ts";
import { fallbacksOf, routesOf } from "../../../lib/deploy/rollback/routes.ts";
import { markLastRelease, markOwnRelease, markReleasesAfter } from "../../../lib/deploy/rollback/scope.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { at, historyOf, identity, runsOf, text } from "./histories.ts";

/** Such as `v2 since 20: a v1, b stranded`, or the error. */
function decide({ word, ...given }): string {
  const history = withLateCatchUps(historyOf(given));
  try {
    const mark = word === undefined ? markLastRelease(history) : markReleasesAfter(history, word);
    const { destinations, stranded, forgotten, value } = routesOf(history, mark);
    const routes = [
      ...Array.from(destinations, ([name, version]) => `${name} ${text(version)}`),
      ...stranded.map((name) => `${name} stranded`),
      ...forgotten.map((name) => `${name} forgotten`),
      ...value === "other" ? [] : [`value ${value}`],
    ];
    return `${mark.versions.map(text)} since ${mark.since?.stamp}: ${routes.join(", ")}`;
  } catch (error) {
    return error.message;
  }
}

const THREE = "v1@10 v2@20 v3@30";

// deno-fmt-ignore
const DECISIONS = [
  ["the last release", { hosts: { a: THREE, b: "v1@10 v2@20" } }, "v3 since 30: a v2"],
  ["a payload that was released before", { hosts: { a: "v1@10 v2@20 v1@30" } }, "v1 since 30: a v2"],
  ["a named payload that has had two sets", { hosts: { a: "v1+ab@10 v1+cd@20 v2@30" }, word: "v1" }, "v2 since 20: a v1+cd"],
  ["a canary followed by a full rollout", { hosts: { a: "v1@10 v2@20", b: "v1@10 v2@30" } }, "v2 since 20: a v1, b v1"],
  ["a hotfix between a canary and its full rollout", { hosts: { a: "v1@10 v2@20 fix@30 v2@40" } }, "v2 since 40: a fix"],
  ["repairs since the release", { hosts: { a: "v1@10 v2@20 v2@30:repair" } }, "v2 since 20: a v1"],
  ["a rollback that already finished", { hosts: { a: "v0@5 v1@10 v2@20:marked v1@30:rollback" } }, "v2 since 20: "],
  ["a rollback that has failed", { hosts: { a: "v1@10 v2@20:marked v1@30:rollback:failed" } }, "v2 since 20: a v1"],
  ["a rollback to the released version", { hosts: { a: "v0@5 v2@20:marked v1@40:rollback", b: "v0@5 v1@30" } }, "v1 since 30: b v0"],
  ["a version that was rolled back", { hosts: { a: "v1@10 v2@20:marked v3@30" } }, "v3 since 30: a v1"],
  ["a version that has failed", { hosts: { a: "v1@10 v2@20:failed v3@30" } }, "v3 since 30: a v1"],
  ["a version that is still deploying", { hosts: { a: "v1@10 v2@20:running v3@30" } }, "v3 since 30: a v1"],
  ["hosts with different versions", { hosts: { a: THREE, b: "v1@10 v3@30" } }, "v3 since 30: a v2, b v1"],
  ["a new host", { hosts: { a: "v1@10 v2@20", b: "v2@21:catch-up" } }, "v2 since 20: a v1, b v1"],
  ["a new host, where the others differ", { hosts: { a: THREE, b: "v1@10", c: "v3@30" } }, "v3 since 30: a v2, c stranded"],
  ["a host that was skipped as current", { hosts: { a: "v1@10 v2@20 v2@40:current", b: "v1@10 v3@30 v2@40" } }, "v2 since 40: b v3"],
  ["a release that no host has begun", { hosts: { a: "v1@10 v2@20" }, known: "v3@30" }, "v3 since 30: "],
  ["the releases that it stops", { hosts: { a: "v1@10 v2@20" }, known: "v3@30", running: [20, 30] }, "v2,v3 since 20: a v1"],
  ["a release on unselected hosts", { hosts: { a: "v1@10 v2@20" }, known: "v3@30", running: [30], selected: ["a"] }, "v2 since 20: a v1"],
  ["a release on a selected host that is down", { hosts: { a: "v1@10 v2@20" }, known: "v3@30", targets: ["b"], selected: ["a", "b"] }, "v3 since 30: "],
  ["a catch-up in the selection", { hosts: { a: "v1@10 v2@21:catch-up" }, known: "v2@20", selected: ["a"] }, "v2 since 20: a v1"],
  ["a host that rolled back to the version of another host's release", { hosts: { a: "v1@10 v2@20:marked v1@40:rollback" }, known: "v1@30", selected: ["a"] }, "v2 since 20: "],
  ["other files for one payload", { hosts: { a: "v1+ab@10 v1+cd@20" } }, "v1+cd since 20: a v1+ab"],
  ["a version without files", { hosts: { a: "v1@10 v1+cd@20" } }, "v1+cd since 20: a v1"],
  ["a handler that has gained files", { hosts: { a: "v1+ab@10 v2+cd@20", b: "v1@10 v2+cd@20" } }, "v2+cd since 20: a v1+ab, b v1+ab"],
  ["a target that has lost its records", { hosts: { a: "v1@10 v2@20", b: ["", { isSaved: false }] } }, "v2 since 20: a v1, b forgotten"],
  ["a host that was not a target", { hosts: { a: "v1@10", b: ["", { isSaved: false }] }, known: "v2@20", targets: ["a"] }, "v2 since 20: "],
  ["a named version", { hosts: { a: THREE, b: "v0@5" }, word: "v1" }, "v2,v3 since 10: a v1"],
  ["a named version that was released twice", { hosts: { a: "v1@10 v2@20", b: "v1@30" }, word: "v1" }, "v2 since 10: a v1"],
  ["a named version after a rollback", { hosts: { a: `${THREE}:marked v2@40:rollback` }, word: "v1" }, "v2,v3 since 10: a v1"],
  ["a catch-up after a release that was not retained", { hosts: { a: "v1@10 v2@20 v1@30", b: "v1@11:catch-up" } }, "v1 since 30: a v2, b v2"],
  ["a catch-up before a release that was not retained", { hosts: { a: "v1@10 v2@20 v1@30", b: ["v1@11:catch-up", { releases: [{ version: "v1", revision: at(30) }] }] } }, "v1 since 30: a v2"],
  ["a catch-up in production, after a release of its version in staging", { hosts: { a: "v1@10 bad@20", c: "v1@11:catch-up" }, known: "v3@30 v1@40", selected: ["a", "c"] }, "bad since 20: a v1"],
  ["a rollout in old records that one host reads as a rollback", { hosts: { a: "v1@10 v2@40", s: "v1@10 v2@20 v3@30:marked v2@40:rollback" }, heard: "v2@40" }, "v2 since 40: a v1"],
  ["a named set", { hosts: { a: "v1+ab@10 v1+cd@20" }, word: "ab" }, "v1+cd since 10: a v1+ab"],
  ["a target that was not started", { hosts: { a: "v1@10", b: ["", { isSaved: false, releases: [{ version: "v2", revision: at(20) }] }] }, known: "v2@20", targets: ["b"] }, "v2 since 20: "],
  ["a host with old records that has had the version before", { hosts: { a: "v1@10 v2@20 v1@30", b: "v1 v2 v1" } }, "v1 since 30: a v2, b v2"],
  ["a host with old records that ends on the same version", { hosts: { a: "v1 v2 v1", b: "v2 v1" }, word: "v2" }, "v1 since undefined: a v2, b v2"],
  ["a host with old records that rolled back between two runs of one version", { hosts: { a: "v0 v1 v2:marked v1" } }, "v1 since undefined: "],
  ["hosts with different versions, and unselected targets", { hosts: { a: THREE, b: "v1@10 v3@30" }, value: "v3@30", hasOtherTargets: true }, "v3 since 30: a v2, b v1, value taken-back"],
  ["a bad retained value", { hosts: { a: "v1@10 v2@20" }, value: "v2@21" }, "v2 since 20: a v1, value taken-back"],
  ["a good retained value", { hosts: { a: "v1@10 v2@20" }, value: "v1@11" }, "v2 since 20: a v1, value main"],
  ["a retained value from before the release of its version", { hosts: { a: "v1@10 v2@20 v1@30" }, value: "v1@11" }, "v1 since 30: a v2, value taken-back"],
  ["a retained value that an earlier rollback has marked", { hosts: { a: "v1@10 v2@21:marked" }, known: "v3@30", value: "v2@21" }, "v3 since 30: a v1, value taken-back"],
  ["a retained value that another host returns to", { hosts: { a: "v1@10 v2@20:marked v3@30", b: THREE }, value: "v2@20" }, "v3 since 30: a v1, b v2"],
  ["a retained value that an unmarked host keeps, with a named version", { hosts: { a: "v3@10 v4@20 v3@30:marked", b: "v3@10" }, value: "v3@10", word: "v4" }, "v3 since 20: a v4"],
  ["hosts without revisions", { hosts: { a: "v1 v2 v3", b: "v1 v2" } }, "v3 since undefined: a v2"],
  ["a release in old records that only a dead host ran", { hosts: { a: "v1@10 v2@20" }, heard: "v3@30 v2@40" }, "v3 since 30: "],
  ["a new host in the rollback in old records", { hosts: { a: "v0@5 v1@10 v2@20:marked v1@30:rollback", b: "v2@20:catch-up v1@30" } }, "v2 since 20: "],
];

for (const [title, given, expected] of DECISIONS) {
  Deno.test(`A rollback chooses what to undo and restore, given ${title}`, () =>
    equal(decide(given), expected));
}

// deno-fmt-ignore
const DOUBTS = [
  ["no host has a rollback target", { hosts: { a: "v1@10" } }, /^No target had a good version before v1/],
  ["no release is known", { hosts: { a: "v1@10:catch-up" } }, /^No member has a record of any version change of /],
  ["a catch-up has no release", { hosts: { a: "v1@10 v2@20 v3@30:catch-up" } }, /^No member has a record of the change to v3/],
  ["the retained value has no release", { hosts: { a: "v1@10 v2@20" }, value: "v3@30" }, /^No member has a record of the change to v3/],
  ["no single retained value would fit all hosts", { hosts: { a: THREE, b: "v1@10 v3@30" }, value: "v3@30" }, /: v2 on a; v1 on b$/],
  ["hosts with old records contradict each other", { hosts: { a: "v1 v2", b: "v1 v3" } }, /^The hosts' records do not show .*: v2 and v3$/],
  ["the named version is the newest", { hosts: { a: THREE }, word: "v3" }, /^v3 is the newest version/],
  ["the named payload last worked with different sets", { hosts: { a: "v1+ab@10 v1+cd@20 v2@30", b: "v1+ab@10 v2@30" }, word: "v1" }, /more than one set of files: 'v1@cd' and 'v1@ab'/],
];

for (const [title, given, expected] of DOUBTS) {
  Deno.test(`A rollback changes nothing if ${title}`, () => match(decide(given), expected));
}

Deno.test("-auto-rollback undoes its own rollout and its canary, even if a later release is queued", () => {
  const history = historyOf({ hosts: { a: "v1@10 v2@20", b: "v0@5 v2@30:failed" }, known: "v3@40" });
  deepEqual(markOwnRelease(history, identity("v2"), at(30)), { versions: [identity("v2")], since: at(20) });
  const before = historyOf({ hosts: { a: "v1@10 v2@20", b: "v1@10", c: "v0@5" } });
  deepEqual(fallbacksOf(before, markOwnRelease(before, identity("v2"))).map(text), ["v1", "v0"]);
});

Deno.test("A rollback's mark applies only to the version's runs between its release and the rollback", () => {
  const mark = { versions: [identity("v2")], since: at(20), until: at(30) };
  const runs = runsOf("v2@19 v2@20 v2@29 v2@30 v2@31 v1@25 v2");
  deepEqual(runs.map((run) => isMarkedBy(mark, run)), [false, true, true, false, false, false, false]);
});

Deno.test("A rollback's mark applies to an event without a revision, even if the host ordered it after an older stamp", () => {
  const mark = { versions: [identity("v2")], since: eventRevisionOf(10, "7"), until: at(30) };
  const marks = (revision) => isMarkedBy(mark, { version: "v2", intent: "release", revision });
  deepEqual([eventRevisionOf(0, "7"), eventRevisionOf(10, "6"), eventRevisionOf(30, "8")].map(marks), [
    true,
    false,
    false,
  ]);
});

Deno.test("Rolling out a rolled-back version counts as a release, even in old records", () => {
  const intents = ["release", "release", "rollback", undefined];
  const runs = ["v1", "bad", "v1", "bad"].map((version, i) => ({
    payload: btoa(version),
    revision: at(i + 1),
    intent: intents[i],
  }));
  const marks = [{ versions: [identity("bad")], since: at(2), until: at(3) }];
  const { intent, isTakenBack } = markRuns(runs, marks).at(-1);
  deepEqual([intent, isTakenBack], ["release", false]);
});

const SKIPPED = ["v0@5", { wasSkipped: true }];

// deno-fmt-ignore
const RETENTIONS = [
  ["a bad retained value", { hosts: { a: "v1@10 v2@20" }, value: "v2@20" }, {}, [true, [], undefined]],
  ["no retained value", { hosts: { a: "v1@10 v2@20" } }, {}, [false, [], undefined]],
  ["a good retained value and later runs", { hosts: { a: "v1@10 v2@20" }, value: "v1@10" }, {}, [true, [], undefined]],
  ["a good retained value and no later runs", { hosts: { a: "v1@10 v2@20:marked v1@30:rollback" }, value: "v1@30" }, { current: ["a"], lastStamps: [30] }, [false, [], undefined]],
  ["a good retained value, and a dead host with the bad version", { hosts: { a: "v1@10" }, known: "v2@20", heard: "v2@21", value: "v1@10" }, { current: ["a"] }, [true, [], undefined]],
  ["a host on an older version", { hosts: { a: "v1@10 v2@20", b: "v0@5" }, value: "v2@20" }, {}, [false, [], "b"]],
  ["a failing host on an older version", { hosts: { a: "v1@10 v2@20", b: "v0@5" }, value: "v2@20" }, { failing: ["b"] }, [true, [], undefined]],
  ["a host on an older version with no retained handler", { hosts: { a: "v1@10 v2@20", b: ["v0@5", { hasRetained: false }] }, value: "v2@20" }, {}, [true, [], undefined]],
  ["a host that only_if has skipped", { hosts: { a: "v1@10 v2@20", b: SKIPPED }, value: "v2@20" }, {}, [true, ["b"], undefined]],
  ["an unselected host on an older version", { hosts: { a: "v1@10 v2@20" }, value: "v2@20" }, { behindOutside: ["s"] }, [false, [], "s"]],
  ["a plan that now has another version", { hosts: { a: "v1@10 v2@20" }, value: "v1@10" }, { main: identity("v0") }, [false, [], undefined]],
  ["hosts that return to different versions", { hosts: { a: "v1@10 v3@30", b: THREE }, value: "v1@10" }, {}, [false, [], undefined]],
];

for (
  const [title, given, { main, failing, current, behindOutside = [], lastStamps = [] }, expected]
    of RETENTIONS
) {
  Deno.test(`A rollback decides whether to retain its version, given ${title}`, () => {
    const history = historyOf(given);
    const routes = routesOf(history, markLastRelease(history));
    const fleet = { main: main ?? routes.main, failing: new Set(failing), current: new Set(current) };
    const { retains, offered, warning } = decideRetention(history, routes, {
      ...fleet,
      behindOutside,
      lastStamps,
    });
    deepEqual([retains, offered, warning?.match(/because (\w+) would/)[1]], expected);
  });
}

Deno.test("The good version is the last success that was not rolled back, or a newer retained value", () => {
  const goodOf = (runs: string, value?: string) =>
    goodVersionOf(runsOf(runs), value && runsOf(value)[0])?.version;
  deepEqual([
    goodOf("v1@10 v2@20:marked v3@30:failed v4@40:running"),
    goodOf("v1@10 v2@20:failed", "v2@20"),
    goodOf("v2@20", "v1@10"),
    goodOf("", "v1@10"),
    goodOf(""),
  ], ["v1", "v2", "v2", "v1", undefined]);
});

Deno.test("Changed files count as a release only on a host that accepts files and knows its current set", () => {
  const changes = (good, takesFiles) => changesGoodVersion(identity("v1+cd"), good, takesFiles);
  deepEqual([
    changes(identity("v1+ab"), true),
    changes(identity("v1"), true),
    changes(identity("v1+cd"), true),
    changes(identity("v1"), false),
    changes({ version: "v1" }, true),
  ], [true, true, false, false, false]);
});

Deno.test("In old records, a return to an earlier version is a rollback", () => {
  const read = (text: string) =>
    withIntents(text.split(" ").map((version) => ({ version, way: "rollout" })))
      .map(({ intent, isTakenBack }) => isTakenBack ? "marked" : intent).join(" ");
  equal(read("v1 v1 v2 v3 v1"), "release repair marked marked rollback");
  equal(read("v1 bad v1 v2 bad"), "release marked rollback release release");
});
