/**
 * Checks the delivery guarantee for user events in simulated clusters.
 *
 * ```
 * deno run -A scripts/campaign/events.ts --seeds 10000      random runs; exit code 1 after a breach
 * deno run -A scripts/campaign/events.ts --seed 17          tells the story of one run
 * deno run -A scripts/campaign/events.ts --standard            the same runs with the rules of HashiCorp's agents
 * ```
 */
import { parseArgs } from "node:util";
import { runEvents } from "../../tests/lab/events/random_run.ts";

const SHOWN_MAX = 20;

const { values } = parseArgs({
  args: Deno.args,
  options: {
    seeds: { type: "string", default: "1000" },
    first: { type: "string", default: "1" },
    seed: { type: "string" },
    standard: { type: "boolean", default: false },
  },
});
const first = Number(values.seed ?? values.first);
const seeds = values.seed === undefined ? Number(values.seeds) : 1;
const failedRuns = new Map<string, number>();
let failed = 0;
let deliveries = 0;
let reported = 0;
let relayed = 0;
for (let seed = first; seed < first + seeds; seed++) {
  const result = runEvents(seed, values.standard);
  const { breaches } = result;
  deliveries += result.deliveries;
  relayed += result.relayed;
  reported += result.reported;
  if (values.seed !== undefined) console.log(result.story.join("\n"));
  for (const kind of new Set(breaches.map(({ kind }) => kind))) {
    failedRuns.set(kind, (failedRuns.get(kind) ?? 0) + 1);
  }
  if (breaches.length === 0 || ++failed > SHOWN_MAX) continue;
  for (const { kind, text } of breaches.slice(0, seeds === 1 ? SHOWN_MAX : 1)) {
    console.log(`seed ${seed}: ${kind} ${text}`);
  }
}
console.log(
  `${seeds} runs, ${deliveries} deliveries, ${relayed} relayed events, ${reported} events reported as missed, ` +
    `${failed} runs with breaches`,
);
for (const [kind, count] of failedRuns) console.log(`  ${kind}: ${count} runs`);
Deno.exitCode = failed === 0 ? 0 : 1;
