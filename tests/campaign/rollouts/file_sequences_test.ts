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
