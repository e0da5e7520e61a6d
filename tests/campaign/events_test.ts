/** The promise about user events, and the checker that holds simulated clusters to it. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { CASES } from "../../lab/events/cases.ts";
import { runEvents } from "../../lab/events/random_run.ts";
import { EventWorld } from "../../lab/events/world.ts";

for (const { name, play } of CASES) {
  Deno.test(`events: all arrive once and in order when ${name}`, () => {
    const world = new EventWorld({ seed: 1, size: 7 });
    play(world);
    deepEqual(world.settle(), []);
    for (const { life } of world.cluster.running) equal(life.serf.events.missed.size, 0);
  });
}

Deno.test("events: a member that restarts without its snapshot does not hide the events of its earlier run", () => {
  deepEqual(runEvents(5860).breaches, []);
});

Deno.test("events: a joiner whose fetch is held up by a cut skips no event from after its join", () => {
  for (const seed of [8503, 8690]) deepEqual(runEvents(seed).breaches, []);
});

Deno.test("events: a joiner gets an event with a low Lamport time that is sent a millisecond after its join", () => {
  deepEqual(runEvents(890).breaches, []);
});

Deno.test("events: a member asks all others in turn, and finds the only one that still has an event", () => {
  deepEqual(runEvents(1101).breaches, []);
});

Deno.test("events: 20 random runs keep the promise", () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { breaches, deliveries } = runEvents(seed);
    deepEqual(breaches, [], `deno run -A scripts/events.ts --seed ${seed}`);
    ok(deliveries > 0);
  }
});
