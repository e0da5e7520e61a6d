/** The evidence that a leader collects, and how it follows one target. The members are tables, and time is virtual. */
import { Fleet } from "../../../lib/deploy/fleet/fleet.ts";
import { TargetTracker } from "../../../lib/deploy/leader/target_tracker.ts";
import { PLAN } from "../../../lib/deploy/peers/calls.ts";
import { MemberStatus } from "../../../lib/serf/members/member.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { equal } from "../../support/assert.ts";
import { pass } from "../../support/fakes/platform.ts";

/** @param word the state of its copy of `web`, or `none`, and marks after slashes. */
function memberOf(word, name) {
  const [state, ...marks] = word.split("/");
  const has = (mark) => marks.includes(mark);
  const checks = state === "none" || state === "drained" ? [] : ["web"];
  return {
    name,
    status: has("dead") ? MemberStatus.failed : MemberStatus.alive,
    tags: new Map(state === "passing" ? [["web", "80"]] : []),
    copies: state === "none" ? [] : [{ service: "web", value: "80", state }],
    facts: {
      isFailing: state === "failing",
      failure: "",
      checks,
      drains: checks,
      drained: state === "passing" ? checks : [],
      tags: Object.fromEntries(checks.map((service) => [service, "80"])),
      held: has("held") ? checks : [],
      busy: [],
      process: has("restarted") ? 2 : 1,
      lastStamp: 1,
      ...has("runFailed") && { failedServices: checks },
    },
  };
}

/** @param text the members a, b, c and so on. @param run the answer to each request about a run. */
async function clusterOf(text, run = {}) {
  const clock = new SimClock();
  const members = new Map();
  const set = (name, word) => members.set(name, memberOf(word, name));
  text.split(" ").forEach((word, index) => set("abcd"[index], word));
  const roster = {
    state: "alive",
    member: (name) => members.get(name),
    members: () => [...members.values()],
  };
  const ask = (name, call) => Promise.resolve(call === PLAN ? members.get(name).facts : run);
  const cluster = { self: "leader", clock, roster, calls: { ask } };
  const fleet = new Fleet(cluster, { name: "deploy", version: "v2" });
  for (const name of members.keys()) await fleet.ask(name);
  return { cluster, fleet, set, pass: (ms) => pass({ simClock: clock }, ms) };
}

/** The members, the phase of `a`, and for `web`: who serves it, its hosts, and how many count as healthy. */
const SERVICES = [
  ["passing passing", "pending", "a,b a,b 2"],
  ["passing/held passing", "pending", "b a,b 2"],
  ["passing passing", "running", "a,b a,b 1"],
  ["failing passing", "pending", "b a,b 1"],
  ["failing passing", "failed", "b a,b 2"],
  ["failing/runFailed passing", "pending", "b a,b 2"],
  ["failing/runFailed/dead passing", "failed", "b b 1"],
  ["passing/dead passing", "pending", "b b 1"],
  ["drained/runFailed passing", "failed", "b b 1"],
];

function webOf(fleet, phase) {
  const targets = [{ ...fleet.host("a"), phase }, { ...fleet.host("b"), phase: "pending" }];
  const { serving, hosts, mostHealthy } = fleet.services(targets).get("web");
  return `${[...serving]} ${[...hosts]} ${mostHealthy}`;
}

for (const [members, phase, expected] of SERVICES) {
  Deno.test(`Fleet.services(): ${members}, and a is ${phase}: ${expected}`, async () =>
    equal(webOf((await clusterOf(members)).fleet, phase), expected));
}

Deno.test("Fleet.services() remembers the highest number of healthy hosts", async () => {
  const { fleet, set } = await clusterOf("passing passing");
  webOf(fleet, "pending");
  set("a", "passing/dead");
  equal(webOf(fleet, "pending"), "b b 2");
});

const OK = { step: "ok", failure: "", output: [] };
const SKIPPED = { ...OK, phase: "skipped" };
const EVENT = { name: "deploy", payload: "", lTime: "1", revision: { stamp: 1, log: 0, number: 0 } };
const SETTINGS = { name: "deploy", version: "v2", observeMs: 2_000, waitMs: 0 };

/** The host's answer about its run, its state in each second from the start, and its phase and proof at the end. */
const RUNS = [
  [OK, "passing passing", "observing"],
  [OK, "passing passing passing", "ok web"],
  [OK, "passing failing", "failed"],
  [OK, "passing passing/restarted passing/restarted", "observing"],
  [OK, "passing passing passing failing", "failed web"],
  [OK, "passing passing passing none", "failed web"],
  [OK, "passing passing passing drained", "ok web"],
  [{ ...OK, step: "failed" }, "passing", "failed"],
  [SKIPPED, "passing passing", "skipped"],
  [SKIPPED, "passing failing", "failed"],
  [SKIPPED, "failing failing", "skipped"],
];

for (const [run, states, expected] of RUNS) {
  Deno.test(`TargetTracker: ${run.phase ?? run.step}, then ${states}: ${expected}`, async () => {
    const words = states.split(" ");
    const { cluster, fleet, set, pass } = await clusterOf(words[0], run);
    const tracker = new TargetTracker(cluster, {
      fleet,
      settings: SETTINGS,
      lease: { renewAt: (name) => fleet.ask(name) },
      intent: () => ({ intent: "release" }),
      sendsFor: () => [],
      prepare: () => Promise.resolve(""),
      onChanged() {},
      isStopped: () => false,
    }, "a");
    // The first start only asks the host.
    await tracker.start(EVENT);
    void tracker.start(EVENT);
    for (const word of words) {
      set("a", word);
      await fleet.ask("a");
      await pass(900);
      tracker.watch();
    }
    const { phase, proves } = tracker.evidence;
    equal([phase, ...proves].join(" "), expected);
  });
}
