import { deepEqual, equal } from "../../../support/assert.ts";
import { fc } from "../../../support/property.ts";
import { NodeStatus } from "../../../../lib/memberlist/state/node_state.ts";
import { NodeEvents } from "../../../../lib/serf/members/node_events.ts";
import { applyNews } from "../../../../lib/serf/members/transitions.ts";
import { SimClock } from "../../../../lib/sim/sim_clock.ts";
import { eventTexts, goneNode, makeNode } from "../../../support/fakes/serf.ts";
import { makeEngine, partsFixture } from "../../../support/fakes/serf_parts.ts";
import { RecordingMetrics } from "../../../support/recording_metrics.ts";

const HELD_MS = 3_000;

Deno.test("a member's status depends on whether it is alive and on its newest intent, in whatever order the messages arrive", async () => {
  const intent = fc.record({ lTime: fc.bigInt({ min: 1n, max: 30n }), isLeave: fc.boolean() });
  const intents = fc.uniqueArray(intent, { selector: ({ lTime }) => lTime, minLength: 1, maxLength: 6 });
  await fc.assert(fc.property(intents, fc.nat(7), (all, deathAt) => {
    const f = partsFixture(["a"]);
    let hasLeft = false;
    for (const [i, { lTime, isLeave }] of all.entries()) {
      if (i === deathAt) f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
      hasLeft ||= f.view()["a"] === "left";
      if (isLeave) f.intents.onLeave(lTime, "a", false);
      else f.intents.onJoin(lTime, "a");
    }
    f.clock.runFor(HELD_MS);
    const { isLeave, lTime } = all.reduce((a, b) => a.lTime > b.lTime ? a : b);
    const gone = isLeave || hasLeft ? "left" : "failed";
    const live = isLeave ? "leaving" : "alive";
    const { lastIntent, statusTime } = f.table.get("a")!;
    equal(f.view()["a"], deathAt < all.length ? gone : live);
    deepEqual([lastIntent, statusTime], [isLeave ? "leave" : "join", lTime]);
  }));
});

Deno.test("a member that returns after a leave is not reported as failed in between, whichever message comes first", () => {
  for (const isJoinFirst of [false, true]) {
    const f = partsFixture(["a"]);
    f.nodeEvents.onLeave(goneNode("a", NodeStatus.left));
    if (isJoinFirst) f.intents.onJoin(9n, "a");
    f.nodeEvents.onJoin(makeNode("a"));
    f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
    deepEqual(eventTexts(f.events), ["member-leave a", "member-join a", "member-failed a"]);
  }
});

Deno.test("the recorded reason for a member's status changes only when the status does", () => {
  const f = partsFixture(["a"]);
  const kind = () => f.table.get("a")!.reason.kind;
  equal(kind(), "announced");
  f.intents.onLeave(5n, "a", false);
  equal(kind(), "leaveMessage");
  f.intents.onJoin(6n, "a");
  equal(kind(), "rejoined");
  f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
  f.intents.onJoin(7n, "a");
  equal(kind(), "unanswered");
  f.intents.onListedLeft(8n, "a");
  f.intents.onLeave(9n, "a", false);
  f.clock.runFor(HELD_MS);
  equal(kind(), "listedLeft");
});

Deno.test("a leave intent about an unresponsive member takes effect after 3 s, unless the member refutes it", () => {
  const answers = { nothing: "left", join: "failed", alive: "alive", shutdown: "failed" };
  for (const [answer, status] of Object.entries(answers)) {
    const f = partsFixture(["a"]);
    f.nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
    equal(f.intents.onLeave(5n, "a", false), true, "it is passed on at once");
    f.clock.runFor(HELD_MS - 1);
    equal(f.view()["a"], "failed");
    if (answer === "join") f.intents.onJoin(6n, "a");
    else if (answer === "alive") f.nodeEvents.onJoin(makeNode("a"));
    else if (answer === "shutdown") f.intents.stop();
    f.clock.runFor(1);
    equal(f.view()["a"], status, answer);
  }
});

Deno.test("a leave intent takes effect at once on the agent that ran force-leave, or if the member's process has exited", () => {
  const f = partsFixture(["silent", "ended"]);
  f.nodeEvents.onLeave(goneNode("silent", NodeStatus.dead));
  f.nodeEvents.onLeave(Object.assign(goneNode("ended", NodeStatus.dead), { reason: { kind: "refused" } }));
  f.intents.onLeave(5n, "ended", false);
  f.intents.announceLeave("silent", false, 1_000, () => {});
  deepEqual(f.view(), { me: "alive", silent: "left", ended: "left" });
});

Deno.test("a member that left is marked as failed if a peer lists it as failed at the time of the leave or later", () => {
  for (const [lTime, status] of [[4n, "left"], [5n, "failed"], [6n, "failed"]] as const) {
    const f = partsFixture(["a"]);
    f.intents.onLeave(5n, "a", false);
    f.nodeEvents.onLeave(goneNode("a", NodeStatus.left));
    f.memberClock.witness(lTime);
    applyNews(f.engine, f.table.get("a")!, "listedFailed", { kind: "listedFailed" }, lTime);
    equal(f.view()["a"], status, `${lTime}`);
  }
});

Deno.test("with HashiCorp's agents, a push/pull that lists a returned member as left is trusted if the member had failed, but not if it had left", () => {
  for (const [end, status] of [[NodeStatus.dead, "leaving"], [NodeStatus.left, "alive"]] as const) {
    const f = partsFixture(["a"]);
    f.nodeEvents.onLeave(goneNode("a", end));
    f.nodeEvents.onJoin(Object.assign(makeNode("a"), { incarnation: 2 }));
    f.intents.onListedLeft(9n, "a");
    equal(f.view()["a"], status);
  }
});

Deno.test("the metrics count a flap for a quick return, even long after the start, but not for a first join", () => {
  const [clock, metrics] = [new SimClock(), new RecordingMetrics()];
  const nodeEvents = new NodeEvents(makeEngine({ ports: { clock, metrics } }));
  nodeEvents.onJoin(makeNode("a"));
  clock.runFor(3_600_000);
  nodeEvents.onLeave(goneNode("a", NodeStatus.dead));
  nodeEvents.onJoin(makeNode("a"));
  nodeEvents.onLeave(goneNode("a", NodeStatus.left));
  deepEqual(metrics.names, ["join", "failed", "flap", "join", "left"].map((name) => `serf.member.${name}`));
});
