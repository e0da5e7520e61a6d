/** A host changes, or ends, after a leader or a record has taken note of it. */
import { CONDITION, DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, match } from "../../support/assert.ts";
import { untilPrinted, webHosts, whoRan } from "./fleets.ts";
import { releaseScenario, WITH_FILES, withLateHosts } from "./releases.ts";

releaseScenario(
  "A rollback of one host does not undo a later event from a member with a slow clock",
  webHosts(2),
  async (fleet, w1) => {
    await fleet.retain("v1", "v2");
    await fleet.rollBackTo("v1");
    await fleet.rollOut("canary", "-node=w1");
    w1.setClock(-3_600_000);
    await fleet.rollBackTo("v1", "-node=w2");
    await fleet.finish(fleet.world.type(w1, "event deploy v3"));
    await fleet.world.pass(6_000);
    await fleet.rollOut("v4", "-retain=false");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v3", w2: "v3" }, "v1");
  },
);

releaseScenario(
  "A host that was current when its version was retained does not count as skipped by only_if",
  webHosts(2, { handlers: [{ ...DEPLOY, only_if: CONDITION }] }),
  async (fleet) => {
    await fleet.retain("v1");
    await fleet.rollOut("canary", "-node=w1");
    await fleet.rollOut("v1", "-skip-current", "-node=w1");
    await fleet.rollOut("v1", "-skip-current", "-retain");
    await fleet.rollBack();
    deepEqual(whoRan(fleet.world, "canary"), ["w1", "w1"]);
  },
);

releaseScenario(
  "A rollout observes a host if an operator ends its drain during the run",
  webHosts(1),
  async (fleet, w1) => {
    await fleet.retain("v1");
    await fleet.finish(fleet.world.type(w1, "drain web"));
    fleet.world.release("v2", { runMs: 10, startMs: 100 });
    const command = fleet.begin("v2", "-observe=10s");
    await fleet.world.pass(1_000);
    await fleet.world.run(w1, "drain -off web");
    match((await fleet.finish(command)).output, /w1: observing/);
  },
);

releaseScenario(
  "A new host enters DNS even if its agent restarts while its catch-up is waiting for the checks",
  withLateHosts(1, 1),
  async (fleet, _w1, w2) => {
    await fleet.retain("v1");
    fleet.world.release("v1", { startMs: 30_000 });
    await fleet.start(w2);
    w2.leave();
    await fleet.world.reach(() => !w2.isUp);
    await fleet.start(w2);
    await fleet.world.pass(20_000);
    deepEqual([w2.payloads, fleet.lb.resolve("web").length], [["v1"], 2]);
  },
);

releaseScenario(
  "A host that fails during the leader's own run still counts as failed after the leader restarts",
  webHosts(2, { handlers: [{ ...DEPLOY, restarts: "agent" }] }),
  async (fleet, w1, w2) => {
    fleet.world.release("v1", { runMs: 20_000 });
    const command = fleet.world.type(w1, "rollout -retain -retain-minority -observe=0s deploy v1");
    await fleet.world.reach(() => w1.payloads.includes("v1"));
    w2.cutPower();
    await untilPrinted(fleet.world, command, /w2 +FAILED/);
    match((await fleet.finish(command)).summary, /^Failed: 1 ok, 1 failed.*Not retained/);
  },
);

releaseScenario(
  "Hosts still know the files of their version after a power cut",
  webHosts(3, WITH_FILES),
  async (fleet, ...hosts) => {
    await fleet.rollOut("v1", fleet.file("v1"), "-batch=100%");
    for (const host of hosts) host.cutPower();
    await fleet.start(...hosts);
    const command = await fleet.rollOut("v1", fleet.file("v1"), "-skip-current");
    match(command.summary, /^Done: 0 ok, 3 skipped/);
  },
);
