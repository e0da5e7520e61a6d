/** A rollout without `-file` takes the build of its payload that hosts run. The doctor suggests one only if those are the right files. */
import { DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { webHosts } from "../rollouts/fleets.ts";
import { diagnosis, expectCure, onlyFinding, visit } from "./visits.ts";

const HOSTS = webHosts(3, { handlers: [{ ...DEPLOY, files: true }] });

async function send(world, flags: string, version: string, content: string): Promise<number> {
  const [lb] = world.hosts;
  lb.largeFiles.inputs.set("env", new TextEncoder().encode(content));
  const { exitCode } = await world.run(lb, `rollout -observe=0s ${flags} -file=env deploy ${version}`);
  await world.pass(3_000);
  return exitCode;
}

async function sendAndFail(world, host, flags: string, version: string, content: string): Promise<void> {
  host.handlerFault = "fails";
  equal(await send(world, flags, version, content), 1);
  host.handlerFault = undefined;
}

function contentOn({ runs }): string {
  return new TextDecoder().decode(runs.at(-1).files.get("env"));
}

/** The rollouts that the doctor suggests in any finding. */
async function suggestedRollouts(world): Promise<string[]> {
  const { findings } = await diagnosis(world);
  ok(findings.length > 0);
  return findings.flatMap(({ advice }) => advice.match(/(?<=`serf )rollout [^`]+/g) ?? []);
}

visit(
  "it does not advise redeploying the retained version if that would reinstall a wrong build",
  HOSTS,
  async (world, _lb, w1) => {
    await send(world, "-retain", "v1", "right");
    await sendAndFail(world, w1, "-retain", "v1", "wrong");
    const { commands } = await onlyFinding(world, "retained-failed w1");
    deepEqual(commands, ["rollback deploy"]);
    const { failedRuns } = JSON.parse((await world.run(w1, "status -format=json")).output);
    equal(failedRuns[0].repeat, undefined, "an older doctor would suggest it");
    await expectCure(world, commands[0], 3);
    equal(contentOn(w1), "right");
  },
);

visit(
  "it suggests the retained version if no host runs the other build with that label any more",
  HOSTS,
  async (world, _lb, w1, w2) => {
    await send(world, "-retain", "v1", "right");
    await send(world, "-node=w2", "v1", "wrong");
    await send(world, "-node=w2", "v3", "other");
    await sendAndFail(world, w1, "-node=w1", "v2", "right");
    deepEqual([contentOn(w2), await suggestedRollouts(world)], ["other", ["rollout -node=w1 deploy v1"]]);
    equal((await world.run(world.hosts[0], "rollout -observe=0s -node=w1 deploy v1")).exitCode, 0);
    equal(contentOn(w1), "right");
  },
);

visit(
  "it does not advise redeploying a version if that would install another host's build",
  HOSTS,
  async (world, _lb, w1) => {
    await send(world, "-retain", "v1", "production");
    await send(world, "-node=w2", "v1", "staging");
    w1.application.stop();
    await world.pass(10_000);
    deepEqual(await suggestedRollouts(world), []);
  },
);

visit(
  "it suggests redeploying the retained version if that installs the retained files",
  HOSTS,
  async (world, _lb, w1) => {
    await send(world, "-retain", "v1", "old");
    await send(world, "-retain", "v1", "right");
    await sendAndFail(world, w1, "-retain", "v2", "wrong");
    deepEqual(await suggestedRollouts(world), ["rollout -node=w1 deploy v1"]);
    await expectCure(world, "rollout -node=w1 deploy v1", 3);
    equal(contentOn(w1), "right");
  },
);
