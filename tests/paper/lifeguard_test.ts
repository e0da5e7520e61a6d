/**
 * The claims of Lifeguard (Dadgar, Phillips, Currey: "Lifeguard: Local Health Awareness for More Accurate
 * Failure Detection", arXiv 1707.00788): its interval experiment at a small size. evidence.md has the
 * full size.
 */
import { ok } from "../support/assert.ts";
import { CONFIGURATIONS, type IntervalOutcome, runInterval } from "../lab/paper/interval.ts";
import { sized } from "../support/size.ts";

/** The parts of Lifeguard. Only the full size also runs each of them alone. */
const PARTS = sized([], ["LHA-Probe", "LHA-Suspicion", "Buddy System"]);

function outcomes(members: number, slow: number): Record<string, IntervalOutcome> {
  return Object.fromEntries(
    ["SWIM", "Lifeguard", ...PARTS].map((name) => [
      name,
      runInterval({
        seed: 1,
        members,
        slow,
        blockedMs: 16_384,
        runningMs: 1_024,
        durationMs: 120_000,
        options: { suspicionMult: 5, compression: false, ...CONFIGURATIONS[name] },
      }),
    ]),
  );
}

Deno.test("Lifeguard section V: when 8 of 32 members block, Lifeguard prevents 98 % of the false positives", () => {
  const rows = outcomes(32, 8);
  const seen = JSON.stringify(rows);
  const swim = rows["SWIM"]!;
  const lifeguard = rows["Lifeguard"]!;
  ok(swim.falsePositives > 1_000 && swim.atHealthy > 100, `there is something to prevent: ${seen}`);
  for (const count of ["falsePositives", "atHealthy"] as const) {
    ok(lifeguard[count] <= swim[count] * 0.02, `all together leave at most 2 %: ${seen}`);
    if (PARTS.length === 0) continue;
    const [probe, suspicion, buddy] = PARTS.map((name) => rows[name]![count]);
    ok(probe! < swim[count] / 2, `LHA-Probe alone prevents most: ${seen}`);
    ok(suspicion! < swim[count] / 2, `LHA-Suspicion alone prevents most: ${seen}`);
    ok(Math.abs(buddy! / swim[count] - 1) < 0.1, `the Buddy System alone changes little: ${seen}`);
    ok(lifeguard[count] < Math.min(probe!, suspicion!), `all together leave less than any alone: ${seen}`);
  }
  ok(lifeguard.messages <= swim.messages * 1.106, `it costs no more messages than published: ${seen}`);
  ok(lifeguard.bytes <= swim.bytes * 0.98, `and no more bytes: ${seen}`);
});
