/** Rollouts with files that need more than a sequence: tags, long host names, other file names or agent options. */
import { parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { FIRST, paste, play } from "./sequence_play.ts";

Deno.test("A new host takes no canary's secret after a release with too many targets to list", async () => {
  const others = Array.from({ length: 8 }, (_, index) => `${"long".repeat(14)}${index}`);
  const { act, story } = await play(
    `v1 app=1 env=prod; v1 env=own @a,${others.slice(1)}; v2 app=2 @a; join c; v2 @c`,
    ["a", ...others],
  );
  equal(act.after.get("c").version?.text, "v2(2,prod)", story);
});

for (const [role, expected] of [["web", "v2(2,e2)"], ["db", "v2(2,e1)"], ["preweb", "v2(2,e1)"]]) {
  Deno.test(`After a secret for role=web, a forgotten host with role=${role} catches up to ${expected}`, async () => {
    const { player } = await play(`${FIRST}; down b; prune b`, ["a", "b"], ({ world }) => {
      world.host("a").reconfigure({ tags: { role: "web" } });
      world.host("b").reconfigure({ tags: { role } });
    });
    await paste(player, "rollout -retain -tag role=web -file=app -file=.env deploy v2", {
      app: "2",
      ".env": "e2",
    });
    equal((await player.play(parseStep("up b"))).after.get("b").version.text, expected);
  });
}

Deno.test("A rollout that was queued behind one that adds a secret keeps that secret", async () => {
  const { player } = await play("v1 R app=1; v2 R app=2 env=e1 upto=1; v3 R app=3 upto=0");
  const { after } = await player.rest(700_000);
  deepEqual([...after.values()].map(({ version }) => version.text), ["v3(3,e1)", "v3(3,e1)"]);
});

Deno.test("A renamed archive replaces the old one, also on a host that was down and in a rollback", async () => {
  const { player } = await play("v0 app=0");
  const filesOn = (name: string) => [...player.world.host(name).runs.at(-1).files.keys()];
  const files = { "app-1.2.tgz": "1", "app-1.3.tgz": "2", "app-3fa9c1d.tgz": "3", "serf.sig": "4" };
  await paste(player, "rollout -retain -file=app-1.2.tgz -file=serf.sig deploy v1", files);
  await player.play(parseStep("down b"));
  await paste(player, "rollout -file=app-1.3.tgz deploy v2 && rollout -file=app-3fa9c1d.tgz deploy v3");
  await player.play(parseStep("up b"));
  await player.rest(10_000);
  deepEqual(filesOn("b"), ["app-3fa9c1d.tgz"]);
  await paste(player, "rollout -file=app-1.2.tgz deploy v3 && rollback deploy v2");
  deepEqual(filesOn("a"), ["app-1.3.tgz"]);
});

Deno.test("Without encryption, a leader sends no new files unless it is allowed to, but still rolls back", async () => {
  const { player } = await play(`${FIRST}; v2 R K app=2`);
  const { world } = player;
  const [leader] = world.hosts;
  leader.reconfigure({ options: { ...leader.spec.options, allow_unencrypted_files: false } });
  void leader.upgrade();
  await world.pass(20_000);
  match(
    (await player.play(parseStep("v3 R K app=3"))).output.at(-1),
    /encryption is not enforced.* allow_unencrypted_files/,
  );
  equal(
    await paste(player, "rollback deploy && rollout -keep-files deploy v1"),
    "v1(1,e1) v1(1,e1), retained v1",
  );
});
