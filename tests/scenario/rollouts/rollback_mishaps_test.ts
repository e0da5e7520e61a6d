/** Situations in which a rollback could harm a service, or report a success without having helped. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { versionsOf, watchDns, webHosts, whoRan } from "./fleets.ts";
import { CI_FLAGS, releaseScenario, WITH_FILES, withLateHosts } from "./releases.ts";

const HOUR_MS = 3_600_000;

releaseScenario(
  "A rollback never restores the version that it is undoing, even if that version was released twice",
  webHosts(1),
  async (fleet, w1) => {
    for (const good of ["v1", "v2"]) {
      await fleet.rollOut(good);
      await fleet.failOn(w1, "bad");
      const back = await fleet.rollBack();
      match(back.output, new RegExp(`^Taking back bad\\b.* ${good}$`, "m"));
      equal(back.exitCode, 0);
    }
    await fleet.endsOn({ w1: "v2" });
    deepEqual(w1.payloads, ["v1", "bad", "v1", "v2", "bad", "v2"]);
  },
);

releaseScenario("A rollback returns to a hotfix that came after the canary", webHosts(3), async (fleet) => {
  await fleet.rollOut("v1");
  await fleet.rollOut("v2", "-node=w1");
  await fleet.rollOut("v1.1");
  await fleet.rollOut("v2");
  const back = await fleet.rollBack();
  deepEqual([back.exitCode, back.summary], [0, "Done: 3 ok"]);
  await fleet.endsOn({ w1: "v1.1", w2: "v1.1", w3: "v1.1" });
});

releaseScenario(
  "If a rollout of an old version fails, the suggested rollback restores the newer version",
  webHosts(2),
  async (fleet, w1, w2) => {
    const { world, lb } = fleet;
    await fleet.retain("v1", "v2");
    world.release("v1", { crashMs: 0 });
    const dns = watchDns(world, lb);
    const failed = await fleet.attempt("v1");
    const back = await world.run(lb, failed.advice);
    deepEqual([back.exitCode, versionsOf(w1, w2), w2.payloads, dns.least], [
      0,
      ["v2", "v2"],
      ["v1", "v2"],
      1,
    ]);
    match(failed.output, /^A rollback goes to v2$/m);
  },
);

releaseScenario(
  "Rerunning a CI job while one host is failing leaves the healthy hosts alone, and suggests no rollback",
  webHosts(3),
  async (fleet, w1, w2, w3) => {
    for (const version of ["v1", "v2"]) await fleet.rollOut(version, ...CI_FLAGS);
    w3.application.doomed.add("web");
    w3.application.stop();
    await fleet.world.pass(7_000);
    const job = await fleet.attempt("v2", ...CI_FLAGS);
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v2" }, "v2");
    deepEqual([job.exitCode, w1.payloads, w2.payloads], [1, ["v1", "v2"], ["v1", "v2"]]);
    equal((await fleet.attempt("v2", "-skip-current")).advice, undefined);
  },
);

releaseScenario(
  "A rollback during a file transfer stops that rollout, and changes no host",
  webHosts(2, WITH_FILES),
  async (fleet, w1, w2) => {
    for (const version of ["v1", "v2"]) await fleet.rollOut(version, "-retain", fleet.file(version));
    const rollout = await fleet.beginTransfer("v3", "-retain");
    const back = await fleet.rollBack();
    await fleet.finish(rollout);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
    deepEqual([rollout.exitCode, back.exitCode, w1.payloads, w2.payloads], [1, 0, ["v1", "v2"], [
      "v1",
      "v2",
    ]]);
  },
);

for (const [what, leader] of [["the same leader", "lb"], ["another leader", "w2"]]) {
  releaseScenario(
    `A rollout that is still sending files does not overwrite a later rollout from ${what}`,
    webHosts(2, WITH_FILES),
    async (fleet, w1, w2) => {
      const { world } = fleet;
      const first = await fleet.beginTransfer("v1", "-retain");
      const second = await world.run(
        world.host(leader),
        `rollout -observe=0s -retain ${fleet.file("v2")} deploy v2`,
      );
      await fleet.finish(first);
      await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
      equal(second.exitCode, 0);
      const hasRunFirst = [w1, w2].every(({ payloads }) => payloads[0] === "v1");
      equal(first.exitCode, hasRunFirst ? 0 : 1);
    },
  );
}

releaseScenario(
  "A rollback finds the last release even if a host caught up with a wrong clock",
  withLateHosts(2, 1),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1", "v2");
    w3.setClock(-HOUR_MS);
    await fleet.start(w3);
    w3.setClock(0);
    equal((await fleet.rollBack()).exitCode, 0);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A handler gets an empty directory in a rollback to a version from before it set `files`",
  webHosts(2),
  async (fleet, w1, w2) => {
    await fleet.retain("v1");
    for (const host of [w1, w2]) host.reconfigure(WITH_FILES);
    await fleet.world.pass(3_000);
    await fleet.failOn(w1, "v2", "-retain", fleet.file("v2"));
    const back = await fleet.rollBack();
    deepEqual([back.exitCode, w1.payloads, w1.runs.at(-1).files], [0, ["v1", "v2", "v1"], new Map()]);
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
    equal(fleet.lb.resolve("web").length, 2);
  },
);

releaseScenario(
  "New and returning hosts catch up with an empty directory after a rollback to a version without files",
  withLateHosts(2, 1),
  async (fleet, w1, w2, w3) => {
    await fleet.retain("v1");
    for (const host of [w1, w2, w3]) host.reconfigure(WITH_FILES);
    await fleet.world.pass(3_000);
    await fleet.rollOut("v2", "-retain", fleet.file("v2"));
    await fleet.leave(w2);
    match((await fleet.rollBack()).output, /Going to v1$[^]*Retained/m);
    await fleet.replaceLeader();
    await fleet.start(w2, w3);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
    for (const host of [w1, w2, w3]) deepEqual(host.runs.at(-1).files, new Map());
    match((await fleet.rollBack()).output, /^Nothing is left to do/);
    const { output } = await fleet.world.run(fleet.lb, "deployed deploy");
    ok(/\bv1\b/.test(output) && !output.includes("@"), output);
  },
);

releaseScenario(
  "A rollback in staging does not stop the rollout in production",
  webHosts(3).map((host, i) => ({ ...host, tags: { env: i < 2 ? "production" : "staging" } })),
  async (fleet) => {
    await fleet.rollOut("v1");
    await fleet.rollOut("v3", "-tag=env=staging");
    const production = await fleet.beginCanary("v2", "-tag=env=production", "-observe=20s");
    const back = await fleet.rollBack("-tag=env=staging");
    await fleet.finish(production);
    deepEqual([production.exitCode, back.exitCode, whoRan(fleet.world, "v2")], [0, 0, ["w1", "w2"]]);
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v1" });
  },
);

releaseScenario(
  "A rollback names a target that has lost its records, and exits with code 2",
  webHosts(3, { isForgetful: true, handlers: [{ ...DEPLOY, retained: false }] }),
  async (fleet, _w1, _w2, w3) => {
    await fleet.rollOut("v1");
    await fleet.rollOut("v2");
    w3.killAgent();
    await fleet.start(w3);
    const back = await fleet.rollBack();
    equal(back.exitCode, 2);
    ok(/\bw3\b/.test(back.output), back.output);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v2" });
  },
);

releaseScenario(
  "-auto-rollback gives a host without records the other host's version, and warns that an older one is still retained",
  webHosts(2, { isForgetful: true, handlers: [{ ...DEPLOY, retained: false }] }),
  async (fleet, _w1, w2) => {
    await fleet.retain("v1");
    w2.killAgent();
    await fleet.start(w2);
    await fleet.rollOut("v2", "-node=w1");
    const { sequel } = await fleet.failOn(w2, "v3", "-retain", "-auto-rollback");
    ok(sequel.output.includes("Warning: 'v1' is still retained"), sequel.output);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v1");
  },
);

releaseScenario(
  "-auto-rollback warns about the retained value only if it restored a different version",
  webHosts(2),
  async (fleet, w1) => {
    const warns = async (version) =>
      (await fleet.failOn(w1, version, "-auto-rollback")).sequel.output.includes("is still retained");
    await fleet.retain("v1");
    equal(await warns("v2"), false);
    await fleet.rollOut("v3", "-retain=false");
    equal(await warns("v4"), true);
    await fleet.endsOn({ w1: "v3", w2: "v3" }, "v1");
  },
);

releaseScenario(
  "-auto-rollback of the retained version warns that it stays retained",
  webHosts(2),
  async (fleet, w1) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2", "-node=w1");
    const { sequel } = await fleet.failOn(w1, "v1", "-node=w1", "-auto-rollback");
    ok(sequel.output.includes("Warning: 'v1' is still retained"), sequel.output);
    await fleet.endsOn({ w1: "v2", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "-auto-rollback does not warn about a retained value that was replaced while its rollout was queued",
  webHosts(2),
  async (fleet, w1) => {
    await fleet.retain("v1");
    const earlier = await fleet.beginCanary("v2", "-retain", "-observe=5s");
    const { sequel } = await fleet.failOn(w1, "v3", "-retain", "-auto-rollback");
    ok(earlier.isRetained && !sequel.output.includes("is still retained"), sequel.output);
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);
