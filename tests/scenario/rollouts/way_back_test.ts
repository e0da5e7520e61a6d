/** The version to which a rollback returns each host. */
import { equal } from "../../support/assert.ts";
import { untilPrinted, webHosts } from "./fleets.ts";
import { releaseScenario, withLateHosts } from "./releases.ts";

/** Rolls a version out to all hosts. It crashes on this one while the last host is observed. */
async function crashDuringRollout(fleet, version: string, host): Promise<void> {
  const rollout = fleet.begin(version, "-observe=10s");
  await untilPrinted(fleet.world, rollout, new RegExp(`${fleet.hosts.at(-1).name}: observing`));
  host.application.stop();
  equal((await fleet.finish(rollout)).exitCode, 1);
}

releaseScenario("Each host returns to its own last version", webHosts(3), async (fleet) => {
  await fleet.rollOut("v1");
  await fleet.rollOut("v2");
  await fleet.rollBack("-node=w1");
  await fleet.rollOut("v3");
  await fleet.rollBack();
  await fleet.endsOn({ w1: "v1", w2: "v2", w3: "v2" });
});

releaseScenario(
  "A version that was taken back is a way back once it has been released again",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", "v2");
    await fleet.rollBack();
    await fleet.retain("v2", "v3");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "The versions that a rollback to a named version has passed are no way back",
  webHosts(2),
  async (fleet, w1) => {
    await fleet.retain("v1", "v2", "v3");
    await fleet.rollBackTo("v1");
    await fleet.failOn(w1, "v2", "-retain");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1" }, "v1");
  },
);

releaseScenario(
  "A version that has crashed during its rollout is no way back for that host",
  webHosts(2),
  async (fleet, w1) => {
    await fleet.retain("v1");
    await crashDuringRollout(fleet, "v2", w1);
    await fleet.failOn(w1, "v3", "-retain");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v2" }, "v1");
  },
);

releaseScenario(
  "A version that has succeeded after a crash is the way back, although its service has failed since",
  webHosts(1),
  async (fleet, w1) => {
    await crashDuringRollout(fleet, "v1", w1);
    await fleet.rollOut("v1");
    await fleet.makeSick(w1);
    w1.handlerFault = undefined;
    await fleet.failOn(w1, "v2", "-auto-rollback");
    await fleet.endsOn({ w1: "v1" });
  },
);

releaseScenario(
  "A host whose every run fails is given the good version too",
  webHosts(3),
  async (fleet, _w1, w2) => {
    await fleet.retain("v1");
    w2.handlerFault = "fails";
    await fleet.attempt("v2", "-retain");
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A new host that has only the bad version follows the others",
  withLateHosts(2, 1),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1", "v2");
    await fleet.start(w3);
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A host without an earlier version fails if the others differ",
  withLateHosts(2, 1),
  async (fleet, _w1, w2, w3) => {
    await fleet.rollOut("v1", "-node=w2");
    await fleet.rollOut("v2", "-node=w1");
    await fleet.start(w3);
    await fleet.leave(w2);
    await fleet.start(w2);
    await fleet.rollOut("v3", "-node=w1", "-node=w3");
    equal((await fleet.rollBack()).exitCode, 1);
    await fleet.endsOn({ w1: "v2", w2: "v1", w3: "v3" });
  },
);

releaseScenario(
  "New hosts do not undo a rollback when the old hosts and the leader are gone",
  withLateHosts(2, 2),
  async (fleet, w1, w2, w3, w4) => {
    await fleet.retain("v1", "v2");
    await fleet.start(w3, w4);
    await fleet.rollBack();
    await fleet.leave(w1, w2);
    await fleet.replaceLeader();
    await fleet.rollBack();
    await fleet.endsOn({ w3: "v1", w4: "v1" }, "v1");
  },
);

releaseScenario(
  "A new host that has missed a rollback does not undo it when all others are gone",
  withLateHosts(2, 1),
  async (fleet, w1, w2, w3) => {
    await fleet.retain("v1", "v2");
    await fleet.start(w3);
    await fleet.leave(w3);
    await fleet.rollBack();
    await fleet.start(w3);
    await fleet.leave(w1, w2);
    await fleet.replaceLeader();
    await fleet.rollBack();
    await fleet.endsOn({ w3: "v1" }, "v1");
  },
);

releaseScenario("A named version undoes a failed release of an older one", webHosts(2), async (fleet) => {
  await fleet.retain("v1", "v2");
  fleet.world.release("v1", { handler: "fails" });
  equal((await fleet.attempt("v1", "-retain")).exitCode, 1);
  await fleet.rollBackTo("v2");
  await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
});

releaseScenario(
  "A named version takes back a release on the hosts that no repair has reached",
  webHosts(3),
  async (fleet, _w1, w2) => {
    await fleet.retain("v1");
    await fleet.failOn(w2, "v2", "-retain");
    await fleet.rollOut("v1", "-node=w2");
    await fleet.rollBackTo("v1");
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A named version also goes to a marked host that has never run it",
  webHosts(2),
  async (fleet) => {
    await fleet.rollOut("v1");
    await fleet.rollOut("v2", "-node=w1");
    await fleet.rollOut("v3");
    await fleet.rollBackTo("v2");
    await fleet.endsOn({ w1: "v2", w2: "v2" });
  },
);

releaseScenario(
  "A named version does not go to a host that has had no later release",
  webHosts(2),
  async (fleet) => {
    await fleet.rollOut("v0");
    await fleet.rollOut("v1", "-node=w2");
    await fleet.rollOut("v2", "-node=w2");
    await fleet.rollBackTo("v1");
    await fleet.endsOn({ w1: "v0", w2: "v1" });
  },
);
