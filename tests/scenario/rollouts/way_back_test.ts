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

releaseScenario("A rollback returns each host to its own previous version", webHosts(3), async (fleet) => {
  await fleet.rollOut("v1");
  await fleet.rollOut("v2");
  await fleet.rollBack("-node=w1");
  await fleet.rollOut("v3");
  await fleet.rollBack();
  await fleet.endsOn({ w1: "v1", w2: "v2", w3: "v2" });
});

releaseScenario(
  "A rolled-back version becomes a rollback target once it is released again",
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
  "Versions undone by a rollback to a named version are not rollback targets",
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
  "A host does not roll back to a version that crashed on it during the rollout",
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
  "A version that crashed but later succeeded is a rollback target, even if its service has failed since",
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
  "A rollback deploys the good version even to a host whose handler always fails",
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
  "A new host that has run only the bad version rolls back to the same version as the others",
  withLateHosts(2, 1),
  async (fleet, _w1, _w2, w3) => {
    await fleet.retain("v1", "v2");
    await fleet.start(w3);
    await fleet.rollBack();
    await fleet.endsOn({ w1: "v1", w2: "v1", w3: "v1" }, "v1");
  },
);

releaseScenario(
  "A rollback fails on a host with no earlier version if the other hosts end up on different versions",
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

releaseScenario(
  "A rollback to a named version undoes a failed release of an older version",
  webHosts(2),
  async (fleet) => {
    await fleet.retain("v1", "v2");
    fleet.world.release("v1", { handler: "fails" });
    equal((await fleet.attempt("v1", "-retain")).exitCode, 1);
    await fleet.rollBackTo("v2");
    await fleet.endsOn({ w1: "v2", w2: "v2" }, "v2");
  },
);

releaseScenario(
  "A rollback to a named version restores the remaining hosts after one host was repaired",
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
  "A rollback to a named version also deploys it to a host that skipped it but got a later release",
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
  "A rollback to a named version leaves a host alone if it got no later release",
  webHosts(2),
  async (fleet) => {
    await fleet.rollOut("v0");
    await fleet.rollOut("v1", "-node=w2");
    await fleet.rollOut("v2", "-node=w2");
    await fleet.rollBackTo("v1");
    await fleet.endsOn({ w1: "v0", w2: "v1" });
  },
);
