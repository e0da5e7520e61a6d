/**
 * How often each kind of wrong report may occur while stories overlap.
 *
 * A ceiling limits the number of clusters that have such a report. The number of reports would not do, because one
 * mistake can reach every member. Clusters are independent, so their number has a binomial distribution, and the test
 * knows how often it fails by chance: with new seeds, or after a change that draws other random numbers.
 */
import { deepEqual, ok } from "../../support/assert.ts";
import { type Harm, HARM_NAMES } from "../../lab/stories/harms.ts";
import { runTruth } from "../../lab/stories/run.ts";
import { sum, totalOf } from "../../lab/stories/totals.ts";

/** Upper estimates of the percentage of clusters that have a wrong report of a kind, from scripts/campaign/truth.ts. */
export type Shares = { readonly usual: number } & Readonly<Partial<Record<Harm, number>>>;

/** For clusters of 6 to 14 members: the upper limits at 95 % confidence, after 200 clusters. */
export const SMALL: Shares = {
  usual: 1.5,
  "call-failed": 3,
  "call-join-crashed": 2.5,
  "call-outdated": 4,
  "call-missed": 2.5,
  "event-failed": 4,
  "event-other": 5,
};

/** The probability that one kind exceeds its ceiling by chance. */
const FALSE_ALARM = 1e-4;

/** The lowest number that `trials` trials with this probability exceed no more often than `FALSE_ALARM`. */
export function ceilingOf(trials: number, probability: number): number {
  let ceiling = 0;
  let exactly = (1 - probability) ** trials;
  for (let above = 1 - exactly; above > FALSE_ALARM; above -= exactly) {
    exactly *= (trials - ceiling) / ++ceiling * probability / (1 - probability);
  }
  return ceiling;
}

/** Runs one cluster for each seed from `from` on, and fails if a kind is above its ceiling. */
export function assertCeilings(shares: Shares, from: number, count: number, size?: number): void {
  const clusters = Array.from({ length: count }, (_, index) => {
    const { seed, faults, judged } = runTruth((from + index) >>> 0, { size });
    return { seed, faults, judged };
  });
  ok(sum(clusters.map(({ judged }) => judged.calls)) > 100 * count, "the members have reported too little");
  const above = HARM_NAMES.flatMap((harm) => {
    const { clusters: found, worstSeed } = totalOf(harm, clusters);
    const ceiling = ceilingOf(count, (shares[harm] ?? shares.usual) / 100);
    const repeat = `scripts/campaign/truth.ts --seed ${worstSeed}${
      size === undefined ? "" : ` --size ${size}`
    } --show ${harm}`;
    return found > ceiling ? [`${harm} in ${found} clusters, at most ${ceiling}: deno run -A ${repeat}`] : [];
  });
  deepEqual(above, []);
}
