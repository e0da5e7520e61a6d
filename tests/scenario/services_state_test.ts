/** What `serf status`, `serf services`, the doctor and the metrics say about services, on a member that has none. */
import { deepEqual, equal, match, ok } from "../support/assert.ts";
import { statusText } from "../../lib/cli/diagnostics/status_text.ts";
import { WatchScreen } from "../../lib/cli/diagnostics/watch_screen.ts";
import { diagnoseWithoutLinks, examine } from "../../lib/doctor/diagnose.ts";
import { stateOf } from "../../lib/report/service_state.ts";
import { clusterServices } from "../../lib/report/services.ts";
import { reportMetrics } from "../../lib/http/report_metrics.ts";
import { CHECK, Fleet, type FleetHost, HANDLER } from "./deploy/fleet.ts";
import { retain, scenario, webHosts } from "./rollouts/fleets.ts";

// The first `import()` of a module takes real time, and time is virtual here.
await import("../../lib/agent/diagnosis/agent_diagnosis.ts");
await import("../../lib/deploy/status/survey.ts");
await import("../../lib/checks/closed_copies.ts");

/** h0 has no service. The others run `web`. */
async function startFleet(handler: object = HANDLER, started = 4): Promise<[Fleet, ...FleetHost[]]> {
  const fleet = new Fleet(4);
  for (const host of fleet.hosts) host.configure({ eventHandlers: [{ ...handler }] });
  fleet.hosts[0]!.configure({ checks: [], eventHandlers: [] });
  await fleet.start(started);
  return [fleet, ...fleet.hosts];
}

const reportOf = (host: FleetHost) => host.agent.reporter.report();
const status = (host: FleetHost) => statusText(reportOf(host), Infinity, (_, text) => text);
const state = (host: FleetHost) => stateOf(clusterServices(reportOf(host)));
const web = (host: FleetHost) =>
  state(host).services.map(({ level, passing, total, trouble }) =>
    `${level} ${passing} of ${total} ${trouble}`.trim()
  )[0];
const doctor = (fleet: Fleet, host: FleetHost) => fleet.until(host.agent.diagnose(false));

Deno.test("A catch-up that keeps failing is reported without interruption until a run succeeds", async () => {
  const [fleet, lb, , , late] = await startFleet({ ...HANDLER, retries: 100 }, 3);
  await fleet.rollOut(lb, "v1", { retain: true });
  late.behave = () => ({ ms: 8_000, outcome: "fails" });
  await late.start(lb);
  await fleet.reach(() => late.runs.length === 2);
  for (let s = 0; s < 150; s++) {
    ok(state(lb).problems.includes("The last run of deploy has failed on h3."), `after ${s} s`);
    const own = diagnoseWithoutLinks(reportOf(late)).find(({ code }) => code === "retained-failed");
    match(own?.text ?? `none after ${s} s`, /exit status 3: no room for v1/);
    await fleet.pass(1_000);
  }
  ok(late.runs.length > 4);
  late.behave = () => ({ ms: 1_000, outcome: "works" });
  await fleet.reach(() => late.isInDns).then(() => fleet.pass(1_000));
  deepEqual([state(lb).problems, web(lb)], [[], "ok 3 of 3"]);
});

Deno.test("After a failed rollout, another member's status shows the failure without requesting a report", async () => {
  const [fleet, lb, h1] = await startFleet();
  await fleet.rollOut(lb, "v1", { retain: true });
  match(status(lb), /h0 is healthy\.\n\nweb {2}3 of 3\n\nNAME/);
  h1.behave = () => ({ ms: 1_000, outcome: "breaks" });
  await fleet.rollOut(lb, "v2", { retain: true });
  match(
    status(lb),
    /encrypted\. The service web is degraded: h1 fails\. The last run of deploy has failed on h1\. Run 'serf doctor'\.\n\nweb {2}2 of 3 {2}h1 fails\n/,
  );
  match(reportMetrics(reportOf(lb), true), /^serf_retained_failed_members\{name="deploy"\} 1$/m);
  // A diagnosis in a large cluster has no report of most members.
  deepEqual(diagnoseWithoutLinks(reportOf(lb)).map(({ text }) => text), [
    "The service `web` is failing on h1.",
    "The last run of the event `deploy` has failed on h1.",
  ]);
});

for (const [index, command] of ["rollback deploy", "rollout -node=w1 deploy v1"].entries()) {
  scenario(
    `The doctor's advice '${command}' makes the service recover`,
    webHosts(3),
    async (world, lb, w1) => {
      const findings = async () => JSON.parse((await world.run(lb, "doctor -format=json")).output).findings;
      await retain(world, "v1");
      world.release("v2", { crashMs: 0 });
      await world.run(lb, "rollout -retain deploy v2");
      const { advice } = (await findings()).find(({ code }) => code === "retained-failed")!;
      equal(advice.split("`")[1 + 2 * index], `serf ${command}`);
      equal((await world.run(lb, command)).exitCode, 0);
      await world.pass(2_000);
      deepEqual([lb.resolve("web").length, w1.payloads, await findings()], [3, ["v1", "v2", "v1"], []]);
    },
  );
}

Deno.test("The doctor suggests a command from a member's report only if it redeploys the failed event to that member", async () => {
  const [, , h1] = await startFleet();
  const isAdvised = (repeat: string) => {
    const report = { ...reportOf(h1), failedRuns: [{ name: "deploy", atMs: 0, failure: "x", repeat }] };
    return diagnoseWithoutLinks(report)[0]!.advice.includes(`\`${repeat}\``);
  };
  const start = "serf rollout -node=h1 deploy";
  const fair = ["", " v1", " 'v 1; x'", ` "$(printf 'a\\047b')"`].map((end) => start + end);
  const foul = [" v1; reboot", " $(reboot)", " -retain", " 'a' 'b'", "ment v1"].map((end) => start + end);
  deepEqual([...fair, "serf rollout -node=h1 -- deploy -v"].filter((each) => !isAdvised(each)), []);
  deepEqual([...foul, "reboot", "serf rollout -node=h2 deploy v1"].filter(isAdvised), []);
});

Deno.test("A failed run is shown even if the service is passing, or the host has no checks and has restarted", async () => {
  const [fleet, lb, h1, , worker] = await startFleet(HANDLER, 3);
  await worker.configure({ checks: [] }).start(lb);
  await fleet.pass(5_000);
  await fleet.rollOut(lb, "v1", { retain: true });
  h1.behave = worker.behave = () => ({ ms: 1_000, outcome: "fails" });
  await fleet.rollOut(lb, "v2", { maxFailures: "3" });
  await worker.restart("agent", 1_000, lb);
  await fleet.pass(20_000);
  deepEqual([web(lb), state(lb).problems], ["ok 2 of 2", [
    "The last run of deploy has failed on h1 and h3.",
  ]]);
  deepEqual([...lb.agent.serf.member("h3")!.tags], []);
  await fleet.until(lb.agent.deployments.retained.delete("deploy")).then(() => fleet.pass(5_000));
  deepEqual(state(lb).problems, []);
});

for (const [kind, handler] of [["with", HANDLER], ["without", { ...HANDLER, drain: null }]] as const) {
  Deno.test(`A host that is deploying ${kind} a drain is shown as deploying, and causes no warning`, async () => {
    const [fleet, lb, ...hosts] = await startFleet(handler);
    for (const host of hosts) host.behave = () => ({ ms: 8_000, outcome: "works" });
    const rollout = await fleet.plan(lb, "v1", { retain: true });
    const seen = new Set<string>();
    rollout.start();
    while (!rollout.progress(Infinity).end) {
      const { findings, remarks } = examine({
        self: reportOf(lb),
        others: hosts.map(reportOf),
        answeredBy: {},
      });
      deepEqual([state(lb).problems, findings.filter(({ code }) => /check|service/.test(code))], [[], []]);
      for (const text of [web(lb)!, ...remarks.map(({ text }) => text)]) seen.add(text);
      await fleet.pass(250);
    }
    ok(seen.has("reduced 2 of 3 h2 deploys"), [...seen].join("\n"));
    ok(seen.has("The service web has 2 passing copies: h2 deploys."));
  });
}

Deno.test("A copy that was failing before a rollout is still shown as failing during it", async () => {
  const [fleet, lb, h1] = await startFleet({ ...HANDLER, drain: null });
  h1.isBroken = true;
  h1.behave = () => ({ ms: 8_000, outcome: "works" });
  await fleet.pass(6_000);
  (await fleet.plan(lb, "v1")).start();
  await fleet.reach(() => h1.runs.length > 0).then(() => fleet.pass(3_000));
  equal(web(lb), "failing 2 of 3 h1 fails");
});

Deno.test("A host is shown as restarting when a rollout reboots it, and as left for ten minutes after any other leave", async () => {
  const [fleet, lb, h1, h2, h3] = await startFleet({ ...HANDLER, restarts: "host" });
  h1.behave = () => ({
    ms: 1_000,
    outcome: "works",
    atEnd: () => h1.after(500, () => h1.restart("host", 30_000, lb)),
  });
  const rollout = await fleet.plan(lb, "v1", { filterNodes: ["h1"] });
  rollout.start();
  await fleet.reach(() => h1.runs.length > 0).then(() => fleet.pass(15_000));
  deepEqual([web(lb), web(h2), state(lb).problems], ["reduced 2 of 2 h1 restarts", web(lb), []]);
  await fleet.reach(() => rollout.progress(Infinity).end).then(() => fleet.pass(2_000));
  equal(web(lb), "ok 3 of 3");

  await fleet.until(h3.agent.leave()).then(() => fleet.pass(590_000));
  match(status(lb), /h0 is healthy\.\n\nweb {2}2 of 2 {2}h3 has left\n/);
  const { findings, remarks } = await doctor(fleet, lb);
  deepEqual([findings, remarks!.map(({ text }) => text)], [[], [
    "The service web has 2 passing copies: h3 has left.",
  ]]);
  await fleet.pass(15_000);
  equal(web(lb), "ok 2 of 2");
  for (const host of [h1, h2]) await fleet.until(host.agent.leave());
  deepEqual([web(lb), clusterServices(reportOf(lb)).services], ["reduced 0 of 0 h1 and h2 have left", []]);
});

Deno.test("If all checks of a service fail, one finding says that it is down", async () => {
  const [fleet, lb, ...hosts] = await startFleet();
  for (const host of hosts) host.isBroken = true;
  await fleet.pass(6_000);
  const { findings } = await doctor(fleet, lb);
  deepEqual(findings.map(({ code, text, members }) => [code, text, members]), [[
    "service-down",
    "No copy of the service `web` is passing. It is failing on h1, h2 and h3: exit status 3.",
    ["h1", "h2", "h3"],
  ]]);
  match(status(lb), /The service web is down\./);
  hosts[0]!.isBroken = false;
  await fleet.pass(6_000);
  deepEqual((await doctor(fleet, lb)).findings.map(({ code }) => code), ["check-failing", "check-failing"]);
});

Deno.test("A service that has never passed causes only a note, until its retained handler has run somewhere", async () => {
  const start = async (handler: object) => {
    const fleet = new Fleet(3);
    for (const host of fleet.hosts) host.configure({ eventHandlers: [{ ...handler }] }).isBroken = true;
    fleet.hosts[0]!.configure({ checks: [], eventHandlers: [] });
    await fleet.start();
    await fleet.pass(6_000);
    return fleet;
  };
  const codes = async (fleet: Fleet) =>
    (await doctor(fleet, fleet.hosts[0])).findings.map(({ code }) => code);

  const fleet = await start(HANDLER);
  const [lb] = fleet.hosts;
  const { findings, remarks } = await doctor(fleet, lb);
  deepEqual([findings, remarks], [[], [{
    code: "service-undeployed",
    text: "The service web on h1 and h2 is waiting for the first rollout of 'deploy'.",
    members: ["h1", "h2"],
  }]]);
  await fleet.rollOut(lb, "v1");
  ok((await codes(fleet)).includes("service-down"));

  for (const handler of [{ ...HANDLER, retained: false }, { ...HANDLER, services: [] }]) {
    deepEqual(await codes(await start(handler)), ["service-down"]);
  }

  // One host has served, before its reboot.
  const served = await start(HANDLER);
  served.hosts[1].isBroken = false;
  await served.pass(20_000);
  served.hosts[1].isBroken = true;
  await served.until(served.hosts[1].restart("host", 1_000, served.hosts[0]));
  await served.pass(20_000);
  deepEqual(await codes(served), ["service-down"]);
});

Deno.test("The agent logs a service that disappears while a rollout reboots its host", async () => {
  const [fleet, lb, h1] = await startFleet({ ...HANDLER, restarts: "host" });
  const reboot = () =>
    h1.configure({ checks: [{ ...CHECK, tags: { db: "5432" } }] }).restart("host", 5_000, lb);
  h1.behave = () => ({ ms: 1_000, outcome: "works", atEnd: () => h1.after(500, reboot) });
  await fleet.rollOut(lb, "v1", { filterNodes: ["h1"] });
  match(
    h1.log.join(),
    /The service web had a health check before the agent restarted, but no longer has one/,
  );
});

Deno.test("serf status -watch shows a degraded service in yellow", async () => {
  const [fleet, lb, h1, h2] = await startFleet();
  h1.isBroken = true;
  await fleet.until(h2.agent.leave()).then(() => fleet.pass(6_000));
  const watched = { report: reportOf(lb), findings: [], atMs: 0, fault: "" };
  const lines = new WatchScreen().lines(
    watched,
    0,
    { columns: 200, rows: 24 },
    (colour, text) => `${colour}:${text}`,
  );
  match(lines[0]!, /^yellow:.* The service web is degraded: h1 fails\./);
  equal(lines[1], "yellow:web  1 of 2  h1 fails, h2 has left");
});

Deno.test("A failed run is no longer reported once the last handler for its event is removed", async () => {
  const [fleet, lb, h1] = await startFleet();
  await fleet.rollOut(lb, "v1", { retain: true });
  h1.behave = () => ({ ms: 1_000, outcome: "fails" });
  await fleet.rollOut(lb, "v2").then(() => fleet.pass(1_000));
  equal(state(lb).problems.length, 1);
  h1.reload();
  await fleet.pass(2_000);
  deepEqual([state(lb).problems, reportOf(h1).unhandled], [[], ["deploy"]]);
});
