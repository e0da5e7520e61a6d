/** The doctor gives each host its own reason, and blames nothing that didn't happen. */
import { DEPLOY, WEB } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, match, ok } from "../../support/assert.ts";
import { retain, webHosts } from "../rollouts/fleets.ts";
import { diagnosis, expectCure, onlyFinding, visit } from "./visits.ts";

visit("it does not blame one host for another's error", webHosts(3), async (world, lb, w1) => {
  await retain(world, "v1");
  world.release("v2", { handler: "fails", hosts: ["w2"] });
  await world.run(lb, "rollout -observe=0s -retain deploy v2");
  w1.application.stop();
  await world.pass(10_000);
  const { findings } = await diagnosis(world);
  deepEqual(findings.map(({ code, members }) => `${code} ${members}`), [
    "retained-failed w2",
    "check-failing w1",
  ]);
  for (const { text, members, advice } of findings) {
    deepEqual(text.match(/\bw\d\b/g), members);
    match(advice, /^Roll back the new version/);
  }
  await expectCure(world, "rollback -observe=0s deploy", 3);
});

visit("serf deployed gives each failed host its own error", webHosts(3), async (world, lb, _w1, w2) => {
  await retain(world, "v1");
  world.release("v2", { crashMs: 0, hosts: ["w1"] });
  w2.handlerFault = "fails";
  await world.run(lb, "rollout -observe=0s -check-timeout=4s -batch=100% deploy v2");
  const { output } = await world.run(lb, "deployed");
  match(output, /^deploy +v2 +w1 +FAILED .*: after 4/m);
  match(output, /^deploy +v2 +w2 +FAILED [^:]*: exit status/m);
});

for (const retained of [true, false]) {
  visit(
    `it blames no edit on a new host that has nothing deployed (retained: ${retained})`,
    webHosts(3, { handlers: [{ ...DEPLOY, retained }] }),
    async (world, lb, _w1, _w2, w3) => {
      w3.reconfigure({ copies: [], handlers: [] });
      await world.pass(5_000);
      await world.run(lb, "rollout -observe=0s -retain=false deploy v1");
      w3.application.stop();
      w3.reconfigure({ copies: [WEB], handlers: [{ ...DEPLOY, retained }] });
      await world.pass(70_000);
      const { advice, evidence } = await onlyFinding(world, "check-failing w3");
      match(evidence, /^`deploy` has not been deployed on w3 yet/);
      ok(!/edit|undo|boot/.test(advice), advice);
      await expectCure(world, "rollout -observe=0s -node=w3 deploy v1", 3);
    },
  );
}

const CANARIES = {
  "on a named host": async (world, lb) => await world.run(lb, "rollout -observe=0s -node=w1 deploy v2"),
  "next to a host that caught up later": async (world, lb, _w1, w2) => {
    await world.run(lb, "rollout -observe=0s -node=w1 deploy v2");
    w2.rebuild();
    w2.start();
  },
  "of a stopped rollout, next to a host that caught up later": async (world, lb, w1, w2) => {
    const rollout = world.type(lb, "rollout -observe=1m deploy v2");
    await world.reach(() => w1.application.version === "v2");
    await world.run(lb, "rollout -stop deploy");
    await world.finish(rollout);
    w2.rebuild();
    w2.start();
  },
};

for (const [what, start] of Object.entries(CANARIES)) {
  visit(`it offers to finish or roll back a canary ${what}`, webHosts(2), async (world, ...hosts) => {
    await retain(world, "v1");
    await start(world, ...hosts);
    await world.pass(620_000);
    const { commands } = await onlyFinding(world, "versions-differ w1");
    deepEqual(commands, ["rollout -skip-current -retain deploy v2", "rollback deploy"]);
    await expectCure(world, commands[1], 2);
  });
}
