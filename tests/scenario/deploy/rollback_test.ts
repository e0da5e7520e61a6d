/** Rollbacks that must not take back too much. tests/scenario/rollouts has the usual ones. */
import { deepEqual, equal, rejects } from "../../support/assert.ts";
import { bytesOf, startLed } from "./fleet.ts";

const QUICK = { observe: "0s", batch: "100%", retain: true };

Deno.test("A rollback is refused if the last rollout never reached its first host", async () => {
  const [fleet, leader, h1, h2] = await startLed(2);
  for (const version of ["v0", "v1"]) await fleet.rollOut(leader, version, QUICK);
  const rollout = await fleet.plan(leader, "v2");
  h1.cutPower();
  deepEqual(await fleet.finish(rollout), ["h1 failed it did not answer, so its deployment was not started"]);
  await rejects(
    fleet.planRollback(leader),
    /No host has started deploying the latest version, v2\. Now v1 runs on h2/,
  );
  deepEqual([h2.payloads, atob(leader.agent.deployments.retained.list()[0].payload)], [["v0", "v1"], "v1"]);
});

Deno.test("A rollback without a target is refused", async () => {
  const [fleet, leader] = await startLed(1);
  await rejects(
    fleet.planRollback(leader, { filterNodes: ["h0"] }),
    /None of the selected members that answered/,
  );
});

Deno.test("A rollback that yields to another rollout does not undo that rollout", async () => {
  const [fleet, leader, h1, h2] = await startLed(2);
  await fleet.rollOut(leader, "v1", { ...QUICK, retain: false });
  await fleet.rollOut(leader, "v2", { ...QUICK, retain: false, filterNodes: ["h1"] });
  h2.isBroken = true;
  await fleet.pass(10_000);
  const rollback = await fleet.planRollback(leader, { minHealthy: "1" });
  rollback.start();
  await fleet.reach(() => rollback.progress(0).waiting);
  h2.behave = () => ({ ms: 100, outcome: "works", atEnd: () => h2.isBroken = false });
  await fleet.rollOut(leader, "v3", { filterNodes: ["h2"] });
  equal(`${await fleet.finish(rollback)}`, "h1 ok");
  deepEqual([h1.payloads, h2.payloads], [["v1", "v2", "v1"], ["v1", "v3"]]);
});

Deno.test("A second rollback undoes the rollouts that the first one stopped, even if the first never started deploying", async () => {
  const [fleet, leader, h1] = await startLed(2);
  await fleet.rollOut(leader, "v1", { ...QUICK, retain: false });
  (await fleet.plan(leader, "bad", { observe: "5m" })).start();
  await fleet.reach(() => h1.payloads.includes("bad"));
  (await fleet.plan(leader, "v3")).start();
  await fleet.pass(5_000);
  await fleet.planRollback(leader);
  await fleet.pass(5_000);
  await fleet.finish(await fleet.planRollback(leader));
  deepEqual(h1.payloads, ["v1", "bad", "v1"]);
});

Deno.test("A queued rollout does not overwrite the version deployed by a later event", async () => {
  const [fleet, leader, h1] = await startLed(1);
  (await fleet.plan(leader, "v1", { observe: "30s" })).start();
  await fleet.pass(10_000);
  const waiting = await fleet.plan(leader, "v2");
  waiting.start();
  await fleet.pass(1_000);
  leader.agent.serf.userEvent("deploy", bytesOf("v3"), true);
  await fleet.finish(waiting);
  deepEqual([h1.payloads.at(-1), waiting.outcome.exitCode], ["v3", 1]);
});
