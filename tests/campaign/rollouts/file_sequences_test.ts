import { FileChecker } from "../../lab/rollouts/sequences/file_checker.ts";
import { playFileSequence } from "../../lab/rollouts/sequences/file_sequence.ts";
import { actText } from "../../lab/rollouts/sequences/act.ts";
import { parseSequence, parseStep } from "../../lab/rollouts/sequences/notation.ts";
import { Player } from "../../lab/rollouts/sequences/player.ts";
import { deepEqual } from "../../support/assert.ts";
import { seeds } from "../../support/size.ts";

function violationsIn(acts) {
  const checker = new FileChecker();
  return acts.flatMap((act) => checker.judge(act));
}

for (const seed of seeds(5, 60)) {
  Deno.test(`No host gets a file that was not meant for it in random sequence ${seed}`, async () => {
    const acts = await playFileSequence(seed);
    deepEqual(violationsIn(acts), [], acts.map(actText).join("\n"));
  });
}

Deno.test("The file checker notices an old secret, both on a live host and in a catch-up", async () => {
  const steps = parseSequence("v1 R app=1 env=e1; v1 K env=e2; down b; v2 R K app=2 env=e1; up b");
  const player = await new Player(["a", "b"], steps).start();
  for (const step of steps) await player.play(step);
  deepEqual(violationsIn(player.acts), []);
  const withoutName = player.acts.with(3, { ...player.acts[3], step: parseStep("v2 R K app=2") });
  deepEqual(violationsIn(withoutName), ["a", "b"].map((host) => `${host} gets the wrong env in v2(2,e1)`));
});

/** The sequence, a replacement for its last step, and the host to which that step gives the version of `a`. */
const PLANTED = [
  ["v2 app=2 env=e2 @a; v2 K env=own @a; v2 @a", "v2", "b"],
  ["v2 K app=2 @b; v2 app=2 env=own @a; join c; v2 @a", "v2", "c"],
  ["v1 K env=own @a; v2 K app=2 @a; ev v2 R; join c", "join c", "c"],
  ["join c; down c; v2 R app=2 env=own @a,b; lose c; ev v2", "ev v2", "c"],
];

for (const [sequence, lastStep, host] of PLANTED) {
  Deno.test(`The file checker notices a canary's secret on ${host} after '${sequence}'`, async () => {
    const steps = parseSequence(`v1 R app=1 env=e1; ${sequence}`);
    const player = await new Player(["a", "b"], steps).start();
    for (const step of steps) await player.play(step);
    const last = player.acts.at(-1);
    const runs = [{ host, version: last.after.get("a").version, hasSucceeded: true }];
    const found = violationsIn(player.acts.with(-1, { ...last, step: parseStep(lastStep), runs }));
    deepEqual(found.filter((text) => text.includes("env")), [`${host} gets the wrong env in v2(2,own)`]);
  });
}
