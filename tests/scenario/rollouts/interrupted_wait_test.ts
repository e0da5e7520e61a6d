/** The agent restarts while a service that was drained during its rollout is still starting. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { releaseScenario } from "./releases.ts";

async function drain({ world }, host, isOn) {
  await world.run(host, isOn ? "drain" : "drain -off");
  host.drained.get("web").set(isOn, world.nowMs);
}

async function restart(fleet, host) {
  host.leave();
  await fleet.world.reach(() => !host.isUp);
  await fleet.start(host);
}

async function deployedAfter({ world, lb }, ms) {
  await world.pass(ms);
  return (await world.run(lb, "deployed")).output;
}

/** Deploys v2 during a drain, ends the drain, and restarts the agent before v2 has started. */
async function interrupt(fleet, host, { startMs = 50_000, restartMs = 15_000, flags = ["-retain"] } = {}) {
  await fleet.rollOut("v1", ...flags);
  await drain(fleet, host, true);
  fleet.world.release("v2", { startMs });
  await fleet.rollOut("v2", ...flags, "-observe=10s", "-check-timeout=60s");
  await drain(fleet, host, false);
  await fleet.world.pass(restartMs);
  await restart(fleet, host);
  match(await deployedAfter(fleet, 0), /FAILED/);
}

async function expectRollbackTo(version, fleet, host) {
  fleet.world.release("v3", { crashMs: 0 });
  await fleet.attempt("v3", "-auto-rollback", "-check-timeout=60s");
  deepEqual(host.payloads, ["v1", "v2", "v3", version]);
}

const RECOVERIES = {
  "with a retained version": {},
  "without a retained version": { flags: [] },
  "with a handler that doesn't catch up": { flags: [], handlers: [{ ...DEPLOY, retained: false }] },
  "even after a second restart": { next: restart },
  "even during another drain": { next: (fleet, host) => drain(fleet, host, true) },
};

for (const [when, { flags, handlers = [DEPLOY], next }] of Object.entries(RECOVERIES)) {
  releaseScenario(
    `A run whose wait was cut short succeeds once its checks pass, ${when}`,
    webHosts(1, { handlers }),
    async (fleet, w1) => {
      await interrupt(fleet, w1, { flags });
      await next?.(fleet, w1);
      equal(/.*FAILED.*/.exec(await deployedAfter(fleet, 90_000)), null);
      await drain(fleet, w1, false);
      await expectRollbackTo("v2", fleet, w1);
    },
  );
}

releaseScenario(
  "A drain does not turn a version that never passed into a rollback target",
  webHosts(1),
  async (fleet, w1) => {
    await interrupt(fleet, w1, { startMs: 600_000 });
    await drain(fleet, w1, true);
    match(await deployedAfter(fleet, 90_000), /FAILED/);
    await drain(fleet, w1, false);
    await expectRollbackTo("v1", fleet, w1);
  },
);

releaseScenario(
  "A run that used up -check-timeout before the restart stays failed when its checks pass",
  webHosts(1),
  async (fleet, w1) => {
    await interrupt(fleet, w1, { startMs: 100_000, restartMs: 70_000 });
    match(await deployedAfter(fleet, 90_000), /FAILED/);
  },
);

releaseScenario(
  "A run whose wait was cut short stays failed if it crashes within -observe",
  webHosts(1),
  async (fleet, w1) => {
    await interrupt(fleet, w1);
    await fleet.world.reach(() => w1.listed.get("web").isOn);
    await fleet.world.pass(1_500);
    w1.application.stop();
    match(await deployedAfter(fleet, 90_000), /FAILED/);
    await expectRollbackTo("v1", fleet, w1);
  },
);
