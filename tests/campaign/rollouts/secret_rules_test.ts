/** Each of the rollout checker's rules for secrets can fail. These tests falsify what one run received. */
import { Verdicts } from "../../lab/rollouts/judge/facts.ts";
import { SecretRules } from "../../lab/rollouts/judge/secret_rules.ts";
import { DEPLOY, WEB } from "../../lab/rollouts/world/host_spec.ts";
import { World } from "../../lab/rollouts/world/world.ts";
import { deepEqual } from "../../support/assert.ts";

const encode = (text: string) => new TextEncoder().encode(text);

Deno.test("The rollout checker notices a missing, foreign, replaced, failed or damaged secret", async () => {
  const handlers = [{ ...DEPLOY, files: true }];
  const world = await new World(
    ["a", "b"].map((name) => ({ name, copies: [WEB], handlers, tags: { group: name } })),
  )
    .start();
  const [a, b] = world.hosts;
  const sends = [];
  a.largeFiles.inputs.set("app", encode("code"));
  for (
    const [content, filter] of [["old", "-retain"], ["own", "-node=b"], ["other", "-tag=group=^a$"], [
      "typo",
      "-node=b",
    ]]
  ) {
    a.largeFiles.inputs.set(".env", encode(content));
    b.handlerFault = content === "typo" ? "fails" : undefined;
    sends.push({
      content,
      command: await world.run(a, `rollout -observe=0s -file=app -file=.env ${filter} deploy v1`),
    });
  }
  b.handlerFault = undefined;
  await world.pass(45_000);
  await world.run(a, "rollout -observe=0s -file=app deploy v2");
  const breachesWith = (content: string | undefined) => {
    const verdicts = new Verdicts();
    Object.assign(b.runs.at(-1), {
      files: new Map(content === undefined ? [] : [[".env", encode(content)]]),
    });
    new SecretRules(world, sends, verdicts).judge();
    return verdicts.breaches.map(({ kind }) => kind).join();
  };
  const contents = ["own", undefined, "other", "old", "typo", "ow"];
  deepEqual(contents.map(breachesWith), ["", "needed", "meant", "replaced", "failed", "files"]);
});
