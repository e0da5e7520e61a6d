/**
 * Checks that simulated clusters reassemble after reboots and power cuts. Exits with code 1 if one does not.
 *
 * ```
 * deno run -A scripts/campaign/reboots.ts --seeds 2000 --from 1
 * deno run -A scripts/campaign/reboots.ts --seed 17      prints the steps of one run
 * deno run -A scripts/campaign/reboots.ts --kind no-key  see SITE_KINDS; the default is `init`
 * ```
 */
import { parseArgs } from "node:util";
import { runReboots, SITE_KINDS } from "../../tests/lab/reboots/run.ts";
import { parseSeed } from "../support/arguments.ts";

const text = { type: "string" } as const;
const { values } = parseArgs({ options: { seed: text, seeds: text, from: text, kind: text } });
const kind = SITE_KINDS[values.kind ?? "init"];
if (kind === undefined) throw new Error(`--kind must be one of: ${Object.keys(SITE_KINDS).join(", ")}`);
const from = parseSeed(values.seed ?? values.from ?? "1");
const count = values.seed === undefined ? Number(values.seeds ?? 100) : 1;
let failed = 0;
for (let seed = from; seed < from + count; seed++) {
  const { story, breaches } = await runReboots(seed, kind);
  if (values.seed !== undefined) console.log(story.join("\n"));
  if (breaches.length === 0) continue;
  failed++;
  console.log(`seed ${seed}: ${breaches.join("; ")}`);
}
console.log(`${count} runs, ${failed} with a wrong member list`);
Deno.exitCode = failed === 0 ? 0 : 1;
