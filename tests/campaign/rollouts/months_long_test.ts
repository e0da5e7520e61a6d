import { Month } from "../../lab/rollouts/months/month.ts";
import { isRequiredRefusal, obstacleLines, violationsOf } from "../../lab/rollouts/months/tally.ts";
import { deepEqual, ok } from "../../support/assert.ts";

Deno.test("In 40 ordinary months, no unwanted version is installed, and at most 10 commands are refused needlessly", async () => {
  const months = [];
  for (let seed = 1; seed <= 40; seed++) months.push(await new Month(seed, { versionsKept: 5 }).play());
  const refused = months.flatMap(({ verdicts }) => verdicts).filter((verdict) =>
    verdict.result === "refused" && !isRequiredRefusal(verdict)
  );
  deepEqual(months.flatMap((month) => violationsOf(month)), []);
  ok(refused.length <= 10, months.flatMap(obstacleLines).join("\n"));
});
