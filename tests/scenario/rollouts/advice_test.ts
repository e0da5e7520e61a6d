/** After a failed rollout, `serf rollback` is advised only if it has a way back. Each test follows the advice. */
import { DEPLOY, REBOOT } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { CRASHES, retain, scenario, versionsOf, webHosts } from "./fleets.ts";

const GO_ON = /^To continue, repair w1 and rerun the rollout, or roll out a corrected version$/m;

/** What the dashboard knows of the last rollout. */
async function lastEnd(world, lb) {
  return JSON.parse((await world.run(lb, "deployed -format=json")).output).rollouts[0].end;
}

scenario(
  "A failed first deployment suggests rolling out a corrected version",
  webHosts(2),
  async (world, lb) => {
    world.release("v1", CRASHES);
    const failed = await world.run(lb, "rollout -retain deploy v1");
    match(failed.output, GO_ON);
    deepEqual([failed.advice, (await lastEnd(world, lb)).isFirst], [undefined, true]);
    equal((await world.run(lb, "rollback deploy")).exitCode, 1);
    equal((await world.run(lb, "rollout -retain deploy v2")).exitCode, 0);
    equal(lb.resolve("web").length, 2);
  },
);

for (const [what, earlier] of [["first", 0], ["second", 1]]) {
  scenario(
    `If the ${what} rolling reboot fails, the output suggests repairing the host`,
    webHosts(2, { handlers: [DEPLOY, REBOOT] }),
    async (world, lb, w1) => {
      await retain(world, "v1");
      const reboot = () => world.run(lb, "rollout -observe=0s -check-timeout=15s reboot");
      if (earlier > 0) equal((await reboot()).exitCode, 0);
      w1.application.doomed.add("web");
      const failed = await reboot();
      match(failed.output, /^To continue, repair w1 and rerun the rollout$/m);
      equal(failed.advice, undefined);
      w1.application.doomed.clear();
      deepEqual([(await reboot()).summary, lb.resolve("web").length], ["Done: 2 ok", 2]);
    },
  );
}

scenario(
  "A failed rollout suggests a corrected version if the previous version never worked either",
  webHosts(2),
  async (world, lb) => {
    for (const version of ["v1", "v2"]) world.release(version, { handler: "fails" });
    await world.run(lb, "rollout deploy v1");
    match((await world.run(lb, "rollout deploy v2")).output, GO_ON);
  },
);

scenario(
  "If the hosts had different versions, a failed rollout says which version each would roll back to",
  webHosts(2),
  async (world, lb, ...hosts) => {
    await retain(world, "v1");
    await world.run(lb, "rollout -node=w1 -observe=0s deploy v2");
    world.release("v3", { handler: "fails", hosts: ["w2"] });
    const failed = await world.run(lb, "rollout -observe=0s deploy v3");
    match(failed.output, /^A rollback goes to v2, and to v1 on w2$/m);
    deepEqual([failed.advice, (await lastEnd(world, lb)).isFirst], ["rollback deploy", undefined]);
    equal((await world.run(lb, failed.advice)).exitCode, 0);
    deepEqual(versionsOf(...hosts), ["v2", "v1"]);
  },
);
