/** A handler's `only_if`, and what a failing check explains. Whole agents, in virtual time. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { bytesOf, CHECK, HANDLER, startLed } from "./fleet.ts";

/** Lets a host answer these commands with an exit code and an output. */
function answer(host, command, reply) {
  const runScript = host.runScript.bind(host);
  host.runScript = (text, options) => {
    if (text !== command) return runScript(text, options);
    const [code, output = ""] = reply();
    options.onOutput(bytesOf(output));
    return Promise.resolve({
      failure: code === 0 ? undefined : `exit status ${code}`,
      inputFailure: undefined,
    });
  };
}

function startWithConditions(...codes) {
  return startLed(codes.length, (hosts) =>
    hosts.forEach((host, index) => {
      host.configure({ eventHandlers: [{ ...HANDLER, only_if: "due" }, { command: "logger" }] });
      answer(host, "due", () => [codes[index], "no lock\n"]);
    }));
}

Deno.test("only_if skips a host before its drain, and the host does not catch up afterwards", async () => {
  const [fleet, leader, h1] = await startWithConditions(99, 99);
  const dns = fleet.watchDns(leader);
  const rollout = await fleet.plan(leader, "v1", { retain: true });
  await fleet.finish(rollout);
  await fleet.pass(30_000);
  equal(rollout.view().end.summary, "Done: 0 ok, 2 skipped. Not needed: h1 and h2. Retained");
  deepEqual([dns.least, h1.runs, h1.others.filter((run) => run.endsWith("v1"))], [2, [], []]);
});

Deno.test("A host fails before it drains if only_if fails, and deploys if only_if exits with code 0", async () => {
  const [fleet, leader, h1, h2] = await startWithConditions(0, 2);
  deepEqual(await fleet.rollOut(leader, "v1"), [
    "h1 ok",
    "h2 failed its only_if has failed: exit status 2: no lock",
  ]);
  deepEqual([h1.payloads, h2.payloads, h2.isInDns], [["v1"], [], true]);
});

Deno.test("only_if also applies to plain events and catch-ups, and a new host that it skips enters DNS", async () => {
  const [fleet, leader, h1, h2] = await startWithConditions(0, 99);
  await fleet.retain(leader, "v1");
  await fleet.pass(10_000);
  h2.rebuild();
  await h2.start(leader);
  await fleet.pass(30_000);
  deepEqual([h1.payloads, h2.payloads, h2.isInDns], [["v1"], [], true]);
});

for (const outcome of ["breaks", "crashes"]) {
  Deno.test(`If a version ${outcome} its service, the result and the log include the output of 'explain'`, async () => {
    const [fleet, leader, h1] = await startLed(
      2,
      (hosts) => hosts.map((host) => host.configure({ checks: [{ ...CHECK, explain: "why" }] })),
    );
    answer(h1, "why", () => [0, `Traceback\n  error in ${h1.payloads.at(-1)}\n`]);
    h1.behave = () => ({ ms: 100, outcome });
    const rollout = await fleet.plan(leader, "v1", { checkTimeout: 60_000 });
    rollout.start();
    if (outcome === "breaks") {
      await fleet.pass(10_000);
      deepEqual(rollout.progress(0).running[0].explanation, ["Traceback", "  error in v1"]);
    }
    await fleet.finish(rollout);
    deepEqual(rollout.progress(0).results[0].explanation, ["Traceback", "  error in v1"]);
    const { output } = await fleet.until((await leader.agent.deployments.survey()).log("h1", "deploy"));
    match(output, /installed v1\n\[the check explains\]\nTraceback\n {2}error in v1\n$/);
  });
}

Deno.test("A rollback restores a payload that is too long to be included in the list of runs", async () => {
  const [fleet, leader, h1] = await startLed(1, () => {}, 1);
  await restartWithLargeEvents(fleet);
  const long = "x".repeat(2_000);
  for (const payload of [long, "v2"]) await fleet.rollOut(leader, payload, { observe: "0s" });
  deepEqual(await fleet.finish(await fleet.planRollback(leader)), ["h1 ok"]);
  ok(h1.payloads.at(-1) === long);
});

async function restartWithLargeEvents(fleet) {
  for (const host of fleet.hosts) {
    host.agent.shutdown();
    host.configure({ userEventSizeLimit: 4_096 });
  }
  await fleet.start();
}

Deno.test("A new host runs its second handler if only_if skips the first", async () => {
  const second = { ...HANDLER, command: "deploy assets" };
  const [fleet, leader, h1] = await startLed(1, ([host]) => {
    host.configure({ eventHandlers: [{ ...HANDLER, only_if: "due" }, second] });
    answer(host, "due", () => [99]);
  }, 0);
  await fleet.retain(leader, "v1");
  await fleet.pass(10_000);
  await h1.start(leader);
  await fleet.pass(30_000);
  deepEqual([h1.payloads, h1.isInDns], [["v1"], true]);
});

Deno.test("A failed catch-up is no longer retried once only_if skips it", async () => {
  let asked = 0;
  const [fleet, leader, h1] = await startLed(1, ([host]) => {
    host.configure({ eventHandlers: [{ ...HANDLER, only_if: "due", retries: 5 }] });
    host.behave = () => ({ ms: 100, outcome: "fails" });
    answer(host, "due", () => [asked++ === 0 ? 0 : 99]);
  }, 0);
  await fleet.retain(leader, "v1");
  await fleet.pass(10_000);
  await h1.start(leader);
  await fleet.pass(60_000);
  deepEqual([asked, h1.isInDns], [2, true]);
});
