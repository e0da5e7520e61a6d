/** A host forgets what a name has installed, as after `serf app remove`. Whole agents, in virtual time. */
import { deepEqual, equal } from "../../support/assert.ts";
import { FILE_HANDLER, keptBy, planWith, seen, send, startWithFiles } from "./file_fleet.ts";

async function hostsOf(fleet, leader) {
  const { deployments } = await fleet.deployed(leader, "deploy", true);
  return [...new Set(deployments.flatMap(({ runs }) => runs).flatMap(({ members }) => members))].sort();
}

Deno.test("a host that forgets a deployment keeps only the retained files, and catches up when its handler returns", async () => {
  const [fleet, leader, h1] = await startWithFiles(2);
  await send(fleet, leader, "v1", "A");
  await send(fleet, leader, "v2", "B", { retain: true });
  h1.reload();
  const forget = (command) => fleet.until(h1.agent.deployments.forget("deploy", command));
  deepEqual([await forget("another"), await hostsOf(fleet, leader)], [false, ["h1", "h2"]]);
  deepEqual([await forget("deploy"), await hostsOf(fleet, leader)], [true, ["h2"]]);
  await h1.restart("agent", 100, leader);
  await fleet.pass(120_000);
  deepEqual([await hostsOf(fleet, leader), keptBy(h1)], [["h2"], "B"]);
  h1.reload(FILE_HANDLER);
  await fleet.pass(30_000);
  deepEqual(seen.get(h1), ["v1 A", "v2 B", "v2 B"]);
});

Deno.test("a run in progress does not recreate the record of a forgotten deployment", async () => {
  const [fleet, leader, h1] = await startWithFiles(1);
  h1.behave = () => ({ ms: 60_000, outcome: "works" });
  const rollout = await planWith(fleet, leader, "v1", "A");
  rollout.start();
  await fleet.reach(() => h1.runs.length > 0);
  equal(await fleet.until(h1.agent.deployments.forget("deploy", "deploy")), true);
  await fleet.pass(120_000);
  equal(rollout.progress(0).results[0].failure, "it was removed from this host: installed v1");
  deepEqual(await hostsOf(fleet, leader), []);
});

Deno.test("a restored host reinstalls the retained version once, and can still roll back", async () => {
  for (const restartsFirst of [false, true]) {
    const [fleet, leader, h1] = await startWithFiles(1);
    await send(fleet, leader, "v1", "A", { retain: true });
    await send(fleet, leader, "v2", "B", { retain: true });
    await fleet.rollOut(leader, "v2", { observe: "0s" });
    equal(await fleet.until(h1.agent.deployments.forget("deploy", "deploy", true)), true);
    if (!restartsFirst) await fleet.pass(20_000);
    await h1.restart("agent", 100, leader);
    await fleet.pass(90_000);
    deepEqual(await fleet.finish(await fleet.planRollback(leader)), ["h1 ok"]);
    deepEqual(seen.get(h1), ["v1 A", "v2 B", "v2 B", "v2 B", "v1 A"]);
  }
});

Deno.test("a restored host repeats a catch-up that failed while its scripts were missing", async () => {
  const [fleet, leader, , h2] = await startWithFiles(2, undefined, 1);
  await send(fleet, leader, "v1", "A", { retain: true });
  h2.behave = () => ({ ms: 100, outcome: h2.runs.length === 0 ? "fails" : "works" });
  await h2.start(leader);
  await fleet.pass(30_000);
  await fleet.until(h2.agent.deployments.forget("deploy", "deploy", true));
  await fleet.pass(30_000);
  deepEqual([seen.get(h2), h2.isInDns], [["v1 A", "v1 A"], true]);
});
