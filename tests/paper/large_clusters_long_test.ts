/**
 * The claims of the papers at sizes that take minutes: `deno task paper`. evidence.md has the complete
 * tables.
 */
import { equal, ok } from "../support/assert.ts";
import { convergenceTimes, PUBLISHED_CONVERGENCE } from "../lab/paper/dissemination.ts";
import { CONFIGURATIONS, runInterval } from "../lab/paper/interval.ts";
import { firstDetections, loadAtRest } from "../lab/paper/swim.ts";

Deno.test("SWIM section 3: on average, a crash is first detected after 1.58 protocol periods", () => {
  const MEMBERS = 64;
  const periods = firstDetections(1, MEMBERS, 1_000);
  equal(periods.length, 1_000);
  const mean = periods.reduce((sum, period) => sum + period) / periods.length;
  const expected = Math.E / (Math.E - 1);
  ok(Math.abs(mean / expected - 1) <= 0.05, `${mean}, expected ${expected}`);
  ok(Math.max(...periods) <= 2 * MEMBERS - 1);
});

Deno.test("SWIM section 5: the load of a member is the same among 16 and 4 096 members, within 2 %", () => {
  const few = loadAtRest(1, 16, 5).packets;
  const many = loadAtRest(1, 4_096, 5).packets;
  ok(Math.abs(many / few - 1) <= 0.02, `${many} datagrams against ${few}`);
});

for (const { members, lossRatio, publishedMs } of PUBLISHED_CONVERGENCE) {
  if (members !== 10_000) continue;
  Deno.test(`Serf's convergence: 10 000 members, ${lossRatio * 100} % of packets lost: within ${publishedMs} ms`, () => {
    const [ms] = convergenceTimes(1, members, lossRatio, 1);
    ok(ms! > 0 && ms! <= publishedMs, `${ms} ms`);
  });
}

Deno.test("Lifeguard section V: 16 of 64 members block repeatedly: at most 2 % of SWIM's false positives", () => {
  const run = (name: string) =>
    runInterval({
      seed: 1,
      members: 64,
      slow: 16,
      blockedMs: 16_384,
      runningMs: 1_024,
      durationMs: 120_000,
      options: { suspicionMult: 5, compression: false, ...CONFIGURATIONS[name]! },
    });
  const swim = run("SWIM");
  const lifeguard = run("Lifeguard");
  const seen = JSON.stringify({ swim, lifeguard });
  ok(swim.falsePositives > 1_000 && swim.atHealthy > 1_000, seen);
  ok(lifeguard.falsePositives <= 0.02 * swim.falsePositives, seen);
  ok(lifeguard.atHealthy <= 0.02 * swim.atHealthy, seen);
});
