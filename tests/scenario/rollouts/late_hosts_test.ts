/** Which files a host that joined later gets in a rollback. The sequences use the notation of rows.ts. */
import { actText, endText } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence, parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { deepEqual, match } from "../../support/assert.ts";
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
      deepEqual([act.exitCode, act.runs], [1, []], actText(act));
      match(act.output.join(), /b would get the files of 'v1@\w+', which went only to other hosts\. Only /);
    }
  });
}

const ACCEPTED = [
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
  "v2 K app=2 @a,b; v3 K app=3 @b",
];

for (const [index, sequence] of ACCEPTED.entries()) {
  (index === 0 ? Deno.test : longTest)(`After ${sequence}, the new host b rolls back with a`, async () => {
    const { player } = await play(`keep 5; join b; ${sequence}; rb v1`);
    const act = player.acts.at(-1);
    deepEqual([act.exitCode, endText(act)], [0, "v1(1,e1) v1(1,e1), nothing retained"], actText(act));
  });
}

const ROTATION = "v1 K env=e2 @a; v1 K env=e2 @c";

for (
  const sequence of [
    `v1 app=1 env=e1; ${ROTATION}; join b; v2 app=2 env=e2 @b; rb`,
    `keep 5; v1 R app=1 env=e1; ${ROTATION}; v2 R K app=2; v2 K env=e3 @a; v2 K env=e3 @c; join b; rb v1`,
  ]
) {
  Deno.test(`A host that joins after a zone-by-zone secret rotation can roll back: ${sequence}`, async () => {
    const steps = parseSequence(sequence);
    const player = await new Player(["a", "c"], steps).start();
    for (const step of steps) await player.play(step);
    const act = player.acts.at(-1);
    deepEqual([act.exitCode, endText(act).split(", ")[0]], [0, "v1(1,e2) v1(1,e2) v1(1,e2)"], actText(act));
  });
}
