/** After exit code 0, a new host does not get the version that the command has replaced. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { versionsOf, webHosts, whoRan } from "./fleets.ts";
import { CI_FLAGS, releaseScenario, withLateHosts } from "./releases.ts";
import { CONDITION, DEPLOY } from "../../lab/rollouts/world/host_spec.ts";
import { paste, play } from "./sequence_play.ts";

for (
  const [sequence, expected, retained, exitCode] of [
    ["v1 R app=1 env=e1; v2 D app=2 env=e2; join c", "v2(2,e2) v2(2,e2) v2(2,e2)", "v2", 0],
    ["v1 R app=1 env=e1; v1 D K env=e2; join c", "v1(1,e2) v1(1,e2) v1(1,e2)", "v1", 0],
    ["v1 R; v2 @a; v2 D S; join c", "v2 v2 v2", "v2", 0],
    ["v1 R; v2; join c", "v2 v2 v1", "v1", 0],
    ["v1 R; v2 D @a", "v2 v1", "v1", 0],
    ["v1 R; v2 D @a,b", "v2 v2", "v2", 0],
    ["v1 R; v2 D fail=b", "v2 v2", "v1", 1],
    ["v1 R app=1 env=e1; v1 K env=own @a; v1 D", "v1(1,own) v1(1,e1)", "v1", 0],
    ["v1 R app=1 env=e1; v2 app=2 env=own @a; v2 K app=2 @b; v2 D", "v2(2,own) v2(2,e1)", "v2", 0],
    ["v1 R app=1 env=e1; v2 app=2 @a; v2 app=2b @b; v2 D", "v2(2,e1) v2(2b,e1)", "v1", 2],
    ["v1; v2 @a; v2 @b; join c; v2 S A fail=c", "v2 v2 v2", undefined, 1],
    ["v1; join c; v1; v2 @a; v2 @b; v2 S A fail=c", "v1 v1 v1", undefined, 1],
    ["v1; v2 @a; v2 @b; v3; v2 @a; v2 S A fail=b", "v3 v3", undefined, 1],
  ]
) {
  Deno.test(`'${sequence}' ends on ${expected}`, async () => {
    const { act, player, story } = await play(sequence);
    const { after, retained: value } = player.acts.at(-1);
    const versions = [...after.values()].map(({ version }) => version?.text).join(" ");
    deepEqual([versions, value, act.exitCode], [expected, retained, exitCode], story);
    if (exitCode === 2) match(act.output.at(-1), /^'v1' is still retained, .* different files/);
  });
}

releaseScenario(
  "A rollout retains nothing by default if the name has no retained value",
  webHosts(2),
  async (fleet) => {
    equal((await fleet.rollOut("v1")).summary, "Done: 2 ok");
    await fleet.endsOn({ w1: "v1", w2: "v1" }, undefined);
  },
);

releaseScenario(
  "Repeating the retained version does not make a host that was down deploy it again",
  webHosts(3),
  async (fleet, w1) => {
    await fleet.retain("v1");
    await fleet.leave(w1);
    equal((await fleet.rollOut("v1")).summary, "Done: 2 ok. Left the cluster: w1");
    await fleet.start(w1);
    deepEqual(w1.payloads, ["v1"]);
  },
);

releaseScenario(
  "A rollout in a minority deploys, says that it has not retained, and exits with 2",
  webHosts(5),
  async (fleet, ...hosts) => {
    await fleet.retain("v1");
    for (const host of hosts.slice(2)) host.killAgent();
    await fleet.world.pass(40_000);
    match((await fleet.attempt("v2", "-dry-run")).output, /^Warning: this version would not be retained/m);
    const { exitCode, output } = await fleet.attempt("v2");
    equal(exitCode, 2);
    match(output, /Not retained\n'v1' is still retained, .* Use -retain -retain-minority/);
    deepEqual(whoRan(fleet.world, "v2"), ["w1", "w2"]);
  },
);

releaseScenario("A rollout does not retain an empty payload by default", webHosts(2), async (fleet) => {
  await fleet.retain("v1");
  const { exitCode, output } = await fleet.finish(fleet.world.type(fleet.lb, "rollout -observe=0s deploy"));
  equal(exitCode, 2);
  match(output, /It was not replaced, because the payload is empty/);
});

releaseScenario(
  "An automatic rollback that changes nothing keeps the retained version's files findable",
  [
    ...withLateHosts(1, 1).map((host) => ({
      ...host,
      handlers: [{ ...DEPLOY, files: true, prepare: "build" }],
    })),
    { name: "w3", copies: [], handlers: [{ ...DEPLOY, only_if: CONDITION }] },
  ],
  async (fleet, w1, w2, w3) => {
    w3.needs = () => false;
    await fleet.rollOut("v1", fleet.file("v1"), "-retain");
    await fleet.failOn(w1, "v2", fleet.file("v2"), "-retain");
    w1.canPrepare = () => false;
    await fleet.attempt("v3", fleet.file("v3"), ...CI_FLAGS);
    await fleet.start(w2);
    deepEqual(versionsOf(w2), ["v1"]);
  },
);

Deno.test("A rollback of one host gives its earlier canary to no host that is away, and its advice works", async () => {
  const { player, act, story } = await play(
    "v1 R app=1 env=e1; s1 app=s env=stage @a; v2 R app=2; down b; rb @a",
  );
  const [, command] = /b would get 's1@\w+', which went only to other hosts\..* run: (serf .*)$/
    .exec(act.output.at(-1)) ?? [];
  ok(command, story);
  equal(await paste(player, command), "v1(1,stage), retained v1");
});
