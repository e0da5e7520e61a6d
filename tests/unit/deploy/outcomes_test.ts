/** What the recorded outcomes mean for a rollback, where whole agents would need a large or a mixed fleet to show it. */
import { markOfRollout } from "../../../lib/deploy/model/release_outcome.ts";
import { ReleaseLog } from "../../../lib/deploy/records/release_log.ts";
import { earlierVersions } from "../../../lib/deploy/rollback/alternatives.ts";
import { checkDestinations, checkRoutes } from "../../../lib/deploy/rollback/guard.ts";
import { leftOutHosts } from "../../../lib/deploy/rollback/left_out.ts";
import { routesOf } from "../../../lib/deploy/rollback/routes.ts";
import { markLastRelease } from "../../../lib/deploy/rollback/scope.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { ExtraFile } from "../../../lib/support/extra_file.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { at, historyOf, identity, text } from "./histories.ts";

const ended = (kind, version, stamp, more = {}) => ({
  kind,
  mark: markOfRollout(identity(version), at(stamp)),
  ...more,
});
const takenBack = (version, since, until, hosts?) => ({
  kind: "rollback",
  mark: { versions: [identity(version)], since: at(since), until: at(until) },
  hosts,
});

/** Such as `a v1`, or the refusal. */
function decide(given): string {
  const history = historyOf(given);
  try {
    const mark = markLastRelease(history);
    const routes = routesOf(history, mark);
    checkRoutes(history, mark, routes, false);
    checkDestinations(history, mark, routes, leftOutHosts(history, routes.destinations, undefined), false);
    return Array.from(routes.destinations, ([name, version]) => `${name} ${text(version)}`).join(", ");
  } catch (error) {
    return error.message;
  }
}

const THREE = { a: "v1@10:led v2@20:led v3@50:led" };
const FAILED = "a would go back to v2, which failed during its rollout";
const NOT_BEGUN = { hosts: { a: "v1@10:led v2@20:led" }, known: "v3@30:led" };

// deno-fmt-ignore
const CASES = [
  ["a failure on another host of the release", { hosts: THREE, outcomes: [ended("failed", "v2", 20, { failedHosts: ["b"] })] }, FAILED],
  ["a failure in staging", { hosts: THREE, outcomes: [ended("failed", "v2", 30, { hosts: ["s"] })] }, "a v2"],
  ["a rollout that the user has stopped", { hosts: THREE, outcomes: [] }, "a v2"],
  ["a success on the host that had failed", { hosts: THREE, outcomes: [ended("failed", "v2", 20, { failedHosts: ["b"] }), ended("succeeded", "v2", 30, { hosts: ["b"] })] }, "a v2"],
  ["a success in staging after a failure in production", { hosts: THREE, outcomes: [ended("failed", "v2", 20, { failedHosts: ["b"] }), ended("succeeded", "v2", 30, { hosts: ["s"] })] }, FAILED],
  ["a success before the failure", { hosts: THREE, outcomes: [ended("succeeded", "v2", 15), ended("failed", "v2", 20)] }, FAILED],
  ["a later release in old records", { hosts: { a: "v1@10:led v2@20:led v2@30 v3@50:led" }, outcomes: [ended("failed", "v2", 20)] }, "a v2"],
  ["a rollback in staging", { hosts: THREE, outcomes: [takenBack("v2", 20, 30, ["s"])] }, "a v2"],
  ["a rollback that the host has missed", { hosts: THREE, outcomes: [takenBack("v2", 20, 30, ["a"])] }, "a would go back to v2, which was rolled back earlier"],
  ["the unfinished rollback in old records", { hosts: { a: "v1@10 v2@20:marked v3@50:led" } }, "a v1"],
  ["the unfinished rollback of an earlier release", { hosts: { a: "v1@10:led v2@20:marked:led", b: "v1@10:led v3@50:led" }, outcomes: [takenBack("v2", 20, 30)] }, "b v1"],
  ["an unfinished rollback that has stopped two releases", { hosts: { a: "v1@10:led v2@20:marked:led" }, known: "v3@25:led", outcomes: [{ kind: "rollback", mark: { versions: ["v2", "v3"].map(identity), since: at(20), until: at(30) } }] }, "a v1"],
  ["a release that no host has begun, while a host is away", { ...NOT_BEGUN, absent: ["b"], outcomes: [ended("not-begun", "v3", 30)] }, "No host has started deploying the latest version, v3"],
  ["a release that no host has begun, and a rollback in staging", { ...NOT_BEGUN, outcomes: [ended("not-begun", "v3", 30), takenBack("v3", 30, 40, ["s"])] }, "No host has started deploying the latest version, v3"],
  ["a rollback so large that each host recorded only its own name", { hosts: { a: [THREE.a, { outcomes: [takenBack("v2", 20, 30, ["a"])] }] }, outcomes: [takenBack("v2", 20, 30, [])] }, "a would go back to v2, which was rolled back earlier"],
  ["a release that only an absent host has", { ...NOT_BEGUN, absent: ["b"], outcomes: [ended("failed", "v3", 30)] }, ""],
  ["a release that no host has any more", { ...NOT_BEGUN, outcomes: [ended("failed", "v3", 30)] }, "No host has the latest version, v3"],
  ["a host fails to answer", { hosts: { a: "v2@20:led" }, unanswered: ["b"] }, "No target that answered had a good version before v2"],
];

for (const [title, given, expected] of CASES) {
  Deno.test(`A rollback is correctly allowed or refused after ${title}`, () =>
    equal(decide(given), expected));
}

Deno.test("earlierVersions() lists the versions that worked, are not marked bad, and are older than the running one", () => {
  const history = historyOf({
    hosts: { a: "v0@5:led v1@10:failed:led v2@20:led v3@30:led v4@40:led", b: "v0@5:led v3@30:led" },
    known: "v5@50:led",
    outcomes: [ended("failed", "v2", 20)],
  });
  deepEqual(earlierVersions(history).map(text), ["v3", "v0"]);
});

Deno.test("A bad version's outcome survives a restart, and many repeated rollbacks, successes and staging failures", () => {
  const extras = new ExtraFile(undefined, new SimClock(), { log() {} });
  const log = new ReleaseLog(extras, false);
  log.addOutcome("deploy", ended("failed", "bad", 10), "a");
  for (let i = 0; i < 100; i++) {
    log.addOutcome("deploy", takenBack("v2", 20, 100 + 3 * i, ["a"]), "a");
    log.addOutcome("deploy", ended("succeeded", "v2", 101 + 3 * i), "a");
    log.addOutcome("deploy", ended("succeeded", `good${i}`, 102 + 3 * i), "a");
    log.addOutcome("deploy", ended("failed", `stage${i}`, 500 + i, { hosts: ["s"] }), "a");
  }
  const kinds = new ReleaseLog(extras, false).of("deploy").outcomes.filter(({ hosts }) => hosts?.[0] !== "s")
    .map(({ kind }) => kind);
  deepEqual(kinds, ["failed", "rollback", "succeeded"]);
});
