/** Rollouts among whole agents, in virtual time. See docs/deploy.md. */
import { progressText } from "../../../lib/cli/deploy/rollout_text.ts";
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { tellHistory } from "../../../lib/history/story.ts";
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { bytesOf, CHECK, Fleet, type FleetHost, HANDLER } from "./fleet.ts";
import { absentTexts } from "../../../lib/deploy/model/outcome.ts";

type Four = [FleetHost, FleetHost, FleetHost, FleetHost];

/** `h0` leads the rollouts, and has no handler. */
async function startFleet(change: (hosts: Four) => void = () => {}): Promise<[Fleet, ...Four]> {
  const fleet = new Fleet(4);
  const hosts = fleet.hosts as Four;
  hosts[0].config = {};
  change(hosts);
  return [await fleet.start(), ...hosts];
}

const handled = (host: FleetHost, ...eventHandlers: object[]) =>
  Object.assign(host.config, { eventHandlers });

Deno.test("A rollout drains each host, runs its handler as usual, and raises no alarm", async () => {
  const [fleet, leader, ...hosts] = await startFleet(([, h1]) =>
    handled(h1, HANDLER, { command: "logger" }, { command: "migrate", once: true })
  );
  const rollout = await fleet.plan(leader, "v1");
  deepEqual([rollout.plan.targets, rollout.plan.withOnce, hosts[0]!.runs], [["h1", "h2", "h3"], ["h1"], []]);
  rollout.start();
  await fleet.pass(2_500);
  deepEqual([hosts.map(({ isInDns }) => isInDns), diagnoseWithoutLinks(hosts[0]!.agent.reporter.report())], [[
    false,
    true,
    true,
  ], []]);
  deepEqual(await fleet.finish(rollout), ["h1 ok", "h2 ok", "h3 ok"]);
  const [{ env, wasInDns }] = hosts[0]!.runs as [FleetHost["runs"][0]];
  deepEqual([env["SERF_EVENT"], env["SERF_USER_EVENT"], env["SERF_TAG_WEB"], wasInDns], [
    "user",
    "deploy",
    "8080",
    false,
  ]);
  deepEqual(hosts[0]!.others.filter((run) => run.endsWith("v1")), ["logger v1"]);
  deepEqual(rollout.progress(2).results[0]!.output, ["fetching", "installed v1"]);
  ok(hosts.every(({ isInDns }) => isInDns));
  const history = await fleet.until(
    hosts[2]!.agent.findHistory({ beginAgeMs: 3_600_000, endAgeMs: 0, member: "" }),
  );
  const told = tellHistory(history, () => "TIME").map(({ text }) => text).filter((text) =>
    /roll|drain|check/.test(text)
  );
  deepEqual(told, ["h0 rolled out `deploy`. Done: 3 ok. Payload `v1`."]);
});

Deno.test("A failing check stops a rollout even if the handler succeeded, and hosts that are already failing go first", async () => {
  const [fleet, leader, h1, h2, h3] = await startFleet();
  h2.behave = (payload) => ({ ms: 500, outcome: payload === "v1" ? "breaks" : "fails" });
  const first = await fleet.plan(leader, "v1", { retain: true });
  deepEqual(await fleet.finish(first), [
    "h1 ok",
    "h2 failed after 10s, the check 'web' fails: exit status 3",
  ]);
  equal(first.view().end!.summary, "Stopped: 1 ok, 1 failed, 1 not started. Not retained");
  deepEqual([
    h3.runs,
    leader.agent.deployments.retained.list(),
    h2.agent.serf.localMember().copies![0]!.state,
  ], [[], [], "failing"]);
  const second = await fleet.plan(leader, "v2", { maxFailures: "1" });
  deepEqual(await fleet.finish(second), ["h2 failed exit status 3: no room for v2", "h1 ok", "h3 ok"]);
  deepEqual([h1.payloads, h2.isInDns], [["v1", "v2"], true]);
});

Deno.test("The plan lists a service as interrupted if all its healthy hosts could be drained at once", async () => {
  const fleet = new Fleet(3);
  const [h0, h1, h2] = fleet.hosts;
  h2!.config = { ...h2!.config, eventHandlers: [{ command: "deploy", events: ["user:deploy"] }] };
  await fleet.start();
  const interrupted = async (options = {}) => (await fleet.plan(h0!, "v1", options)).plan.interrupted;
  deepEqual(await interrupted({ batch: "100%" }), [], "h2 does not drain");
  h2!.agent.shutdown();
  await fleet.pass(30_000);
  deepEqual(await interrupted(), []);
  deepEqual(await interrupted({ batch: "2" }), [], "the batch does not cover h2, which is down");
  deepEqual(await interrupted({ batch: "3" }), ["web"]);
  deepEqual(await interrupted({ batch: "2", filterNodes: ["h0"] }), []);
  await fleet.until(h1!.agent.hostServices.drain(true));
  await fleet.pass(2_000);
  deepEqual(await interrupted(), [], "it would wait for h2");
  h0!.agent.serf.forceLeave("h2", true, () => {});
  await fleet.pass(5_000);
  deepEqual(await interrupted(), ["web"]);
});

Deno.test("The progress line says why a host is waiting, and the doctor does not report a long deployment as a slow handler", async () => {
  const [fleet, leader, h1] = await startFleet();
  h1.behave = () => ({ ms: 20_000, outcome: "breaks" });
  const rollout = await fleet.plan(leader, "v1");
  rollout.start();
  await fleet.pass(28_000);
  equal(
    progressText(0, 3, rollout.progress(0).running),
    "0 of 3 done. h1 checking 28 s (the check 'web' fails: exit status 3)",
  );
  const codes = diagnoseWithoutLinks(h1.agent.reporter.report()).map(({ code }) => code);
  ok(!codes.includes("handler-slow"), `${codes}`);
});

Deno.test("A run drains and checks only the handler's services, and does not end an operator's drain", async () => {
  const standby = { tags: { primary: "" }, command: "check", may_fail: true };
  const other = { tags: { cache: "" }, command: "true" };
  const [fleet, leader, h1, h2, h3] = await startFleet(([, h1, h2, h3]) => {
    Object.assign(handled(h1, { ...HANDLER, services: ["web"] }), { checks: [CHECK, other] });
    h2.config = { ...h2.config, checks: [CHECK, standby] };
    handled(h3, { ...HANDLER, services: ["wbe"] });
  });
  h2.behave = () => ({ ms: 500, outcome: "breaks" });
  await fleet.until(h2.agent.hostServices.drain(true, ["web"]));
  const rollout = await fleet.plan(leader, "v1", { batch: "100%" });
  rollout.start();
  await fleet.pass(1_000);
  deepEqual([...h1.agent.serf.localMember().tags.keys()], ["cache"]);
  deepEqual((await fleet.finish(rollout)).sort(), [
    "h1 ok",
    "h2 ok",
    "h3 failed the handler names the service 'wbe', but no check has this tag",
  ]);
  deepEqual([h1.isInDns, h2.agent.reporter.report().drains?.length, h3.runs], [true, 1, []]);
});

Deno.test("A host that restarts or fails during a long run soon becomes UNKNOWN, and keeps its place in the batch", async () => {
  const [fleet, leader, h1, h2, h3] = await startFleet();
  for (const host of [h1, h2]) host.behave = () => ({ ms: 3_600_000, outcome: "works" });
  const rollout = await fleet.plan(leader, "v1", { batch: "2", maxFailures: "100%" });
  rollout.start();
  await fleet.pass(120_000);
  deepEqual(rollout.progress(0).running.map(({ step }) => step), ["running", "running"]);
  h1.cutPower();
  h2.agent.shutdown();
  await h2.start(leader);
  await fleet.pass(20_000);
  ok(rollout.progress(0).end);
  deepEqual(await fleet.finish(rollout), [
    "h2 unknown its agent restarted",
    "h1 unknown its agent stopped answering",
  ]);
  deepEqual([h2.payloads, h3.runs, h2.agent.serf.localMember().copies![0]!.state], [["v1"], [], "failing"]);
});

Deno.test("A stopped rollout lets the runs in progress finish, and retains nothing", async () => {
  const [fleet, leader, , , h3] = await startFleet();
  const rollout = await fleet.plan(leader, "v1", { batch: "3", retain: true });
  rollout.start();
  await fleet.pass(1_000);
  rollout.stop();
  deepEqual([(await fleet.finish(rollout)).length, rollout.progress(0).end!.isRetained, h3.isInDns], [
    3,
    false,
    true,
  ]);
});

Deno.test("A rollout stops if a newer event reaches a host that it is observing", async () => {
  const [fleet, leader, h1, h2] = await startFleet();
  const rollout = await fleet.plan(leader, "v1");
  rollout.start();
  h1.behave = () => ({ ms: 10, outcome: "works" });
  await fleet.pass(6_000);
  leader.agent.userEvent("deploy", bytesOf("v2"), true);
  deepEqual(await fleet.finish(rollout), ["h1 unknown a newer deployment has replaced its version"]);
  deepEqual([h1.payloads, h2.payloads, h2.runs[0]!.wasInDns], [["v1", "v2"], ["v2"], true]);
});

Deno.test("A host refuses a rollout that is older than an event that it has run", async () => {
  const [fleet, leader, h1, h2] = await startFleet();
  const rollout = await fleet.plan(leader, "v1", { filterNodes: ["h1", "h2"] });
  rollout.start();
  await fleet.pass(6_000);
  // h1 has no handler when the event arrives, so it keeps the version of the rollout.
  h1.reload();
  leader.agent.userEvent("deploy", bytesOf("v2"), true);
  deepEqual(await fleet.finish(rollout), ["h1 ok", "h2 failed it has had a newer event with this name"]);
  deepEqual([h1.payloads, h2.payloads], [["v1"], ["v2"]]);
});

Deno.test("The plan selects members as a query does, and lists those that are down, silent or too old", async () => {
  const [fleet, leader, h1, h2, h3] = await startFleet(([, h1, , h3]) => {
    h1.config = { ...h1.config, tags: new Map([["zone", "east-1"]]) };
    h3.config = { ...h3.config, protocol: 2 };
  });
  deepEqual((await fleet.plan(leader, "", { filterTags: new Map([["zone", "^e.st"]]) })).plan.targets, [
    "h1",
  ]);
  await rejects(fleet.plan(leader, "", { filterNodes: ["h9"] }), /no member 'h9'/);
  await rejects(
    fleet.plan(leader, "", { filterNodes: ["h1"], retain: true }),
    /-retain cannot be used while unselected hosts/,
  );
  await rejects(fleet.plan(leader, "x".repeat(600)), /exceeds configured limit/);
  for (const batch of ["0", "0%", "two", "101%"]) await rejects(fleet.plan(leader, "", { batch }), /batch/);
  h1.agent.shutdown();
  await fleet.pass(30_000);
  fleet.network.faults.cut("*", `${h2.ip}:7946`, 2);
  const { plan } = await fleet.plan(leader, "");
  match(absentTexts(plan).join(". "), /Down: h1\. No answer: h2\. Too old: h3$/);
  equal(h3.runs.length + plan.targets.length, 0);
});

Deno.test("A failing check still fails a run if only some of its tags are drained, and 'serf drain -off' mentions a rollout's drain", async () => {
  const [fleet, leader, h1] = await startFleet(([, h1]) =>
    h1.config = { ...h1.config, checks: [{ ...CHECK, tags: { web: "80", admin: "81" } }] }
  );
  h1.behave = () => ({ ms: 500, outcome: "breaks" });
  const rollout = await fleet.plan(leader, "v1");
  rollout.start();
  await fleet.pass(1_000);
  match((await fleet.until(h1.agent.hostServices.drain(false)))[0]!, /^A rollout or a catch-up has drained/);
  await fleet.until(h1.agent.hostServices.drain(true, ["admin"]));
  match((await fleet.finish(rollout)).join(), /^h1 failed .* the check 'web,admin' fails[^,]*$/);
});
