import { ok } from "../support/assert.ts";
import { runSeed } from "./run.ts";
import { effectsOf } from "./faults/schedule.ts";
import { FAULTS, planOf } from "./plan.ts";
import { CORPUS } from "./corpus.ts";

const SEEDS = 200;

Deno.test("campaign: 200 fixed seeds pass, and every kind of fault takes effect in some of them", () => {
  const counts = new Map<string, number>();
  for (let seed = 1; seed <= SEEDS; seed++) {
    const report = runSeed(seed, {}, CORPUS);
    ok(report.checks > 100, `seed ${seed}: ${report.checks} checks`);
    for (const [name, times] of report.counts) counts.set(name, (counts.get(name) ?? 0) + times);
  }
  const packets = ["lost", "duplicated", "held back", "cut", "delayed by a block"].map((what) =>
    `packets: ${what}`
  );
  const effects = [
    ...packets,
    "streams: broken",
    "disks: refused",
    "keys rotated",
    "lost name conflict",
    "refutations",
    "pruned while alive",
    "departures",
    "failures confirmed",
    "snapshots compared",
    "snapshots rewritten",
    "snapshots torn when read",
  ];
  for (const name of [...FAULTS, ...FAULTS.map(effectsOf), ...effects]) {
    ok((counts.get(name) ?? 0) >= 10, `${name} happened ${counts.get(name) ?? 0} times`);
  }
});

Deno.test("campaign: no running member is reported as failed when UDP is blocked and members restart", () => {
  // With most other faults, a report can be right, and is not judged.
  const without = FAULTS.filter((fault) => !["tcp-only", "restart", "crash", "middlebox"].includes(fault));
  const seeds = Array.from({ length: SEEDS }, (_, index) => index + 1)
    .filter((seed) => planOf(seed).faults.includes("tcp-only"));
  ok(seeds.length >= 20);
  for (const seed of seeds) runSeed(seed, { without });
});
