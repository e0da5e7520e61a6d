/** `serf deployed`, and the doctor's look at the versions. Whole agents, in virtual time. */
import { deployedLines } from "../../../lib/cli/deploy/deployed_text.ts";
import { CutKind } from "../../../lib/sim/faults.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { bytesOf, startLed } from "./fleet.ts";

const screenOf = (deployed) =>
  deployedLines(deployed).join("\n").replace(/\d+ (s|min) ago/g, "AGO").replace(/ +/g, " ").split("\n");

Deno.test("Any member shows the versions, the runs that failed or are in progress, and the members that could not report", async () => {
  const [fleet, leader, h1, h2, h3, h4, h5] = await startLed(
    6,
    (hosts) => hosts[5].configure({ protocol: 2, eventHandlers: [] }),
  );
  await fleet.rollOut(leader, "v1", { retain: true, user: "ci", batch: "100%" });
  h1.behave = () => ({ ms: 10, outcome: "fails" });
  h2.behave = () => ({ ms: 100_000, outcome: "works" });
  h5.agent.shutdown();
  (await fleet.plan(leader, "v2", { user: "alice", maxFailures: "1" })).start();
  await fleet.pass(20_000);
  fleet.network.faults.cut("*", `${h4.ip}:7946`, CutKind.exchanges);
  deepEqual(screenOf(await fleet.deployed(h3)), [
    "deploy v2 h2 RUNNING, began AGO, by alice on h0",
    "deploy v2 h1 FAILED AGO, by alice on h0: exit status 3: no room for v2",
    "deploy v1 h3 AGO, by ci on h0. Retained",
    "Rolling out 'deploy v2' by alice on h0: 1 of 4 done",
    "Down: h5",
    "No answer: h4",
    "Too old: h6",
  ]);
  const survey = await h3.agent.deployments.survey();
  equal((await fleet.until(survey.log("h2", "deploy"))).output, "fetching\ninstalled v2\n");
  await rejects(survey.deployed("x".repeat(257), false), /exceeds the limit/);
  await rejects(fleet.until(survey.log("h6", "deploy")), /h6 cannot report deployments/);
});

Deno.test("A host still has its last 20 runs after a power cut, even if plain events started them", async () => {
  const [fleet, leader, h1] = await startLed(1);
  for (let i = 1; i <= 22; i++) {
    leader.agent.userEvent("deploy", bytesOf(i === 22 ? "x".repeat(65) : `v${i}`), i % 2 === 0);
    await fleet.pass(3_000);
  }
  h1.cutPower();
  await h1.start(leader);
  await fleet.pass(5_000);
  const lines = screenOf(await fleet.deployed(leader, "deploy", true));
  deepEqual([lines.length, lines.at(-1)], [20, "deploy v3 h1 AGO, an event from h0"]);
  match(lines[0], /^deploy sha256:[0-9a-f]{16} h1/);
});

Deno.test("The doctor warns about a canary after ten minutes, and the suggested rollback clears the warning", async () => {
  const [fleet, leader] = await startLed(2);
  const findings = async () => (await fleet.until(leader.agent.diagnose(false))).findings;
  await fleet.rollOut(leader, "v1", { retain: true });
  await fleet.rollOut(leader, "v 2", { filterNodes: ["h1"] });
  await fleet.pass(560_000);
  deepEqual(await findings(), []);
  await fleet.pass(60_000);
  const [{ code, advice, members }] = await findings();
  deepEqual([code, members], ["versions-differ", ["h1"]]);
  ok(advice.includes("finish, run `serf rollout -skip-current -retain deploy 'v 2'`"), advice);
  ok(advice.includes("back, run `serf rollback deploy`"), advice);
  deepEqual(await fleet.finish(await fleet.planRollback(leader)), ["h1 ok"]);
  await fleet.pass(620_000);
  deepEqual(await findings(), []);
});
