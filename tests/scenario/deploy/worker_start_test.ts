/** What a rollout and `serf status` show while an application's worker is starting. */
import { isNormalStart } from "../../../lib/app_contract/worker_start.ts";
import { checkLines } from "../../../lib/cli/diagnostics/checks_text.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { defineCommand } from "./commands.ts";
import { CHECK, startLed } from "./fleet.ts";

/** The output of the check script that released versions installed. */
const TOO_YOUNG = "the process has run for less than 5 s";

/** Returns 2 s into the health checks. The worker's check fails until `worker.isUp` is set. */
async function deployWorker(outcome = "works") {
  const worker = { isUp: false };
  const [fleet, leader, host] = await startLed(1, ([host]) => {
    host.configure({ checks: [{ tags: { "shop-worker": "up" }, command: "uptime" }, CHECK] });
    host.behave = () => ({ ms: 1_000, outcome });
    const reply = () => host.runs.length === 0 || worker.isUp ? {} : { code: 1, output: TOO_YOUNG };
    defineCommand(host, "uptime", reply);
  });
  const rollout = await fleet.plan(leader, "v1");
  rollout.start();
  const progress = () => rollout.progress(0).running[0];
  await fleet.reach(() => progress()?.step === "checking");
  await fleet.pass(2_000);
  return { fleet, host, worker, rollout, progress };
}

Deno.test("A worker that is starting normally is not shown as a failure", async () => {
  const { fleet, host, worker, rollout, progress } = await deployWorker();
  equal(progress().failure, "shop-worker is starting and must stay up for 5 s");
  const status = checkLines(host.agent.reporter.report(), 100, (_, text) => text).join("\n");
  match(status, /^ {2}the process is starting and must stay up for 5 s$/m);
  worker.isUp = true;
  deepEqual(await fleet.finish(rollout), ["h1 ok"]);
});

Deno.test("A worker that keeps restarting is shown as a failure", async () => {
  const { fleet, rollout, progress } = await deployWorker();
  const failure = `the check 'shop-worker' fails: exit status 1: ${TOO_YOUNG}`;
  await fleet.pass(6_000);
  equal(progress().failure, failure);
  deepEqual(await fleet.finish(rollout), [`h1 failed after 10s, ${failure}`]);
});

Deno.test("A starting worker does not hide another failing check", async () => {
  const { progress } = await deployWorker("breaks");
  equal(progress().failure, "the check 'web' fails: exit status 3");
});

Deno.test("A worker may launch just after its handler exits, but not a second later", () => {
  const isNormalAt = (text, ...times) => times.map((ms) => isNormalStart(`exit status 1: ${text}`, ms));
  deepEqual(isNormalAt("the process does not run", 0, 1_000), [true, false]);
  deepEqual(isNormalAt(TOO_YOUNG, 5_020, 6_000), [true, false]);
});

Deno.test("A manual drain does not make a crashing worker look as if it were starting", async () => {
  const { fleet, host, rollout } = await deployWorker();
  await fleet.finish(rollout);
  await fleet.until(host.agent.hostServices.drain(true));
  await fleet.pass(70_000);
  const status = checkLines(host.agent.reporter.report(), 100, (_, text) => text).join("\n");
  match(status, /exit status 1: the process has run for less than 5 s/);
});
