/** A rollout takes a host out only while the service can spare it. Whole agents, in virtual time. */
import { CutKind } from "../../../lib/sim/faults.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { CHECK, Fleet, HANDLER, startLed } from "./fleet.ts";
import { longTest } from "../../support/size.ts";

const HANGS = () => ({ ms: 36_000_000, outcome: "works" });

async function start(fleet, leader, payload, options = {}) {
  const rollout = await fleet.plan(leader, payload, options);
  rollout.start();
  return rollout;
}

async function endOf(fleet, rollout) {
  await fleet.finish(rollout);
  return rollout.view().end;
}

for (const crashing of [0, 3]) {
  Deno.test(`A rollout fails if the service crashes after 5 s on host ${crashing + 1} of 4, even with a long check interval`, async () => {
    const [fleet, leader, ...hosts] = await startLed(
      4,
      (all) => all.map((host) => host.configure({ checks: [{ ...CHECK, interval: "1m" }] })),
    );
    hosts[crashing].behave = () => ({ ms: 100, outcome: "crashes" });
    const { summary } = await endOf(fleet, await start(fleet, leader, "v1", { retain: true }));
    equal(
      summary,
      `${crashing === 0 ? "Stopped: 0 ok, 1 failed, 3 not started" : "Failed: 3 ok, 1 failed"}. Not retained`,
    );
    match(
      (await fleet.deployed(leader)).deployments[0].runs[0].failure,
      /passed at first, but now the check 'web' fails/,
    );
  });
}

for (const fault of ["its check", "its agent"]) {
  Deno.test(`A rollout stops if a host has finished deploying and ${fault} then fails`, async () => {
    const [fleet, leader, h1, h2] = await startLed(3);
    h2.behave = () => ({ ms: 30_000, outcome: "works" });
    const rollout = await start(fleet, leader, "v1");
    await fleet.reach(() => h2.runs.length > 0);
    if (fault === "its check") h1.isBroken = true;
    else h1.cutPower();
    equal((await endOf(fleet, rollout)).summary, "Stopped: 1 ok, 1 failed, 1 not started");
  });
}

Deno.test("Queued rollouts say what they are waiting for, run in order, and choose their targets when they start", async () => {
  const [fleet, leader, h1, h2, h3] = await startLed(3, () => {}, 2);
  const dns = fleet.watchDns(leader);
  const first = await start(fleet, leader, "v1", { user: "alice" });
  await fleet.reach(() => !h2.isInDns);
  h1.skewMs = -3_600_000;
  const second = await start(fleet, h1, "v2");
  await fleet.pass(1_000);
  const third = await start(fleet, leader, "v3");
  await h3.start(leader);
  match(second.progress(0).waiting, /^Waiting for the roll-out of 'deploy v1' by alice on h0\..* -wait=10m/);
  for (const rollout of [first, second, third]) equal((await endOf(fleet, rollout)).exitCode, 0);
  deepEqual([h1.payloads, h3.payloads, dns.least], [["v1", "v2", "v3"], ["v2", "v3"], 1]);
});

Deno.test("Rollouts of different events take turns if they drain the same service, and overlap otherwise", async () => {
  const checks = [CHECK, { tags: { api: "81" }, command: "true" }];
  const eventHandlers = [
    { ...HANDLER, services: ["web"] },
    { command: "api", events: ["user:api"], drain: "1s", services: ["api"] },
    { command: "reboot", events: ["user:reboot"], drain: "1s" },
  ];
  const [fleet, leader, h1] = await startLed(
    2,
    (all) => all.map((host) => host.configure({ checks, eventHandlers })),
  );
  h1.behave = HANGS;
  await start(fleet, leader, "v1");
  deepEqual(await fleet.rollOut(leader, "", { name: "api" }), ["h1 ok", "h2 ok"]);
  const { fault, exitCode } = await endOf(
    fleet,
    await start(fleet, leader, "", { name: "reboot", wait: "1m" }),
  );
  match(`${exitCode} ${fault}`, /^1 Gave up after -wait=1m0s for the roll-out of 'deploy v1'/);
});

longTest("A lease holds in a large fleet, and expires soon after its leader dies", async () => {
  const [fleet, leader, h1, ...others] = await startLed(
    70,
    (all) => all.map((host) => host.configure({ checks: [] })),
  );
  h1.behave = HANGS;
  await start(fleet, leader, "v1");
  await fleet.pass(1_000);
  const second = await start(fleet, others[0], "v2", { filterNodes: ["h9"] });
  await fleet.pass(50_000);
  ok(others.every(({ runs }) => runs.length === 0));
  leader.cutPower();
  await fleet.pass(25_000);
  equal(second.view().end.summary, "Done: 1 ok");
});

Deno.test("The next host waits until the leader sees the previous host back in service", async () => {
  const [fleet, leader, h1] = await startLed(3);
  const dns = fleet.watchDns(leader);
  const rollout = await start(fleet, leader, "v1", { observe: "0s" });
  await fleet.reach(() => h1.runs.length > 0).then(() => fleet.pass(1_500));
  fleet.network.faults.cut(`${h1.ip}:7946`, "*", CutKind.datagrams);
  await fleet.pass(3_000);
  fleet.network.faults.heal();
  deepEqual([await fleet.finish(rollout), dns.least], [["h1 ok", "h2 ok", "h3 ok"], 2]);
});

Deno.test("A failing host deploys without waiting, but the last healthy host waits for a spare", async () => {
  const [fleet, leader, h1, h2, h3] = await startLed(3, undefined, 2);
  h1.behave = () => ({ ms: 100, outcome: "breaks" });
  await fleet.rollOut(leader, "v1");
  // h1 fails again, but an operator may still repair h3, which has no handler.
  h3.configure({ eventHandlers: [] }).isBroken = true;
  await h3.start(leader);
  await fleet.pass(5_000);
  const { fault } = await endOf(fleet, await start(fleet, leader, "v2", { maxFailures: "1", wait: "30s" }));
  match(fault, /^Gave up after -wait=30s for another host to serve web before h2 goes\. -min-healthy=0/);
  h1.behave = h2.behave;
  await fleet.rollOut(leader, "v3", { minHealthy: "100%", wait: "5s" });
  deepEqual([h1.payloads, h2.payloads], [["v1", "v2", "v3"], []]);
});

Deno.test("An explicit -min-healthy reduces the batch size", async () => {
  const [fleet, leader] = await startLed(5);
  const dns = fleet.watchDns(leader);
  deepEqual([(await fleet.rollOut(leader, "v1", { batch: "100%", minHealthy: "50%" })).length, dns.least], [
    5,
    3,
  ]);
});

Deno.test("-skip-current -retain runs nothing twice, even if all hosts are skipped or one restarts", async () => {
  const [fleet, leader, h1, h2] = await startLed(2);
  const options = { retain: true, skipCurrent: true };
  await fleet.rollOut(leader, "v1", { filterNodes: ["h1"] });
  equal(
    (await endOf(fleet, await start(fleet, leader, "v1", options))).summary,
    "Done: 1 ok, 1 skipped. Retained",
  );
  equal(
    (await endOf(fleet, await start(fleet, leader, "v1\n", options))).summary,
    "Done: 0 ok, 2 skipped. Retained",
  );
  h1.cutPower();
  await h1.start(leader);
  h2.isBroken = true;
  await fleet.pass(30_000);
  deepEqual([h1.payloads, h2.payloads, (await fleet.plan(leader, "v1", options)).plan.current], [["v1"], [
    "v1",
  ], ["h1"]]);
});

Deno.test("-retain is allowed with -tag only if every live target outside the selection has the payload", async () => {
  const [fleet, leader, , h2, h3] = await startLed(
    3,
    ([h1]) => h1.configure({ tags: new Map([["env", "prod"]]) }),
  );
  const options = { retain: true, filterTags: new Map([["env", "prod"]]) };
  h3.cutPower();
  await fleet.pass(30_000);
  await rejects(fleet.plan(leader, "v1", options), /because h2 would then deploy/);
  await fleet.rollOut(leader, "v1", { filterNodes: ["h2"] });
  deepEqual(await endOf(fleet, await start(fleet, leader, "v1", options)), {
    summary: "Done: 1 ok. Retained",
    fault: "",
    exitCode: 0,
    isFirst: true,
  });
  await fleet.pass(30_000);
  deepEqual(h2.payloads, ["v1"]);
});

Deno.test("A host that leaves before its turn is skipped and named, and one that leaves after its observation stays ok", async () => {
  const [fleet, leader, h1, h2] = await startLed(4);
  const rollout = await start(fleet, leader, "v1", { retain: true });
  await fleet.until(h2.agent.leave()).then(() => h2.agent.shutdown());
  await fleet.reach(() => rollout.progress(0).results.length > 0);
  await fleet.until(h1.agent.leave()).then(() => h1.agent.shutdown());
  deepEqual(await endOf(fleet, rollout), {
    summary: "Done: 3 ok, 1 skipped. Left the cluster: h2. Retained",
    fault: "",
    exitCode: 0,
    isFirst: true,
  });
});

Deno.test("A hanging handler's output is shown, the next rollout suggests -stop -kill, and any member can kill it", async () => {
  const [fleet, leader, h1, h2] = await startLed(2);
  h1.behave = HANGS;
  const first = await start(fleet, leader, "v1");
  await fleet.pass(10_000);
  equal(first.progress(0).running[0].lastLine, "installed v1");
  first.abandon();
  const second = await start(fleet, leader, "v2");
  await fleet.pass(10_000);
  const survey = await h2.agent.deployments.survey();
  const { running: [host] } = await fleet.until(survey.watch("h0", second.plan.id, 0));
  match(`${host.member} ${host.step}: ${host.failure}`, /^h1 waiting: .*`serf rollout -stop -kill deploy`/);
  deepEqual(await fleet.until(survey.stop("deploy", true, "bob")), {
    leaders: ["h0"],
    killed: ["h1"],
    spared: ["h0"],
    silent: [],
    older: [],
  });
  match(`${await fleet.finish(first)}`, /^h1 failed killed by bob on h2/);
  await fleet.reach(() => h1.runs.length === 2);
  await fleet.until(survey.stop("deploy", true, "bob"));
  deepEqual([(await endOf(fleet, second)).fault, h1.payloads, h2.runs], ["It was stopped by bob on h2", [
    "v1",
    "v2",
  ], []]);
});

Deno.test("A leader on the minority side of a partition retains a version only with -retain-minority", async () => {
  const fleet = await new Fleet(3).start();
  const [a, ...others] = fleet.hosts;
  fleet.network.faults.partition([[`${a.ip}:7946`], others.map(({ ip }) => `${ip}:7946`)]);
  const alone = { retain: true, minHealthy: "0" };
  for (const options of [{}, { filterNodes: ["h0"] }]) {
    const { summary, fault } = await endOf(fleet, await start(fleet, a, "v1", { ...alone, ...options }));
    match(`${summary}. ${fault}`, /Not retained.*-retain-minority/);
    await fleet.pass(60_000);
  }
  match(
    (await endOf(fleet, await start(fleet, a, "v1", { ...alone, retainMinority: true }))).summary,
    /\. Retained$/,
  );
});

Deno.test("Rollouts for single hosts of one service take turns", async () => {
  const [fleet, leader, ...hosts] = await startLed(4);
  const dns = fleet.watchDns(leader);
  const rollouts = [];
  for (const { name } of hosts) rollouts.push(await fleet.plan(leader, "v1", { filterNodes: [name] }));
  for (const rollout of rollouts) rollout.start();
  for (const rollout of rollouts) equal((await endOf(fleet, rollout)).summary, "Done: 1 ok");
  equal(dns.least, 3);
});

Deno.test("Stopping a rollout during the observation exits with code 1, and a skipped canary that fails stops the next rollout", async () => {
  const [fleet, leader, h1] = await startLed(3);
  const canary = await start(fleet, leader, "v1", { filterNodes: ["h1"], observe: "5m" });
  await fleet.pass(10_000);
  canary.stop();
  equal((await endOf(fleet, canary)).exitCode, 1);
  const rest = await start(fleet, leader, "v1", { skipCurrent: true });
  h1.isBroken = true;
  equal((await endOf(fleet, rest)).summary, "Stopped: 1 ok, 1 failed, 1 not started");
});

Deno.test("A rollout that is waiting for a host that it broke yields to the rollout with the fix", async () => {
  const [fleet, leader, h1, h2] = await startLed(2);
  h1.behave = (payload) => ({ ms: 100, outcome: payload === "bad" ? "breaks" : "works" });
  const bad = await start(fleet, leader, "bad", { maxFailures: "1" });
  await fleet.reach(() => bad.progress(0).waiting);
  deepEqual([await fleet.rollOut(leader, "good", { wait: "10s" }), h2.payloads], [["h1 ok", "h2 ok"], [
    "good",
  ]]);
});
