import { equal, throws } from "../../../support/assert.ts";
import { Awareness } from "../../../../lib/memberlist/state/awareness.ts";

Deno.test("Awareness.apply() keeps the score between 0 and maxMultiplier - 1", () => {
  const awareness = new Awareness(8);
  equal(awareness.score, 0);
  awareness.apply(-1);
  equal(awareness.score, 0);
  awareness.apply(3);
  equal(awareness.score, 3);
  awareness.apply(100);
  equal(awareness.score, 7);
  awareness.apply(-2);
  equal(awareness.score, 5);
});

Deno.test("Awareness.scaleMs() multiplies by score + 1", () => {
  const awareness = new Awareness(8);
  equal(awareness.scaleMs(1000), 1000);
  awareness.apply(7);
  equal(awareness.scaleMs(1000), 8000);
});

Deno.test("Awareness keeps the score at 0 if maxMultiplier is 1, and throws if maxMultiplier is 0", () => {
  const awareness = new Awareness(1);
  awareness.apply(5);
  equal(awareness.score, 0);
  throws(() => new Awareness(0));
});
