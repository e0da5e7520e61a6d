/** A handler's `prepare`, `SERF_TRIGGER`, and runs that fail before they begin. Whole agents, in virtual time. */
import { failureText, sayAutoRollback } from "../../../lib/cli/deploy/advice_text.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { defineCommand } from "./commands.ts";
import { FILE_HANDLER, LITTLE_ROOM, send, startWithFiles } from "./file_fleet.ts";
import { HANDLER, startLed } from "./fleet.ts";

const FAST = { observe: "0s" };
const BUILDS = { bad: { code: 99, output: "compiling\nsyntax error\n" }, slow: { ms: 20_000 } };

function withBuild(handler = HANDLER) {
  return (hosts) =>
    hosts.forEach((host) => {
      host.configure({ eventHandlers: [{ ...handler, prepare: "build" }] });
      host.builds = defineCommand(host, "build", (payload) => BUILDS[payload] ?? {});
    });
}

async function versionsOf(fleet, leader, withHistory = false) {
  const [{ runs }] = (await fleet.deployed(leader, "deploy", withHistory)).deployments;
  return runs.map(({ version, state, members, hasNotBegun }) =>
    `${version} ${state}${hasNotBegun ? " not begun" : ""} ${members}`
  );
}

Deno.test("`prepare` gets the handler's files, and the host keeps serving while it runs", async () => {
  const [fleet, leader, h1] = await startWithFiles(1, withBuild(FILE_HANDLER));
  const sent = send(fleet, leader, "slow", "A");
  h1.after(15_000, () => h1.wasServing = h1.isInDns && h1.builds.length === 1);
  deepEqual(await sent, ["h1 ok"]);
  deepEqual([h1.wasServing, h1.builds[0].files, h1.runs[0].wasInDns], [true, ["app"], false]);
  equal(h1.runs[0].env.SERF_FILES, h1.builds[0].env.SERF_FILES);
  deepEqual([...h1.largeFiles.disk.files.keys()], h1.largeFiles.disk.pieces);
});

Deno.test("A host keeps its version if `prepare` fails, even after many attempts and a restart", async () => {
  const [fleet, leader, h1] = await startLed(1, withBuild());
  await fleet.rollOut(leader, "v1", { ...FAST, retain: true });
  const dns = fleet.watchDns(leader);
  const rollout = await fleet.plan(leader, "bad");
  deepEqual(await fleet.finish(rollout), ["h1 failed it could not prepare this version: syntax error"]);
  deepEqual(rollout.progress(0).results[0].output, ["compiling", "syntax error"]);
  for (let count = 0; count < 21; count++) await fleet.rollOut(leader, "bad");
  equal(dns.least, 1);
  await h1.restart("agent", 100, leader);
  await fleet.pass(15_000);
  deepEqual(await versionsOf(fleet, leader), ["v1 ok h1"]);
  deepEqual(await versionsOf(fleet, leader, true), ["bad failed not begun h1", "v1 ok h1"]);
  const log = await fleet.until((await leader.agent.deployments.survey()).log("h1", "deploy"));
  deepEqual([log.run.version, log.output], ["bad", "compiling\nsyntax error\n"]);
  deepEqual(h1.agent.serf.localMember().news.failedRuns, []);
  deepEqual(await fleet.rollOut(leader, "v1", { skipCurrent: true }), []);
  deepEqual(h1.payloads, ["v1"]);
});

Deno.test("A host without room for the files records a failed run", async () => {
  const [fleet, leader, h1] = await startWithFiles(1);
  await send(fleet, leader, "v1", "A");
  h1.largeFiles.disk.capacityBytes = LITTLE_ROOM;
  match((await send(fleet, leader, "v2", "B"))[0], /^h1 failed/);
  deepEqual(await versionsOf(fleet, leader), ["v1 ok h1"]);
  deepEqual(await versionsOf(fleet, leader, true), ["v2 failed not begun h1", "v1 ok h1"]);
});

Deno.test("`prepare` runs before the handler of a plain event, and a catch-up repeats it only as often as `retries` allows", async () => {
  const [fleet, leader, h1, h2] = await startLed(2, withBuild({ ...HANDLER, retries: 2 }), 1);
  await fleet.retain(leader, "v1");
  await fleet.pass(10_000);
  await fleet.retain(leader, "bad");
  await fleet.pass(10_000);
  await h2.start(leader);
  await fleet.pass(40_000);
  deepEqual([h1.builds.map(({ payload }) => payload), h1.payloads], [["v1", "bad"], ["v1"]]);
  deepEqual([h2.builds.length, h2.payloads, h1.isInDns, h2.isInDns], [3, [], true, false]);
  deepEqual(await versionsOf(fleet, leader), ["bad failed not begun h1,h2", "v1 ok h1"]);
});

Deno.test("A rollback after a failed prepare is refused, and runs nothing", async () => {
  const [fleet, leader, h1] = await startLed(1, withBuild());
  for (const version of ["v1", "v2", "bad"]) await fleet.rollOut(leader, version, FAST);
  await rejects(
    fleet.planRollback(leader),
    /^Error: No host has started deploying the latest version, bad.* deploy v1$/,
  );
  deepEqual(h1.payloads, ["v1", "v2"]);
});

Deno.test("The handler's timeout also applies to `prepare`", async () => {
  const [fleet, leader] = await startLed(1, withBuild({ ...HANDLER, timeout: "5s" }));
  deepEqual(await fleet.rollOut(leader, "slow"), [
    "h1 failed it could not prepare this version: ended after its timeout of 5s",
  ]);
});

for (const kill of [true, false]) {
  Deno.test(`-stop ${kill ? "-kill kills `prepare`" : "lets `prepare` finish, and the next rollout waits for it"}`, async () => {
    const [fleet, leader, h1] = await startLed(1, withBuild());
    const first = await fleet.plan(leader, "slow");
    first.start();
    await fleet.reach(() => h1.builds.length === 1);
    await fleet.until((await leader.agent.deployments.survey()).stop("deploy", kill, "ann"));
    deepEqual(await fleet.rollOut(leader, "v2", FAST), ["h1 ok"]);
    match((await fleet.finish(first))[0], kill ? /^h1 failed killed by ann/ : /^h1 failed a newer rollout/);
    deepEqual([h1.builds[0].isAborted, h1.payloads], [kill, ["v2"]]);
    ok(kill || h1.builds[1].atMs >= h1.builds[0].atMs + 20_000);
  });
}

Deno.test("only_if, prepare and the handler get SERF_TRIGGER, except for a plain event", async () => {
  const [fleet, leader, h1, h2] = await startLed(2, (hosts) => {
    withBuild({ ...HANDLER, only_if: "due" })(hosts);
    for (const host of hosts) host.conditions = defineCommand(host, "due");
  }, 1);
  await fleet.rollOut(leader, "v1", { ...FAST, retain: true });
  await h2.start(leader);
  await fleet.pass(20_000);
  await fleet.retain(leader, "v2");
  await fleet.pass(10_000);
  for (const [host, trigger] of [[h1, "rollout"], [h2, "catch-up"]]) {
    for (const calls of [host.conditions, host.builds, host.runs]) {
      deepEqual(calls.map(({ env }) => env.SERF_TRIGGER), [trigger, undefined]);
    }
  }
});

Deno.test("The handler gets SERF_REPEAT only if a rollout repeats its version", async () => {
  const [fleet, leader, h1] = await startLed(1);
  for (const payload of ["v1", "v1", "v2"]) await fleet.rollOut(leader, payload, FAST);
  deepEqual(h1.runs.map(({ env }) => env.SERF_REPEAT), [undefined, "1", undefined]);
});

Deno.test("In a rollback, prepare and the handler get SERF_TRIGGER=rollback", async () => {
  const [fleet, leader, h1] = await startLed(1, withBuild());
  for (const version of ["v1", "v2"]) await fleet.rollOut(leader, version, FAST);
  await fleet.finish(await fleet.planRollback(leader, FAST));
  for (const calls of [h1.builds, h1.runs]) {
    deepEqual(calls.map(({ env }) => env.SERF_TRIGGER), ["rollout", "rollout", "rollback"]);
  }
});

Deno.test("If `prepare` fails, the result omits the output of `explain`, and first suggests a corrected version", async () => {
  const [fleet, leader] = await startLed(1, (hosts) => {
    withBuild()(hosts);
    hosts[0].configure({ checks: [{ tags: { web: "80" }, command: "absent", explain: "why" }] });
    defineCommand(hosts[0], "absent", () => ({ code: 1 }));
    defineCommand(hosts[0], "why", () => ({ output: "not deployed yet\n" }));
  });
  const rollout = await fleet.plan(leader, "bad");
  await fleet.finish(rollout);
  const { plan, results } = rollout.progress(0);
  equal(results[0].explanation, undefined);
  const typed = { name: "deploy", flags: [], hasPayload: true };
  const advice = await failureText(
    { results, notStarted: [] },
    { plan },
    typed,
    () => ({ refusal: "no way" }),
  );
  match(advice, /^To continue, roll out a corrected version, or repair h1 and rerun the rollout$/m);
});

Deno.test("An automatic rollback reports that it changes nothing if no host started deploying the version", async () => {
  const [fleet, leader] = await startLed(2, withBuild());
  await fleet.rollOut(leader, "v1", FAST);
  const bad = await fleet.plan(leader, "bad", { ...FAST, autoRollback: true });
  await fleet.finish(bad);
  const rollback = await leader.agent.deployments.rollout(bad.rollbackId);
  await fleet.finish(rollback);
  const { plan } = rollback.progress(0);
  const autoRollbackText = (plan) => {
    const lines = [];
    sayAutoRollback({ say: (line) => lines.push(line) }, plan);
    return lines.join("\n");
  };
  equal(autoRollbackText(plan), "Taking back bad changes nothing, because no host has begun it");
  for (const change of [{ current: ["h1"] }, { silent: ["h3"] }]) {
    match(autoRollbackText({ ...plan, ...change }), /^Taking back bad.* Going to v1$/);
  }
});
