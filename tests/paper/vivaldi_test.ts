/**
 * The accuracy of Vivaldi on known networks. The networks and the limits for the mean and the maximum relative error
 * are those of HashiCorp's tests. A test has 1 000 rounds. In each round, every node measures one random other node.
 *
 * HashiCorp's tests run once, with the random numbers of one seed, and their limits are just above the results. With
 * the same random numbers, the results here are the same to six digits. With most other seeds, the errors are within
 * the limits too. The circle is an exception: only a fifth of all seeds is within the limits, with either
 * implementation. So this test has a higher limit for the mean error of the circle.
 */
import { equal, ok } from "../support/assert.ts";
import { GoRandom } from "../lab/paper/go_random.ts";
import { median } from "../../scripts/measure/tables.ts";
import { relativeErrors, seededErrors, TRIALS } from "../lab/paper/vivaldi_networks.ts";

const SEEDS = Array.from({ length: 21 }, (_, index) => index + 1);
/**
 * Limit for the mean error of the circle. The median over 201 seeds is 0.00316 for HashiCorp's implementation and
 * 0.00315 for ours.
 */
const CIRCLE_MEAN = 0.0033;

for (const { name, network, limit, theirs } of TRIALS) {
  const mean = name.startsWith("a circle") ? CIRCLE_MEAN : limit.mean;
  Deno.test(`Vivaldi section 4: ${name}: the mean error is at most ${mean}, the maximum ${limit.max}`, () => {
    const runs = SEEDS.map((seed) => seededErrors(network(seed), seed));
    const seen = { mean: median(runs.map((run) => run.mean)), max: median(runs.map((run) => run.max)) };
    ok(seen.mean <= mean && seen.max <= limit.max, JSON.stringify(seen));
  });
  if (theirs === undefined) continue;
  Deno.test(`Vivaldi section 4: ${name}: with HashiCorp's random numbers, the errors are HashiCorp's`, () => {
    const directions = new GoRandom();
    const { mean, max } = relativeErrors(network(1), new GoRandom(), () => directions);
    equal(mean.toPrecision(6), theirs.mean.toPrecision(6));
    equal(max.toPrecision(6), theirs.max.toPrecision(6));
    ok(mean <= limit.mean && max <= limit.max);
  });
}

Deno.test("GoRandom returns the numbers of Go's generator", () => {
  const integers = new GoRandom();
  const floats = new GoRandom();
  equal(
    Array.from({ length: 12 }, () => integers.below(25)).join(" "),
    "6 12 22 9 6 18 0 15 6 0 19 11",
  );
  equal(floats.uniform(), 0.6046602879796196);
  equal(floats.uniform(), 0.9405090880450124);
});
