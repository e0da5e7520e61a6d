/** A rollback or `-stop` that meets a command which is still uploading or planning. */
import { deepEqual, equal, match } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { releaseScenario, WITH_FILES } from "./releases.ts";
import { stallInput } from "./late_requests.ts";

async function retainTwo(fleet) {
  for (const version of ["v1", "v2"]) {
    await fleet.rollOut(version, fleet.file(version), "-retain", "-batch=100%");
  }
}

/** @returns the command, and a function that lets its upload continue. */
async function beginUpload(fleet, ...flags) {
  const flag = fleet.file("v3");
  const resume = stallInput(fleet.lb);
  const command = fleet.begin("v3", flag, ...flags);
  await fleet.world.pass(1_000);
  return [command, resume];
}

releaseScenario(
  "A plain rollback that cancels an upload changes no host, even if it is repeated, and says how to go further back",
  webHosts(2, WITH_FILES),
  async (fleet, w1) => {
    await retainTwo(fleet);
    const [upload, resume] = await beginUpload(fleet);
    const rollback = await fleet.finish(fleet.world.type(w1, "rollback deploy"));
    match(
      rollback.output,
      /The last rollout, of v3, was cancelled before it reached any host\. The rollout in progress was stopped/,
    );
    resume();
    match((await fleet.finish(upload)).output, /It was stopped by ci on w1 before it reached any host$/);
    await fleet.replaceLeader();
    const repeated = await fleet.rollBack();
    deepEqual([rollback.exitCode, upload.exitCode, repeated.exitCode], [1, 1, 1]);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
    await fleet.finish(fleet.world.type(w1, rollback.advice));
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback cancels a rollout that is waiting for a member's answer",
  webHosts(3),
  async (fleet, w1) => {
    const { world } = fleet;
    await fleet.retain("v1", "v2");
    let isFirst = true;
    world.late.delayOf = (kind) => kind === "rollout-plan" && isFirst && !(isFirst = false) ? 4_000 : 0;
    const planning = fleet.begin("v3");
    await world.pass(500);
    equal((await world.run(w1, "rollback deploy")).exitCode, 1);
    equal((await fleet.finish(planning)).exitCode, 1);
    equal((await fleet.rollBack()).exitCode, 1);
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v2" }, "v2");
  },
);

releaseScenario(
  "-stop cancels an upload, and a rollback then keeps the good version",
  webHosts(2, WITH_FILES),
  async (fleet, w1) => {
    await retainTwo(fleet);
    const [upload, resume] = await beginUpload(fleet);
    equal((await fleet.world.run(w1, "rollout -stop deploy")).exitCode, 0);
    resume();
    equal((await fleet.finish(upload)).exitCode, 1);
    equal((await fleet.rollBack()).exitCode, 1);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

const ZONES = webHosts(2, WITH_FILES).map((host, index) => ({
  ...host,
  tags: { env: ["stage", "prod"][index] },
}));

releaseScenario("A rollback in staging cancels no upload for production", ZONES, async (fleet) => {
  await retainTwo(fleet);
  const [upload, resume] = await beginUpload(fleet, "-tag=env=prod");
  equal((await fleet.rollBack("-tag=env=stage")).exitCode, 0);
  resume();
  equal((await fleet.finish(upload)).exitCode, 0);
  await fleet.endsOn({ w1: "v1", w2: "v3" }, "v2");
});

releaseScenario("-auto-rollback cancels no upload", webHosts(2, WITH_FILES), async (fleet, w1) => {
  await retainTwo(fleet);
  const [upload, resume] = await beginUpload(fleet);
  await fleet.failOn(w1, "bad", fleet.file("bad"), "-auto-rollback");
  resume();
  equal((await fleet.finish(upload)).exitCode, 0);
  await fleet.endsOn({ w1: "v3", w2: "v3" }, "v3");
});

releaseScenario(
  "A rollback that cancels an upload still undoes the rollout that is running",
  webHosts(2, WITH_FILES),
  async (fleet) => {
    await retainTwo(fleet);
    await fleet.beginCanary("bad", fleet.file("bad"));
    const [upload, resume] = await beginUpload(fleet);
    equal((await fleet.rollBack()).exitCode, 0);
    resume();
    equal((await fleet.finish(upload)).exitCode, 1);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "-stop exits with 2 if a member does not answer",
  webHosts(3),
  async (fleet, _w1, _w2, w3) => {
    const { world, lb } = fleet;
    await fleet.beginCanary("v1");
    for (
      const expected of [/^Stopped the roll-out.*No answer: w3$/m, /^No member that answered.*No answer: w3/m]
    ) {
      w3.pause(4_500);
      const stop = await fleet.finish(world.type(lb, "rollout -stop deploy"));
      equal(stop.exitCode, 2);
      match(stop.output, expected);
      await world.pass(20_000);
    }
    equal((await world.run(lb, "rollout -stop deploy")).exitCode, 1);
  },
);

for (
  const [what, prepare] of [
    ["a canary that was being promoted", (fleet) => fleet.rollOut("v3", fleet.file("v3"), "-node=w1")],
    ["a failure that was being retried", (fleet, w1) => fleet.failOn(w1, "v3", fleet.file("v3"))],
    ["a failure that was being fixed", (fleet, w1) => fleet.failOn(w1, "bad", fleet.file("bad"))],
  ]
) {
  releaseScenario(
    `A rollback that cancels an upload undoes ${what}`,
    webHosts(2, WITH_FILES),
    async (fleet, w1) => {
      await retainTwo(fleet);
      await prepare(fleet, w1);
      const [upload, resume] = await beginUpload(fleet);
      equal((await fleet.rollBack()).exitCode, 0);
      resume();
      equal((await fleet.finish(upload)).exitCode, 1);
      equal((await fleet.rollBack()).exitCode, 0);
      await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
    },
  );
}

releaseScenario(
  "A rollback that cancels new files for the running payload keeps that payload",
  webHosts(2, WITH_FILES),
  async (fleet) => {
    await retainTwo(fleet);
    await fleet.rollOut("v3", fleet.file("first"));
    const [upload, resume] = await beginUpload(fleet);
    equal((await fleet.rollBack()).exitCode, 1);
    resume();
    await fleet.finish(upload);
    await fleet.endsOn({ w1: "v3", w2: "v3" }, "v3");
  },
);

for (const [how, exitCode] of [["continues", 0], ["is stopped", 1], ["is killed", 1]]) {
  releaseScenario(
    `-watch waits for an upload, and exits with ${exitCode} if that ${how}`,
    webHosts(2, WITH_FILES),
    async (fleet, w1) => {
      const { world } = fleet;
      await retainTwo(fleet);
      const [upload, resume] = await beginUpload(fleet);
      const watch = world.type(w1, "rollout -watch deploy");
      await world.pass(3_000);
      if (how === "is stopped") await world.run(w1, "rollout -stop deploy");
      if (how === "is killed") upload.kill();
      resume();
      equal((await fleet.finish(watch)).exitCode, exitCode, watch.output);
      if (how !== "is killed") match((await world.run(w1, "rollout -watch deploy")).output, /'deploy v3'/);
    },
  );
}
