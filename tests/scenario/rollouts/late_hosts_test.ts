/** Which files a host that joined later gets in a rollback. The sequences use the notation of rows.ts. */
import { actText, endText } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence, parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { longTest } from "../../support/size.ts";

/** Sends v1 to `a` alone. `id` is the ID of its files. */
async function play(sequence: string) {
  const [first, ...steps] = parseSequence(`v1 app=1 env=e1 @a; ${sequence}`);
  const player = await new Player(["a"], [first, ...steps]).start();
  await player.play(first);
  const { output } = await player.world.run(player.world.hosts[0], "deployed -format=json");
  for (const step of steps) await player.play(step);
  return { player, id: JSON.parse(output).deployments[0].runs[0].files };
}

const GROUPS = "join b; v2 app=2 env=e1 @a; v2 app=2 env=prod @b";
const REFUSED = [
  `join c; v1 app=1 env=prod @c; ${GROUPS}; down c; prune c`,
  GROUPS,
  `${GROUPS}; rb @a`,
  `${GROUPS}; down a`,
  `${GROUPS}; v3 K app=3 @b`,
  `${GROUPS}; v3 K app=3 @a; v3 K app=3 @b`,
  `${GROUPS}; v2 A app=2 env=oops fail=a`,
  `${GROUPS}; v3 A app=3 env=oops fail=a`,
  "join b; v2 app=2 env=e1; v2 K env=prod @b",
  "join c; v2 R app=2 env=prod; v2 K env=e1 @a; join b; down c; prune c",
  "join b; v2 R app=2 env=e1; v2 K env=prod @b; down b",
];

for (const [index, sequence] of REFUSED.entries()) {
  (index < 2 ? Deno.test : longTest)(`After ${sequence}, b does not get the secret of a`, async () => {
    const { player, id } = await play(sequence);
    for (const word of ["v1", `v1@${id}`, id]) {
      const act = await player.play(parseStep(`rb ${word}`));
      ok(act.runs.every(({ host }) => host !== "b"), actText(act));
      if (!act.before.get("b").isUp) continue;
      equal(act.exitCode, 1);
      match(
        act.output.join(),
        /(b would get|it must not get) the files .*'v1@\w+', which went only to other hosts\./,
      );
    }
    if (!player.acts.at(-1).after.get("b").isUp) deepEqual((await player.play(parseStep("up b"))).runs, []);
  });
}

/** Each of these gives `b` only files that `a` has too. */
const SHARED = [
  "v2 K app=2 @a,b; v2 K env=e2 @a; v2 K env=e2 @b",
  "v2 app=2 env=e1 @a; v2 app=2 env=e1 @b",
  "v2 K app=2 @a; v2 K env=e2 @a; v2 app=2 env=e2 @b",
  "v2 K app=2 @a,b; v2 K env=e2 @a; v3 app=3 env=e2 @a,b",
  "v2 K app=2 @a,b; v2 K env=typo @a; rb",
  "v2 K app=2 @a,b; v2 K env=typo @b nobuild",
  "v2 K app=2 @a,b; v2 K env=typo @a fail=a; v2 K env=e1 @a",
  "v2 K app=2 @a,b; v2 K env=e2 @a,b fail=a",
  "v2 K app=2 @a,b; v2 K A env=e2 @a,b fail=a",
  "v2 K app=2 @a,b; down b; v2 K env=e2 @a,b; up b",
];

for (const [index, sequence] of SHARED.entries()) {
  (index === 0 ? Deno.test : longTest)(
    `After ${sequence}, the new host b rolls back only if v1 was for all hosts`,
    async () => {
      for (const [first, onB] of [["v1", "v1(1,e1)"], ["v1 @a", undefined]]) {
        const { player, id } = await play(`keep 5; ${first}; join b; ${sequence}`);
        const act = await player.play(parseStep(`rb ${id}`));
        const versions = ["a", "b"].map((host) => act.after.get(host).version.text);
        const expected = ["v1(1,e1)", onB ?? act.before.get("b").version.text];
        deepEqual([act.exitCode, versions], [onB ? 0 : 1, expected], actText(act));
      }
    },
  );
}

Deno.test("A host that joins after a zone-by-zone secret rotation can roll back and keep the secret", async () => {
  const rotation = (payload, env) => `${payload} K env=${env} @a; ${payload} K env=${env} @c`;
  const sequence = `keep 5; join c; v1 R; ${rotation("v1", "e2")}; v2 R K app=2; ${
    rotation("v2", "e3")
  }; v2 S R K; join b; rb v1 K`;
  const act = (await play(sequence)).player.acts.at(-1);
  deepEqual([act.exitCode, endText(act)], [0, "v1(1,e3) v1(1,e3) v1(1,e3), retained v1"], actText(act));
});
