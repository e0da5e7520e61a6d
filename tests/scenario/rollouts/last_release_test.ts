/** Which rollouts are releases, and which of them a rollback takes back. */
import { DEPLOY, WORKER } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { untilPrinted, versionsOf, webHosts } from "./fleets.ts";
import { CATCH_UP_MS, CI_FLAGS, releaseScenario, WITH_FILES, withLateHosts } from "./releases.ts";

/** More often than a host has room for runs in its record. */
function repeated(version: string): string[] {
  return Array(22).fill(version);
}

releaseScenario(
  "A bad version that is released twice can be rolled back both times",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", "bad");
    await fleet.rollBack();
    await fleet.retain("v2", "bad");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "After a canary, a hotfix and a full rollout of the canary's version, a rollback restores and retains the hotfix",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2", "-node=w1");
    await fleet.retain("v1.1", "v2");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1.1", w2: "v1.1" }, "v1.1");
  },
);

releaseScenario(
  "A rollout of an old version is a release, so a rollback undoes it",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", "v2");
    fleet.world.release("v1", { handler: "fails" });
    equal((await fleet.attempt("v1", "-retain")).exitCode, 1);
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "-auto-rollback undoes a failed release of the retained version",
  webHosts(2),
  async (fleet, w1, w2) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2");
    await fleet.failOn(w1, "v1", "-auto-rollback");
    await fleet.world.pass(CATCH_UP_MS);
    deepEqual(versionsOf(w1, w2), ["v2", "v2"]);
  },
);

releaseScenario("-auto-rollback leaves the retained version in place", webHosts(2), async (fleet, w1) => {
  await fleet.retain("v1");
  await fleet.failOn(w1, "bad", "-retain", "-auto-rollback");
  await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
});

releaseScenario(
  "-auto-rollback rolls back the canary together with the other hosts",
  webHosts(3),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2", "-node=w1");
    await fleet.failOn(w3, "v2", ...CI_FLAGS);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "Rerunning a CI job while one host is failing is a repair, so nothing is rolled back",
  webHosts(3),
  async (fleet, _w1, _w2, w3) => {
    await fleet.rollOut("v1", ...CI_FLAGS);
    await fleet.rollOut("v2", ...CI_FLAGS);
    await fleet.makeSick(w3);
    await fleet.attempt("v2", ...CI_FLAGS);
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v2" }, "v2");
  },
);

releaseScenario(
  "A failed repair is not rolled back, even if no version is retained",
  webHosts(3),
  async (fleet, _w1, _w2, w3) => {
    await fleet.rollOut("v1");
    await fleet.rollOut("v2");
    await fleet.makeSick(w3);
    await fleet.attempt("v2", "-skip-current", "-auto-rollback");
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v2" });
  },
);

releaseScenario(
  "A CI job that retries a host's failed catch-up is a repair, so nothing is rolled back",
  webHosts(3),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1");
    await fleet.leave(w3);
    await fleet.retain("v2");
    w3.handlerFault = "fails";
    await fleet.start(w3);
    await fleet.attempt("v2", ...CI_FLAGS);
    await fleet.endsOn({ w1: "v2", w2: "v2", w3: "v2" }, "v2");
  },
);

releaseScenario(
  "A rollback ignores the repair of one host, and undoes the release before it",
  webHosts(3),
  async (fleet, _w1, w2) => {
    await fleet.retain("v1");
    await fleet.failOn(w2, "v2", "-retain");
    await fleet.rollOut("v1", "-node=w2");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "Redeploying the first version after a rollback does not count as a release",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", "v2");
    await fleet.rollBack();
    await fleet.retain(...repeated("v1"));
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "Redeploying the good version after a rollback does not make the next rollback go further back",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v0", "v1", "v2");
    await fleet.rollBack();
    await fleet.retain(...repeated("v1"));
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "Redeploying a version many times does not push the rollback target out of the records",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", ...repeated("v2"));
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "Redeploying the retained version is not a release, even if a host missed the rollback to it",
  webHosts(2),
  async (fleet, _w1, w2) => {
    await fleet.retain("v1", "v2");
    await fleet.leave(w2);
    await fleet.rollBack();
    await fleet.retain("v1");
    await fleet.start(w2);
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "Rolling back a release that is still sending its files changes no host, even if you do it twice",
  webHosts(2, WITH_FILES),
  async (fleet) => {
    for (const version of ["v1", "v2"]) await fleet.rollOut(version, "-retain", fleet.file(version));
    await fleet.beginTransfer("v3", "-retain");
    await fleet.rollBack();
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "A rollback undoes both the running rollout and the one queued behind it",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1");
    await fleet.beginCanary("v2", "-retain");
    await untilPrinted(fleet.world, fleet.begin("v3", "-retain"), /^Waiting for/m);
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback on one host does not stop a rollout of the same version on other hosts",
  // With a common service, the rollback would wait for its turn.
  webHosts(3).with(2, { name: "w3", copies: [WORKER], handlers: [DEPLOY] }),
  async (fleet) => {
    await fleet.rollOut("v1");
    await fleet.rollOut("v2");
    await fleet.rollOut("v3", "-node=w3");
    const rollout = await fleet.beginCanary("v3", "-node=w1", "-node=w2");
    await fleet.rollBack("-node=w3");
    await fleet.endsOn({ w1: "v3", w2: "v2", w3: "v2" });
    equal(rollout.isOver, false);
  },
);

releaseScenario(
  "A host that was down during a release and caught up later can roll that release back",
  webHosts(2),
  async (fleet, _w1, w2) => {
    await fleet.retain("v0", "v1");
    await fleet.leave(w2);
    await fleet.retain("v2");
    await fleet.start(w2);
    await fleet.rollBack("-node=w2");
    await fleet.endsOn({ w1: "v2", w2: "v1" }, "v2");
  },
);

releaseScenario(
  "A retained event can be rolled back, and a second rollback goes no further",
  withLateHosts(2, 1),
  async (fleet, _w1, _w2, w3) => {
    for (const version of ["v1", "v2"]) {
      await fleet.world.run(fleet.lb, `event -retain deploy ${version}`);
      await fleet.world.pass(8_000);
    }
    await fleet.rollBack();
    await fleet.rollBack();
    await fleet.start(w3);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);
