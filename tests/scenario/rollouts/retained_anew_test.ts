/** What is retained after a rollback, and so what new and returning hosts install. */
import { CONDITION, DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { equal, match } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { releaseScenario, withLateHosts } from "./releases.ts";

releaseScenario(
  "A rollback on one host does not change the retained value",
  webHosts(3),
  async (fleet) => {
    await fleet.retain("v1", "v2");
    equal((await fleet.rollBack("-node=w1")).exitCode, 0);
    await fleet.endsOn({ w1: "v1", w2: "v2", w3: "v2" }, "v2");
  },
);

releaseScenario("Rolling back a canary restores the retained version", webHosts(3), async (fleet) => {
  await fleet.retain("v1");
  await fleet.rollOut("v2", "-node=w3");
  equal((await fleet.rollBack("-node=w3")).exitCode, 0);
  await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
});

releaseScenario(
  "A rollback retains the good version even if only_if skips a host",
  withLateHosts(3, 1).map((host) => ({ ...host, handlers: [{ ...DEPLOY, only_if: CONDITION }] })),
  async (fleet, _w1, _w2, w3, w4) => {
    w3.needs = (version) => version === "v1";
    await fleet.retain("v1", "v2", "v3");
    await fleet.rollBack();
    await fleet.rollBack();
    await fleet.start(w4);
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v1", w4: "v2" }, "v2");
  },
);

releaseScenario(
  "A host that lost power while deploying the bad version catches up with the good one after a rollback",
  webHosts(3),
  async (fleet, w1) => {
    await fleet.retain("v1");
    const rollout = fleet.begin("v2", "-retain");
    await fleet.world.reach(() => w1.payloads.includes("v2"));
    w1.cutPower();
    await fleet.finish(rollout);
    await fleet.rollBack();
    await fleet.start(w1);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback retains the good version even if one host keeps failing",
  withLateHosts(3, 1),
  async (fleet, _w1, _w2, w3, w4) => {
    await fleet.retain("v1", "v2");
    await fleet.makeSick(w3);
    await fleet.rollBack();
    await fleet.start(w4);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1", w4: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback to a named version retains it even if the hosts already have it",
  withLateHosts(3, 1),
  async (fleet, _w1, _w2, w3, w4) => {
    await fleet.retain("v1", "v2");
    w3.handlerFault = "fails";
    await fleet.attempt("v1", "-skip-current", "-retain", "-max-failures=1");
    await fleet.rollBackTo("v1");
    await fleet.start(w4);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1", w4: "v1" }, "v1");
  },
);

releaseScenario(
  "A second rollback does not change the value that the first one retained",
  withLateHosts(2, 1),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v0", "v1", "v2");
    await fleet.rollBack();
    await fleet.rollBack();
    await fleet.start(w3);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback retains the version that it restores, not the previously retained one",
  withLateHosts(2, 1),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2");
    await fleet.retain("v3");
    await fleet.rollBack();
    await fleet.start(w3);
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v2" }, "v2");
  },
);

releaseScenario(
  "A rollback replaces the retained version that only a rebuilt host has installed",
  webHosts(2),
  async (fleet, _w1, w2) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2");
    const repeat = await fleet.beginCanary("v2");
    const queued = fleet.begin("v1");
    await fleet.world.pass(3_000);
    await fleet.rollBack();
    for (const command of [repeat, queued]) await fleet.finish(command);
    w2.rebuild();
    await fleet.start(w2);
    equal((await fleet.rollBack()).exitCode, 0);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "An automatic rollback to a canary warns that it left the retained version for a host that is down",
  webHosts(2),
  async (fleet, w1, w2) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2", "-node=w1");
    await fleet.leave(w2);
    match(
      (await fleet.failOn(w1, "v1", "-auto-rollback")).sequel.output,
      /v2 will not be retained, because it may not be meant for w2[^]*\n'v1' is still retained/,
    );
    await fleet.start(w2);
    await fleet.endsOn({ w1: "v2", w2: "v1" }, "v1");
  },
);

const STILL_RETAINED = /^'v2' is still retained, .* to all hosts with -retain$/m;

/** The rollback to v2 fails on w1, which never had it, but retains it because it works on w2. */
async function retainByFailedRollback(fleet, w1) {
  await fleet.retain("v1");
  await fleet.leave(w1);
  await fleet.retain("v2", "v3");
  await fleet.start(w1);
  fleet.world.release("v2", { crashMs: 0, hosts: [w1.name] });
  match((await fleet.rollBackTo("v2", "-max-failures=1", "-min-healthy=0")).output, /\. Retained/);
}

releaseScenario(
  "A rollback fails if a failed rollback's version stays retained for a host that is away, and its advice works",
  webHosts(2),
  async (fleet, w1, w2) => {
    await retainByFailedRollback(fleet, w1);
    await fleet.leave(w2);
    const { exitCode, output } = await fleet.rollBack();
    equal(exitCode, 1);
    match(output, STILL_RETAINED);
    await fleet.endsOn({ w1: "v1" }, "v2");
    const repeated = await fleet.rollBack();
    equal(repeated.exitCode, 1);
    match(repeated.output, STILL_RETAINED);
    await fleet.rollOut("v1", "-retain");
    await fleet.endsOn({ w1: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback does not warn about a failed rollback's version if it replaces that version",
  webHosts(2),
  async (fleet, w1, w2) => {
    await retainByFailedRollback(fleet, w1);
    await fleet.leave(w2);
    await fleet.world.run(fleet.lb, "force-leave -prune w2");
    await fleet.world.pass(5_000);
    equal((await fleet.rollBack()).output.includes("still retained"), false);
    await fleet.endsOn({ w1: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback of one host does not warn about a retained version that the other hosts run",
  webHosts(2),
  async (fleet, w1) => {
    await retainByFailedRollback(fleet, w1);
    equal((await fleet.rollBack("-node=w1")).output.includes("still retained"), false);
  },
);

releaseScenario(
  "A rollback of all hosts does not warn about a failed rollback's version if one host keeps that version",
  webHosts(2),
  async (fleet, w1) => {
    await retainByFailedRollback(fleet, w1);
    const { exitCode, output } = await fleet.rollBack();
    equal(exitCode, 0);
    equal(output.includes("still retained"), false);
    await fleet.endsOn({ w1: "v1", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "A rollback does not warn about a version that the rollback of an earlier release retained",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", "v2");
    await fleet.rollBack();
    await fleet.rollOut("v3", "-retain=false");
    await fleet.rollOut("v4", "-retain=false");
    const { exitCode, output } = await fleet.rollBack();
    equal(exitCode, 0);
    equal(output.includes("still retained"), false);
    await fleet.endsOn({ w1: "v3", w2: "v3" }, "v1");
  },
);

const LARGE_EVENTS = { options: { user_event_size_limit: 2_048 } };

// A plan omits long payloads.
for (const [what, v2] of [["short", "v2"], ["long", "x".repeat(800)]]) {
  releaseScenario(
    `An automatic rollback to different versions warns that the bad one is still retained (${what} payload)`,
    webHosts(2, LARGE_EVENTS),
    async (fleet, w1) => {
      fleet.lb.reconfigure(LARGE_EVENTS);
      await fleet.world.pass(1_000);
      await fleet.retain("v1");
      await fleet.rollOut(v2, "-node=w1");
      await fleet.rollOut("v3", "-node=w2");
      const { sequel } = await fleet.failOn(w1, "v1", "-retain", "-auto-rollback");
      match(sequel.output, /^'v1' is still retained, so new hosts will get it\. .* with -retain$/m);
      await fleet.endsOn({ w1: v2, w2: "v3" }, "v1");
    },
  );
}
