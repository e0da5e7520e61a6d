/**
 * Tests `serf history` in simulated clusters with one to three random incidents, one cluster for each seed. A sentence is
 * false if no incident explains it (tests/lab/history/expected.ts and tests/lab/history/incidents.ts).
 *
 * ```
 * deno run -A scripts/campaign/history.ts --seeds 500 --from 20001 --workers 2
 * deno run -A scripts/campaign/history.ts --seeds 20 --only healed-partition,paused --count 2
 * deno run -A scripts/campaign/history.ts --seed 14
 * ```
 * The first command prints each mistake with its seed, and the table of evidence.md. The second one uses only the
 * listed incidents. The third one replays a cluster and prints its history. It needs the same `--only` and `--count` as
 * the run that it replays.
 *
 * The exit code is 1 if a sentence was false.
 */
import { parseArgs } from "node:util";
import { type HistoryTask, INCIDENT_NAMES, runHistory } from "../../tests/lab/history/run.ts";
import { parseNames, parseSeed } from "../support/arguments.ts";
import { measureHistory, mistakesOf, tableOf } from "../measure/evidence/history.ts";

async function runOne(task: HistoryTask): Promise<boolean> {
  const { size, askedAt, truths, claims, missed, falseClaims } = await runHistory(task);
  const timeText = (ms: number) => new Date(ms).toISOString().slice(14, 21);
  console.log(`seed ${task.seed}: ${size} members, asked at ${askedAt}`);
  for (const { name, members, atMs } of truths) {
    console.log(
      `${timeText(atMs)}  ${missed.includes(name) ? "MISSED " : ""}${name} at ${members.join(", ")}`,
    );
  }
  console.log();
  for (const claim of claims) {
    console.log(`${timeText(claim.atMs)}  ${falseClaims.includes(claim) ? "FALSE " : ""}${claim.text}`);
  }
  return falseClaims.length === 0;
}

async function main(): Promise<boolean> {
  const text = { type: "string" } as const;
  const { values } = parseArgs({
    options: { seed: text, seeds: text, from: text, workers: text, only: text, count: text },
  });
  const among = parseNames(values.only, INCIDENT_NAMES, "incident") ?? INCIDENT_NAMES;
  const count = values.count === undefined ? undefined : Number(values.count);
  if (values.seed !== undefined) return await runOne({ seed: parseSeed(values.seed), among, count });
  const outcomes = await measureHistory({
    seeds: Number(values.seeds ?? 100),
    from: parseSeed(values.from ?? "1"),
    workers: Number(values.workers ?? 1),
    among,
    count,
  }, (line) => console.log(line));
  for (const line of mistakesOf(outcomes)) console.log(line);
  console.log(`\n${tableOf(outcomes)}`);
  return outcomes.every(({ falseClaims }) => falseClaims.length === 0);
}

if (import.meta.main) Deno.exitCode = await main() ? 0 : 1;
