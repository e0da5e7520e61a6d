import { Dice } from "../../lab/rollouts/dice.ts";
import { Month } from "../../lab/rollouts/months/month.ts";
import { fullRollouts, Referee } from "../../lab/rollouts/months/referee.ts";
import { Site } from "../../lab/rollouts/months/site.ts";
import { obstacleLines, violationsOf } from "../../lab/rollouts/months/tally.ts";
import { deepEqual, match } from "../../support/assert.ts";

Deno.test("A team that deploys zone by zone meets no obstacle or violation in one simulated day", async () => {
  const month = await new Month(4, {}).play(1);
  deepEqual([...obstacleLines(month), ...violationsOf(month)], []);
});

Deno.test("The referee finds a wrong secret, a refusal without advice, and a new refusal", async () => {
  const site = new Site(1, new Dice(1), true, {});
  const referee = new Referee(site);
  const goal = { payload: "v1", env: "prod" };
  await site.start();
  await referee.run({ line: fullRollouts({ ...goal, env: "stage" })[0], goal });
  await referee.run({ line: "rollout -batch=0 shop v1", goal });
  const month = { seed: 1, crashes: [], ...referee };
  match(violationsOf(month).join(), /w1 got v1\(v1,stage\).*command 1 did not do.*command 2 does not say/);
  match(violationsOf(month, { verdicts: [{}, { result: "right" }] }).at(-1), /2 worked in the last release/);
});
