import { deepEqual, ok } from "../../support/assert.ts";
import { runTruth } from "../../lab/stories/run.ts";
import { STORY_NAMES } from "../../lab/stories/stories.ts";

for (const name of STORY_NAMES) {
  Deno.test(`truth: no report is wrong in the story ${name}`, () => {
    const { faults, stories, judged: { calls } } = runTruth(1, { only: [name], size: 7, durationMs: 45_000 });
    deepEqual(faults, []);
    ok(stories.get(name)! >= 2 && calls > 30, `${stories.get(name)} stories, ${calls} calls`);
  });
}

Deno.test("truth: a run depends on its seed only", () => {
  const [one, two] = [1, 2].map(() => runTruth(2, { size: 8, durationMs: 30_000 }));
  deepEqual(one!.faults, two!.faults);
  deepEqual(one!.delays, two!.delays);
  deepEqual(one!.judged, two!.judged);
});
