import { deepEqual, ok } from "../../support/assert.ts";
import { runDeployments } from "./random_run.ts";

/** Registers a test for these seeds. `DEPLOY_SEEDS=FIRST+COUNT` chooses others. */
export function testSeeds(defaults: string): void {
  const [first, count] = (Deno.env.get("DEPLOY_SEEDS") ?? defaults).split("+").map(Number) as [
    number,
    number,
  ];
  Deno.test(`roll-outs and retained values keep their promises under random faults, seeds ${first}+${count}`, async () => {
    const failed: string[] = [];
    let runs = 0;
    let results = 0;
    for (let seed = first; seed < first + count; seed++) {
      const result = await runDeployments(seed);
      runs += result.runs;
      results += result.results;
      if (result.breaches.length === 0) continue;
      if (failed.push(`seed ${seed}: ${result.breaches[0]}`) === 1) console.log(result.story.join("\n"));
    }
    console.log(`${runs} runs of handlers, ${results} results of roll-outs`);
    deepEqual(failed, []);
    ok(runs > count);
  });
}
