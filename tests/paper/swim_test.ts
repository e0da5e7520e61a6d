/**
 * The claims of SWIM (Das, Gupta, Motivala: "SWIM: Scalable Weakly-consistent Infection-style Process Group
 * Membership Protocol", DSN 2002), measured in simulations of the engine.
 */
import { equal, ok } from "../support/assert.ts";
import { expectedDetectionPeriod, firstDetections, loadAtRest, longestProbeGap } from "../lab/paper/swim.ts";
import { sized } from "../support/size.ts";

Deno.test("SWIM section 3: in a small cluster, a crash is on average first detected after the expected time", () => {
  const MEMBERS = 16;
  const periods = firstDetections(1, MEMBERS, 400);
  equal(periods.length, 400);
  const mean = periods.reduce((sum, period) => sum + period) / periods.length;
  const expected = expectedDetectionPeriod(MEMBERS);
  ok(Math.abs(mean / expected - 1) <= 0.05, `${mean}, expected ${expected}`);
  ok(Math.max(...periods) <= 2 * MEMBERS - 1);
});

Deno.test("SWIM section 3: the expected detection time approaches e / (e - 1) periods in large clusters", () => {
  equal(expectedDetectionPeriod(2), 1);
  equal(expectedDetectionPeriod(3), 1.25);
  ok(Math.abs(expectedDetectionPeriod(10_000) - Math.E / (Math.E - 1)) < 1e-3);
});

Deno.test("SWIM section 4.3: every member pings every other member at least once in 2n - 1 periods", () => {
  for (const members of [3, 5, 16]) {
    const gap = longestProbeGap(1, members, 25 * members);
    // In each round, a member pings all n - 1 others. The gap is longest between a member's ping at the start of one
    // round and its ping at the end of the next round.
    ok(gap <= 2 * members - 1, `${gap} periods among ${members}`);
    ok(gap >= members, `${gap} periods: the order of ${members} changes from round to round`);
  }
});

Deno.test("SWIM section 5: a member sends one ping and one ack per period, in clusters of any size", () => {
  for (const members of sized([16, 64], [16, 64, 256])) {
    const { packets } = loadAtRest(1, members, 10);
    ok(Math.abs(packets / 2 - 1) <= 0.02, `${packets} datagrams per member and period among ${members}`);
  }
});
