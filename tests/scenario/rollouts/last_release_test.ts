/** Which rollouts are releases, and which of them a rollback takes back. */
import { DEPLOY, WORKER } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { untilPrinted, versionsOf, webHosts } from "./fleets.ts";
import { CATCH_UP_MS, CI_FLAGS, releaseScenario, WITH_FILES, withLateHosts } from "./releases.ts";

/** More often than a host has room for runs in its record. */
function repeated(version: string): string[] {
  return Array(22).fill(version);
}

releaseScenario("A bad version that was released twice is taken back twice", webHosts(2), async (fleet) => {
  await fleet.retain("v1", "bad");
  await fleet.rollBack();
  await fleet.retain("v2", "bad");
  await fleet.rollBack();
  await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
});

releaseScenario(
  "A single host returns to its present version each time that the same version fails",
  webHosts(1),
  async (fleet, w1) => {
    await fleet.rollOut("v1");
    await fleet.failOn(w1, "bad");
    await fleet.rollBack();
    await fleet.rollOut("v2");
    await fleet.failOn(w1, "bad");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v2" });
  },
);

releaseScenario(
  "A version that had a canary before a hotfix is the last release when it goes to all hosts",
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
  "-auto-rollback takes back a failed release of the retained version",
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
  "-auto-rollback takes back the canary together with the rest",
  webHosts(3),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1");
    await fleet.rollOut("v2", "-node=w1");
    await fleet.failOn(w3, "v2", ...CI_FLAGS);
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A repeated job that meets a sick host is a repair, and takes nothing back",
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
  "A repair takes nothing back if no version is retained either",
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
  "A job for a host whose catch-up has failed is a repair",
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
  "A rollback looks past the repair of one host, and takes back the release before it",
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
  "Repeats of the first version after a rollback are no release",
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
  "Repeats of the good version after a rollback do not let the next one go further back",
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
  "Repeats of a version do not push the way back out of the records",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", ...repeated("v2"));
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollout of the retained version is no release for a host that has missed the rollback",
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
  "A rollback of a release whose files still travel changes no host, and neither does a second one",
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
  "A rollback takes back both the rollout that runs and the one that waits for it",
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
  "A rollback on one host leaves an open rollout of the same version on others alone",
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
  "A catch-up belongs to the release of its version, also if the host was down for that",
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
  "A retained event is a release, and a second rollback does not go behind it",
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
