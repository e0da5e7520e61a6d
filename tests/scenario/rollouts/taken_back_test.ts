/** What the commands tell after a rollback. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { CRASHES, retain, scenario, untilPrinted, webHosts } from "./fleets.ts";

const AUTOMATIC = "rollout -auto-rollback -retain deploy v2";

scenario(
  "-watch exits with code 1 whether it starts before, during or after an automatic rollback",
  webHosts(3),
  async (world, lb, w1, w2) => {
    await retain(world, "v1");
    world.release("v2", CRASHES);
    const rollout = world.type(lb, AUTOMATIC);
    await untilPrinted(world, rollout, /w1: /);
    const early = world.type(w2, "rollout -watch deploy");
    await world.reach(() => rollout.sequel);
    const late = world.type(w1, "rollout -watch deploy");
    for (const command of [rollout, early, late]) await world.finish(command);
    const after = await world.run(w2, "rollout -watch deploy");
    deepEqual([rollout, early, late, after].map(({ exitCode }) => exitCode), [1, 1, 1, 1]);
    for (const { output } of [early, after]) {
      match(output, /'deploy v2'.*w1 +FAILED.*\nTaking it back\. Going to v1\n.*w1 +ok.*\nDone: /s);
    }
    match(late.output, /^Following the automatic rollback of a failed rollout, to 'deploy v1'/);
    const [view] = JSON.parse((await world.run(w2, "deployed -format=json")).output).rollouts;
    deepEqual([view.version, view.end.exitCode, view.autoRollback.end.exitCode], ["v2", 1, 0]);
  },
);

scenario(
  "After a manual rollback, -watch returns the exit code of the rollback, not of the failed rollout",
  webHosts(2),
  async (world, lb) => {
    await retain(world, "v1");
    world.release("v2", CRASHES);
    await world.run(lb, "rollout deploy v2");
    await world.run(lb, "rollback deploy");
    equal((await world.run(lb, "rollout -watch deploy")).exitCode, 0);
  },
);

scenario(
  "-history and -log show the failed run until the next release",
  webHosts(2),
  async (world, lb, w1) => {
    const tells = async () => [
      /^'deploy v2' FAILED on w1 .* ago, and was taken back: exit status/m.test(
        (await world.run(lb, "deployed -history deploy")).output,
      ),
      /^deploy v2 on w1: FAILED .*Taken back\n {2}\| .*\ndeploy v1 on w1: /s.test(
        (await world.run(lb, "deployed -log=w1 deploy")).output,
      ),
    ];
    await retain(world, "v1");
    world.release("v2", { handler: "fails" });
    await world.run(lb, AUTOMATIC);
    deepEqual(await tells(), [true, true]);
    await world.run(lb, "rollout -observe=0s deploy v1");
    for (const host of [lb, w1]) {
      host.killAgent();
      await world.pass(1_000);
      host.start();
      await world.pass(20_000);
    }
    deepEqual(await tells(), [true, true]);
    await retain(world, "v3");
    deepEqual(await tells(), [false, false]);
    ok(!(await world.run(lb, "deployed -log=w1 deploy")).output.includes("v2"));
  },
);

scenario(
  "serf history shows a rollout that was interrupted by its leader's restart",
  webHosts(3),
  async (world, lb) => {
    await retain(world, "v1");
    await untilPrinted(world, world.type(lb, "rollout deploy v2"), /w1: /);
    lb.killAgent();
    await world.pass(10_000);
    lb.start();
    await world.pass(30_000);
    match(
      (await world.run(lb, "history")).output.replace(/\s+/g, " "),
      /Stopped by the restart of its leader\. Payload .?v2/,
    );
  },
);
