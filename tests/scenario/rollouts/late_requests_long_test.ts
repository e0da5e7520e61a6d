import { ok } from "../../support/assert.ts";
import { DELAYS_MS, playStory, STORIES } from "./late_requests.ts";

/** Delays every other request to each member, so that its retry, or the next request, overtakes it. */
function alternating(kind: string, delayMs: number, phase: number) {
  const counts = new Map<number, number>();
  return (each, to) => {
    if (each !== kind) return 0;
    counts.set(to, (counts.get(to) ?? to + phase) + 1);
    return counts.get(to) % 2 * delayMs;
  };
}

for (const title of Object.keys(STORIES)) {
  Deno.test(`Whichever request is late, ${title}`, async (test) => {
    const kinds = await playStory(title);
    ok(kinds.length >= 5, `${kinds}`);
    for (const [kind, delayMs] of kinds.flatMap((kind) => DELAYS_MS.map((delayMs) => [kind, delayMs]))) {
      await test.step(`${kind}, by ${delayMs / 1_000} s`, async () => {
        await playStory(title, (each) => each === kind ? delayMs : 0);
        for (const phase of [0, 1]) await playStory(title, alternating(kind, delayMs, phase));
      });
    }
  });
}
