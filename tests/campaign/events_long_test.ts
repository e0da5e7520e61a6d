/** Shows that the checker of user events can fail, and runs it with more seeds. */
import { deepEqual, ok } from "../support/assert.ts";
import { CASES } from "../lab/events/cases.ts";
import { runEvents } from "../lab/events/random_run.ts";
import { EventWorld } from "../lab/events/world.ts";

for (const { name, breach, play } of CASES) {
  Deno.test(`events: with the rules of HashiCorp's agents, the checker finds "${breach}" when ${name}`, () => {
    const world = new EventWorld({ seed: 1, size: 7, standard: 7, isStrict: true });
    play(world);
    const kinds = new Set(world.settle().map(({ kind }) => kind));
    ok(kinds.has(breach), [...kinds].join());
  });
}

Deno.test("events: 1000 random runs violate no delivery guarantee", () => {
  for (let seed = 21; seed <= 1_020; seed++) {
    deepEqual(runEvents(seed).breaches, [], `deno run -A scripts/campaign/events.ts --seed ${seed}`);
  }
});
