/** Sums up the outcomes of many seeds. */
import type { Outcome } from "./run.ts";

const SEEDS_SHOWN = 12;

/** How often each rule has judged, and each action and result has occurred. */
export function totalsOf(outcomes: readonly Outcome[]): Map<string, number> {
  const totals = new Map<string, number>();
  for (const [what, count] of outcomes.flatMap(({ counts }) => Object.entries(counts))) {
    totals.set(what, (totals.get(what) ?? 0) + count);
  }
  return new Map([...totals].sort());
}

/** Two lines for each kind of breach: its seeds, and an example. */
export function breachLines(outcomes: readonly Outcome[]): string[] {
  const all = outcomes.flatMap(({ seed, breaches }) => breaches.map((breach) => ({ seed, ...breach })));
  return [...Map.groupBy(all, ({ kind }) => kind)].flatMap(([kind, breaches]) => {
    const seeds = [...new Set(breaches.map(({ seed }) => seed))];
    return [
      `${kind}: ${seeds.length} seeds: ${seeds.slice(0, SEEDS_SHOWN).join(" ")}`,
      `  ${breaches[0]!.text}`,
    ];
  });
}
