/** The dashboard, the doctor and `serf rollout -watch` agree on an event's last rollout, and on who runs what. */
import { guestView } from "../../../lib/base/guest_view.ts";
import { DEPLOYED } from "../../../lib/deploy/model/inventory.ts";
import { currentRollouts, failureTexts } from "../../../lib/ui/use_deployed.ts";
import { CONFIGURE, DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { webHosts } from "./fleets.ts";
import { releaseScenario } from "./releases.ts";

/** What the dashboard polls. */
async function survey(world, host, name = "") {
  return JSON.parse((await world.run(host, `deployed -format=json ${name}`.trim())).output);
}

const briefs = ({ rollouts }) =>
  rollouts.map(({ name, version, from, end }) => `${name} ${version} ${from} ${end?.exitCode}`).sort();

async function restart(world, host) {
  await host.upgrade();
  await world.pass(10_000);
}

for (const [fix, version] of [["rollback deploy", "v1"], ["rollout deploy v3", "v3"]]) {
  releaseScenario(
    `A failed rollout stays in the past when the leader of '${fix}' restarts`,
    webHosts(2, { handlers: [DEPLOY, CONFIGURE] }),
    async (fleet, w1, w2) => {
      const { world, lb } = fleet;
      await fleet.rollOut("v1");
      world.release("v2", { handler: "fails" });
      await fleet.finish(world.type(w2, "rollout deploy v2"));
      deepEqual(failureTexts(await survey(world, lb)), ["The rollout of deploy failed."]);
      await fleet.finish(world.type(lb, fix.replace(" ", " -observe=0s ")));
      await restart(world, lb);
      // The leader's report of another event must not count for this one.
      await fleet.finish(world.type(lb, "rollout -observe=0s configure c1"));
      const deployed = await survey(world, w1);
      deepEqual(briefs(deployed), ["configure c1 lb 0", `deploy ${version} lb 0`]);
      deepEqual([failureTexts(deployed), deployed.recordedRollout], [[], undefined]);
      const single = await survey(world, w1, "deploy");
      deepEqual([single.rollouts, single.recordedRollout.version], [[], version]);
      equal((await world.run(w1, "rollout -watch deploy")).exitCode, 0);
    },
  );
}

releaseScenario(
  "A failed rollout stays the last one when its leader restarts, and guests don't see its output",
  webHosts(2),
  async (fleet, w1, w2) => {
    const { world, lb } = fleet;
    await fleet.finish(world.type(w2, "rollout -observe=0s deploy v1"));
    world.release("v2", { handler: "fails" });
    await fleet.attempt("v2");
    await restart(world, lb);
    const deployed = await survey(world, w1);
    deepEqual(briefs(deployed), ["deploy v2 lb 1"]);
    const [{ member, output }] = deployed.rollouts[0].results;
    deepEqual([member, output.length > 0], ["w1", true]);
    ok(!JSON.stringify(guestView(DEPLOYED, deployed)).includes(output.at(-1)));

    await fleet.rollBack();
    await fleet.attempt("v2", "-auto-rollback");
    await restart(world, lb);
    deepEqual(failureTexts(await survey(world, w1)), ["The rollout of deploy failed and was rolled back."]);
  },
);

releaseScenario(
  "The page drops a recorded rollout once an event has succeeded on all hosts",
  webHosts(2),
  async (fleet, w1) => {
    const { world, lb } = fleet;
    const shownAfterEvent = async (version) => {
      await world.run(lb, `event deploy ${version}`);
      await world.pass(60_000);
      const deployed = await survey(world, w1);
      deepEqual(briefs(deployed), ["deploy v2 lb 1"]);
      return [currentRollouts(deployed).length, failureTexts(deployed)];
    };
    await fleet.rollOut("v1");
    world.release("v2", { handler: "fails" });
    await fleet.attempt("v2");
    await restart(world, lb);
    world.release("v3", { handler: "fails", hosts: ["w2"] });
    deepEqual(await shownAfterEvent("v3"), [1, ["The rollout of deploy failed."]]);
    deepEqual(await shownAfterEvent("v4"), [0, []]);
  },
);

releaseScenario("A rollout whose leader was killed is the last one", webHosts(2), async (fleet, w1, w2) => {
  const { world, lb } = fleet;
  world.release("v1", { handler: "fails" });
  await fleet.finish(world.type(w2, "rollout deploy v1"));
  await fleet.beginCanary("v2");
  lb.killAgent();
  for (let look = 0; look < 8; look++) {
    await world.pass(10_000);
    deepEqual((await survey(world, w1)).rollouts.map(({ version }) => version), ["v2"]);
  }
  match((await survey(world, w1)).rollouts[0].end.fault, /^Its leader lb is not answering/);
});

releaseScenario(
  "A restarted agent still lists the hosts that are down",
  webHosts(2),
  async (fleet, _w1, w2) => {
    const { world, lb } = fleet;
    await fleet.rollOut("v1");
    w2.cutPower();
    await world.pass(30_000);
    await restart(world, lb);
    match((await world.run(lb, "deployed")).output, /^Down: w2$/m);
    await world.run(lb, "force-leave w2");
    await world.pass(5_000);
    deepEqual((await survey(world, lb)).down, []);
  },
);

for (const back of ["rollback -observe=0s deploy", "rollout -observe=0s -skip-current deploy v1"]) {
  releaseScenario(
    `After '${back}', each host has its own time and leader`,
    webHosts(2),
    async (fleet, _w1, w2) => {
      const { world, lb } = fleet;
      const group = async () => (await survey(world, lb)).deployments[0].runs[0];
      await fleet.rollOut("v1");
      equal((await group()).parts, undefined);
      await world.pass(60_000);
      await fleet.rollOut("v2", "-node=w1");
      await fleet.finish(world.type(back.startsWith("rollback") ? w2 : lb, back));
      const { members, parts } = await group();
      deepEqual(members, ["w1", "w2"]);
      deepEqual(parts.map(({ members, from, ageMs }) => `${members} ${from} ${ageMs > 60_000}`), [
        `w1 ${back.startsWith("rollback") ? "w2" : "lb"} false`,
        "w2 lb true",
      ]);
    },
  );
}
