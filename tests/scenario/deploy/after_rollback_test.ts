/** What a survey and a plan tell after a rollback. Whole agents, in virtual time. */
import { guestView, HIDDEN } from "../../../lib/base/guest_view.ts";
import { deployedLines, takenBackLines } from "../../../lib/cli/deploy/deployed_text.ts";
import { planLines } from "../../../lib/cli/deploy/rollout_text.ts";
import { DEPLOYED } from "../../../lib/deploy/model/inventory.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { defineCommand } from "./commands.ts";
import { planWith, startWithFiles } from "./file_fleet.ts";
import { CHECK, HANDLER, startLed } from "./fleet.ts";

const FAST = { observe: "0s" };
const rowsOf = (deployed) => deployedLines(deployed).join("\n").replace(/ +/g, " ").split("\n");

for (const outcome of ["breaks", "crashes"]) {
  Deno.test(`If a version ${outcome} its service, its output and explanation are still shown after the automatic rollback`, async () => {
    const [fleet, leader, h1] = await startLed(2, (hosts) => {
      for (const host of hosts) host.configure({ checks: [{ ...CHECK, explain: "why" }] });
    });
    defineCommand(h1, "why", () => ({ output: `Traceback\n  error in ${h1.payloads.at(-1)}\n` }));
    await fleet.rollOut(leader, "v1", FAST);
    h1.behave = (payload) => ({ ms: 100, outcome: payload === "v2" ? outcome : "works" });
    await fleet.rollOut(leader, "v2", { autoRollback: true });
    await fleet.pass(60_000);
    deepEqual(h1.runs.map(({ env }) => env.SERF_TRIGGER), ["rollout", "rollout", "rollback"]);

    const deployed = await fleet.deployed(leader, "deploy", true);
    deepEqual(takenBackLines(deployed.deployments[0], (_, text) => text).slice(2), [
      "    fetching",
      "    installed v2",
      "  | Traceback",
      "  |   error in v2",
    ]);
    const { output, explanation } = guestView(DEPLOYED, deployed).deployments[0].lastRelease.failedRun;
    deepEqual([output, explanation], [[HIDDEN], [HIDDEN]]);
    const log = await fleet.until((await leader.agent.deployments.survey()).log("h1", "deploy"));
    equal(log.output, "fetching\ninstalled v1\n");
    match(log.takenBack.output, /installed v2\n.*error in v2\n$/s);
  });
}

Deno.test("The output of a failed `prepare` is still shown after the other hosts roll back automatically", async () => {
  const [fleet, leader, h1, h2] = await startLed(2, (hosts) => {
    hosts[1].configure({ eventHandlers: [{ ...HANDLER, prepare: "build" }] });
  });
  defineCommand(
    h2,
    "build",
    (payload) => payload === "v2" ? { code: 1, output: "compiling\nsyntax error\n" } : {},
  );
  await fleet.rollOut(leader, "v1", FAST);
  await fleet.rollOut(leader, "v2", { ...FAST, autoRollback: true });
  await fleet.pass(60_000);
  deepEqual(h1.payloads, ["v1", "v2", "v1"]);
  const { member, output } = (await fleet.deployed(leader)).deployments[0].lastRelease.failedRun;
  deepEqual([member, output], ["h2", ["compiling", "syntax error"]]);
});

const RETURNS = {
  "a rollback of one host": [["h1"], (fleet, leader) => fleet.planRollback(leader, { ...FAST, user: "bob" })],
  "a rollback of all hosts": [[], (fleet, leader) => fleet.planRollback(leader, { ...FAST, user: "bob" })],
  "a repair of all hosts that had failed": [
    [],
    (fleet, leader) => fleet.plan(leader, "v1", { ...FAST, user: "bob" }),
  ],
};

for (const [what, [filterNodes, goBack]] of Object.entries(RETURNS)) {
  Deno.test(`serf deployed still shows who first released a version after ${what}`, async () => {
    const [fleet, leader, ...hosts] = await startLed(2);
    await fleet.rollOut(leader, "v1", { ...FAST, user: "ci" });
    await fleet.pass(300_000);
    for (const host of hosts) {
      host.behave = (payload) => ({ ms: 100, outcome: payload === "v2" ? "fails" : "works" });
    }
    await fleet.rollOut(leader, "v2", {
      ...FAST,
      filterNodes,
      maxFailures: "2",
      minHealthy: "0",
      user: "alice",
    });
    await fleet.finish(await goBack(fleet, leader));
    deepEqual(rowsOf(await fleet.deployed(leader)), ["deploy v1 h1, h2 5 min ago, by ci on h0"]);
  });
}

Deno.test("Redeploying a version changes the user shown by serf deployed only if it goes to all hosts", async () => {
  const [fleet, leader] = await startLed(2);
  await fleet.rollOut(leader, "v1", { ...FAST, user: "ci" });
  await fleet.rollOut(leader, "v1", { ...FAST, user: "bob", filterNodes: ["h1"] });
  match(rowsOf(await fleet.deployed(leader))[0], /by ci on h0$/);
  await fleet.rollOut(leader, "v1", { ...FAST, user: "bob" });
  match(rowsOf(await fleet.deployed(leader))[0], /by bob on h0$/);
});

Deno.test("Messages include the file set's ID when two versions have the same payload", async () => {
  const [fleet, leader, h1] = await startWithFiles(2);
  const good = await planWith(fleet, leader, "v", "A");
  await fleet.finish(good);
  h1.behave = () => ({ ms: 5_000, outcome: h1.runs.length === 1 ? "fails" : "works" });
  const bad = await planWith(fleet, leader, "v", "B", { autoRollback: true });
  const [goodLabel, badLabel] = [good, bad].map(({ files }) => `v@${files}`);
  match(planLines(bad.plan).at(-1), new RegExp(`it goes back to ${goodLabel}$`));
  bad.start();
  await fleet.pass(3_000);
  match(rowsOf(await fleet.deployed(leader)).at(-1), new RegExp(`^Rolling out 'deploy ${badLabel}'`));
  const waiting = await planWith(fleet, leader, "v", "C");
  waiting.start();
  await fleet.reach(() => waiting.progress(0).waiting !== "");
  match(waiting.progress(0).waiting, new RegExp(`the roll-out of 'deploy ${badLabel}'`));
  waiting.stop();
  await fleet.pass(60_000);
  equal(bad.view().autoRollback.version, goodLabel);
  equal(leader.log.filter((line) => line.includes(`rollout of 'deploy ${badLabel}'`)).length, 2);
  const again = await planWith(fleet, leader, "v", "B");
  match(again.plan.warnings.join(), new RegExp(`${badLabel}'? was rolled back on h1`));
});
