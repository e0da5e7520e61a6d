/** The promise about user events, and the checker that holds simulated clusters to it. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { CASES } from "../lab/events/cases.ts";
import { deploy, EDGES } from "../lab/events/edges.ts";
import { runEvents } from "../lab/events/random_run.ts";
import { EventWorld } from "../lab/events/world.ts";
import { seeds } from "../support/size.ts";

for (const { name, play } of CASES) {
  Deno.test(`events: all arrive once and in order when ${name}`, () => {
    const world = new EventWorld({ seed: 1, size: 7 });
    play(world);
    deepEqual(world.settle(), []);
    for (const { life } of world.cluster.running) equal(life.serf.events.missed.size, 0);
  });
}

for (const { name, standard = 0, missed = 0, play } of EDGES) {
  Deno.test(`events: nothing runs twice or is silently lost when ${name}`, () => {
    const world = new EventWorld({ seed: 1, size: 5, standard });
    const { nodes } = world.cluster;
    deploy(world, nodes[0]!, 2);
    play(world, nodes[4]!, nodes[0]!);
    deepEqual([world.settle(), world.ledger.reported], [[], missed]);
  });
}

Deno.test("events: random runs violate no delivery guarantee", () => {
  for (const seed of seeds(8, 20)) {
    const { breaches, deliveries } = runEvents(seed);
    deepEqual(breaches, [], `deno run -A scripts/campaign/events.ts --seed ${seed}`);
    ok(deliveries > 0);
  }
});
