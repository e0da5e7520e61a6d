/** Which version and secret a host that joined later gets in a rollback. The sequences use the notation of rows.ts. */
import { actText, endText } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence, parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { equal } from "../../support/assert.ts";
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
/** Each of these sends `b` the secret `prod`. */
const SEQUENCES = [
  `join c; v1 app=1 env=prod @c; ${GROUPS}; down c; prune c`,
  GROUPS,
  `${GROUPS}; rb @a`,
  `${GROUPS}; down a`,
  `${GROUPS}; v3 K app=3 @b`,
  `${GROUPS}; v3 K app=3 @a; v3 K app=3 @b`,
  `${GROUPS}; v3 A app=3 env=oops @a fail=a`,
  "join b; v2 app=2 env=prod; v2 K env=e1 @a",
  "join c; v2 R app=2 env=prod; v2 K env=e1 @a; join b; down c; prune c",
];

for (const [index, sequence] of SEQUENCES.entries()) {
  (index < 2 ? Deno.test : longTest)(`After ${sequence}, no rollback gives b the secret of a`, async () => {
    for (const wordOf of [() => "v1", (id: string) => `v1@${id}`]) {
      const { player, id } = await play(sequence);
      const act = await player.play(parseStep(`rb ${wordOf(id)}`));
      equal(act.after.get("b").version.env, "prod", actText(act));
    }
  });
}

/** In each of these, `b` joins after v1, and both hosts end up with a later version. */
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
    `After ${sequence}, a rollback to an ID gives the new host b the secret that went to all hosts`,
    async () => {
      const { player, id } = await play(`keep 5; v1 env=e1; join b; ${sequence}`);
      const act = await player.play(parseStep(`rb ${id}`));
      equal(
        `${endText(act)}, exit ${act.exitCode}`,
        "v1(1,e1) v1(1,e1), nothing retained, exit 0",
        actText(act),
      );
    },
  );
}

Deno.test("A host that waits after a zone-by-zone rotation doesn't keep the others from rolling back", async () => {
  const rotation = "v2 env=e2 @a; v2 env=e2 @c";
  const { player } = await play(`join c; v1 R env=e1; v2 R app=2; ${rotation}; join b; rb v1`);
  const act = player.acts.at(-1);
  equal(endText(act), "v1(1,e2) v1(1,e2) none, retained v1", actText(act));
});
