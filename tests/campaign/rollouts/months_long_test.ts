import { Month } from "../../lab/rollouts/months/month.ts";
import { isRequiredRefusal, obstacleLines, violationsOf } from "../../lab/rollouts/months/tally.ts";
import { loadOldExecutable } from "../../lab/rollouts/world/old_executable.ts";
import { deepEqual, ok } from "../../support/assert.ts";

Deno.test("In 40 ordinary months, no unwanted version is installed, and at most 11 commands are refused needlessly, all as in the last release", async () => {
  const executable = await loadOldExecutable();
  const months = [];
  const refused = [];
  for (let seed = 1; seed <= 40; seed++) {
    const month = await new Month(seed, { versionsKept: 5 }).play();
    const needless = month.verdicts.filter((verdict) =>
      verdict.result === "refused" && !isRequiredRefusal(verdict)
    );
    const released = needless.length > 0 ? await new Month(seed, { executable }).play() : undefined;
    deepEqual(violationsOf(month, released), []);
    months.push(month);
    refused.push(...needless);
  }
  ok(refused.length <= 11, months.flatMap(obstacleLines).join("\n"));
});
