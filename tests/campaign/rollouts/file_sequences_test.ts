import { playRandomSequence } from "../../lab/rollouts/secrets/random_sequence.ts";
import { deepEqual } from "../../support/assert.ts";
import { seeds } from "../../support/size.ts";

for (const seed of seeds(3, 60)) {
  Deno.test(`Each host gets the version and the secret that were meant for it in random sequence ${seed}`, async () => {
    const { violations, story } = await playRandomSequence(seed);
    deepEqual(violations, [], story.join("\n"));
  });
}
