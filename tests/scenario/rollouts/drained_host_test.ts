/** `serf drain && serf rollout && serf drain -off`. The rollout doesn't wait for the drained service to start. */
import { deepEqual, equal, match } from "../../support/assert.ts";
import { CONDITION, CONFIGURE, DEPLOY, PREPARATION } from "../../lab/rollouts/world/host_spec.ts";
import { diagnosis } from "../doctor/visits.ts";
import { untilPrinted, webHosts } from "./fleets.ts";
import { releaseScenario } from "./releases.ts";

const OK = /^deploy +v2 +w1 +\d+ \w+ ago, by ci on lb\. Retained$/;

async function drain({ world }, host, isOn) {
  await world.run(host, isOn ? "drain" : "drain -off");
  host.drained.get("web").set(isOn, world.nowMs);
}

async function drainAndRollOut(fleet, host, behavior) {
  await fleet.retain("v1");
  await drain(fleet, host, true);
  fleet.world.release("v2", behavior);
  await fleet.rollOut("v2", "-retain", "-observe=10s", "-check-timeout=60s");
}

async function deployedAfter({ world, lb }, ms) {
  await world.pass(ms);
  return (await world.run(lb, "deployed")).output;
}

for (const startMs of [5_000, 50_000]) {
  releaseScenario(`A drained service may take ${startMs} ms to start`, webHosts(1), async (fleet, w1) => {
    await drainAndRollOut(fleet, w1, { startMs });
    await drain(fleet, w1, false);
    match(await deployedAfter(fleet, 90_000), OK);
    deepEqual((await diagnosis(fleet.world)).findings, []);
  });
}

releaseScenario(
  "A drained service that never starts fails after -check-timeout",
  webHosts(1),
  async (fleet, w1) => {
    await drainAndRollOut(fleet, w1, { startMs: 600_000 });
    await drain(fleet, w1, false);
    match(await deployedAfter(fleet, 50_000), OK);
    match(await deployedAfter(fleet, 12_000), /FAILED[^]*after 1m0s, the check/);
  },
);

for (const startMs of [100, 20_000]) {
  releaseScenario(
    `A run fails at once if its drained service starts after ${startMs} ms and then crashes`,
    webHosts(1),
    async (fleet, w1) => {
      await drainAndRollOut(fleet, w1, { startMs, crashMs: 6_000 });
      await drain(fleet, w1, false);
      match(await deployedAfter(fleet, startMs + 10_000), /FAILED[^]*passed at first/);
    },
  );
}

releaseScenario(
  "A service that stays drained past -check-timeout does not fail the run",
  webHosts(1),
  async (fleet, w1) => {
    await drainAndRollOut(fleet, w1, { startMs: 100_000 });
    await fleet.world.pass(90_000);
    await drain(fleet, w1, false);
    match(await deployedAfter(fleet, 30_000), OK);
  },
);

releaseScenario(
  "A drain may end while the rollout continues on other hosts",
  webHosts(3),
  async (fleet, w1) => {
    await fleet.retain("v1");
    await drain(fleet, w1, true);
    fleet.world.release("v2", { startMs: 20_000 });
    const command = fleet.begin("v2", "-observe=10s", "-check-timeout=60s");
    await untilPrinted(fleet.world, command, /w1 +ok/);
    await drain(fleet, w1, false);
    equal((await fleet.finish(command)).exitCode, 0, command.output);
  },
);

for (const restarts of [false, true]) {
  releaseScenario(
    `A version that never passed its checks is not a rollback target${
      restarts ? ", even after a restart" : ""
    }`,
    webHosts(1),
    async (fleet, w1) => {
      await drainAndRollOut(fleet, w1, { startMs: 600_000 });
      await drain(fleet, w1, false);
      await fleet.world.pass(15_000);
      if (restarts) {
        w1.leave();
        await fleet.world.reach(() => !w1.isUp);
        await fleet.start(w1);
      }
      fleet.world.release("v3", { crashMs: 0 });
      await fleet.finish(fleet.begin("v3", "-auto-rollback"));
      deepEqual(w1.payloads, ["v1", "v2", "v3", "v1"]);
    },
  );
}

releaseScenario(
  "A script may drain, deploy and undrain one host at a time",
  webHosts(2),
  async (fleet, ...hosts) => {
    await fleet.retain("v1");
    fleet.world.release("v2", { startMs: 20_000 });
    for (const host of hosts) {
      await drain(fleet, host, true);
      await fleet.rollOut("v2", `-node=${host.name}`, "-observe=10s", "-check-timeout=60s");
      await drain(fleet, host, false);
    }
    equal(/.*FAILED.*/.exec(await deployedAfter(fleet, 90_000)), null);
  },
);

releaseScenario(
  "Another event's handler leaves a service time to start",
  webHosts(1, {
    handlers: [DEPLOY, { command: CONFIGURE.command, events: CONFIGURE.events, retained: true }],
  }),
  async (fleet, w1) => {
    await drainAndRollOut(fleet, w1, { startMs: 40_000 });
    await drain(fleet, w1, false);
    await fleet.world.run(fleet.lb, "event -retain configure c1");
    const deployed = await deployedAfter(fleet, 90_000);
    deepEqual(w1.payloads, ["v1", "v2", "c1"]);
    match(deployed, new RegExp(OK, "m"));
  },
);

for (const step of ["needs", "canPrepare"]) {
  releaseScenario(
    `A rollout that stops before its handlers (${step}) leaves a service time to start`,
    webHosts(1, { handlers: [{ ...DEPLOY, only_if: CONDITION, prepare: PREPARATION }] }),
    async (fleet, w1) => {
      await drainAndRollOut(fleet, w1, { startMs: 40_000 });
      await drain(fleet, w1, false);
      w1[step] = () => false;
      await fleet.attempt("v3");
      w1[step] = () => true;
      await fleet.world.pass(90_000);
      fleet.world.release("v4", { crashMs: 0 });
      await fleet.attempt("v4", "-auto-rollback", "-check-timeout=60s");
      deepEqual(w1.payloads, ["v1", "v2", "v4", "v2"]);
    },
  );
}

for (const name of ["deploy-docs", "dep"]) {
  releaseScenario(
    `A run of the event '${name}' does not mark a deployment that is still starting as failed`,
    webHosts(1, { handlers: [DEPLOY, { command: "notify", events: [`user:${name}`], retained: true }] }),
    async (fleet, w1) => {
      await drainAndRollOut(fleet, w1, { startMs: 40_000 });
      await drain(fleet, w1, false);
      await fleet.world.run(fleet.lb, `event -retain ${name} c1`);
      // Look before the service has started, because a passing check would reverse the failure.
      const deployed = await deployedAfter(fleet, 10_000);
      match(deployed, new RegExp(`^${name} +c1 +w1 `, "m"));
      match(deployed, new RegExp(OK, "m"));
    },
  );
}
