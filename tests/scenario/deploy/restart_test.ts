/** Handlers with `restarts`. Whole agents, in virtual time. */
import { tellHistory } from "../../../lib/history/story.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { HANDLER, startLed } from "./fleet.ts";

/** Each handler causes a restart 3 s after it exits. The payload "bad" breaks the service. */
async function startRestarting(restarts, { causes = restarts, size = 3 } = {}) {
  const eventHandlers = [{ ...HANDLER, restarts, retries: 5 }];
  const [fleet, viewer, ...hosts] = await startLed(
    size,
    (all) => all.map((host) => host.configure({ eventHandlers })),
  );
  for (const host of hosts) {
    const atEnd = () =>
      host.after(3_000, () => host.restart(causes, causes === "host" ? 40_000 : 300, viewer));
    host.behave = (payload) => ({ ms: 100, outcome: payload === "bad" ? "breaks" : "works", atEnd });
  }
  return [fleet, viewer, ...hosts];
}

for (const restarts of ["agent", "host"]) {
  Deno.test(`Each ${restarts} restarts once, one at a time, and the leader goes last and then retains the version`, async () => {
    const [fleet, viewer, h1, h2, h3] = await startRestarting(restarts);
    const dns = fleet.watchDns(viewer);
    const { agent } = h1;
    const rollout = await fleet.plan(h1, "v1", { retain: true });
    rollout.start();
    await fleet.reach(() => h1.runs.length > 0);
    const next = await fleet.plan(viewer, "v2");
    next.start();
    rollout.abandon();
    await fleet.reach(() => h1.agent !== agent);
    equal(h1.isInDns, false);
    const resumed = await h1.agent.deployments.rollout(rollout.plan.id);
    deepEqual(await fleet.finish(resumed), ["h2 ok", "h3 ok", "h1 ok"]);
    deepEqual([resumed.view().end.summary, h2.payloads], ["Done: 3 ok. Retained", ["v1"]]);
    deepEqual(await fleet.finish(next), ["h1 ok", "h2 ok", "h3 ok"]);
    await fleet.pass(60_000);
    deepEqual([h1.payloads, h3.payloads, dns.least], [["v1", "v2"], ["v1", "v2"], 2]);
  });
}

Deno.test("A rollout that is blocked by its own failing leader suggests running it from another host, where it succeeds", async () => {
  const [fleet, viewer, h1] = await startRestarting("agent", { size: 2 });
  await fleet.rollOut(viewer, "bad", { filterNodes: ["h1"] });
  const rollout = await fleet.plan(h1, "v2", { wait: "10s" });
  deepEqual(await fleet.finish(rollout), []);
  match(JSON.stringify(rollout.view().end), /To repair h1 first, run the command on another host/);
  deepEqual(await fleet.rollOut(viewer, "v2"), ["h1 ok", "h2 ok"]);
});

Deno.test("If only the agent restarts when a reboot is expected, the run times out and the host returns to DNS", async () => {
  const [fleet, leader, h1] = await startRestarting("host", { causes: "agent" });
  deepEqual(await fleet.rollOut(leader, "v1", { restartTimeout: "1m" }), [
    "h1 failed the host did not restart within 1m0s",
  ]);
  ok(h1.isInDns);
});

Deno.test("A handler can exit with code 99 to say that no restart is needed", async () => {
  const [fleet, leader, h1] = await startRestarting("host");
  h1.behave = () => ({ ms: 100, outcome: "works", exitCode: 99 });
  deepEqual(await fleet.rollOut(h1, "v1", { filterNodes: ["h1"] }), ["h1 ok"]);
  deepEqual((await fleet.until(leader.agent.diagnose(false))).findings, []);
});

Deno.test("A rebooting host's absence is treated as expected until -restart-timeout, and then stops the rollout", async () => {
  const [fleet, leader, h1, h2] = await startRestarting("host");
  h1.behave = () => ({ ms: 100, outcome: "works", atEnd: () => h1.after(500, () => h1.cutPower()) });
  const rollout = await fleet.plan(leader, "v1", { restartTimeout: "2m" });
  rollout.start();
  await fleet.pass(40_000);
  const { findings, notes = [], remarks } = await fleet.until(h2.agent.diagnose(false));
  deepEqual([findings, notes, remarks.map(({ text }) => text)], [[], [], [
    "h1 is restarting for the rollout of 'deploy'.",
  ]]);
  const history = await fleet.until(h2.agent.findHistory({ beginAgeMs: 3_600_000, endAgeMs: 0, member: "" }));
  match(
    tellHistory(history, () => "").map(({ text }) => text).join(),
    /h1 was expected to restart for the rollout/,
  );
  deepEqual(await fleet.finish(rollout), ["h1 unknown it has not returned from its restart within 2m0s"]);
  deepEqual((await fleet.until(h2.agent.diagnose(false))).findings[0].members, ["h1"]);
});

Deno.test("The result is UNKNOWN if the host loses power while its handler is running", async () => {
  const [fleet, leader, h1] = await startRestarting("agent");
  h1.behave = () => ({ ms: 5_000, outcome: "works" });
  const rollout = await fleet.plan(leader, "v1");
  rollout.start();
  await fleet.reach(() => h1.runs.length > 0);
  h1.cutPower();
  await h1.start(leader);
  deepEqual(await fleet.finish(rollout), ["h1 unknown its agent restarted before its handler finished"]);
});

Deno.test("A host does not restart if its agent would fail to start, or if it cannot save the run's record", async () => {
  const [fleet, leader, h1, h2] = await startRestarting("host");
  const dns = fleet.watchDns(leader);
  const fault = { kind: "configuration", text: "a.json is not valid" };
  h1.agent.inquiries.tryStart = () => Promise.resolve({ fault, toReload: [], toRestart: [], keys: [] });
  deepEqual([await fleet.rollOut(leader, "v1"), dns.least], [[
    "h1 failed its agent failed the restart test: a.json is not valid",
  ], 3]);
  h2.setDiskFull(true);
  match(
    `${await fleet.rollOut(leader, "v1", { filterNodes: ["h2"] })}`,
    /^h2 failed its deployment record would be lost.*no space/,
  );
  deepEqual([h1.runs, h2.runs], [[], []]);
});

for (const suffix of [".deployed", ".extra"]) {
  Deno.test(`An agent does not restart until it can write SNAPSHOT${suffix} again`, async () => {
    const [fleet, leader, host] = await startRestarting("agent", { size: 1 });
    const disk = host.disks.get(`/s${suffix}`);
    disk.capacityBytes = 0;
    match(`${await fleet.rollOut(leader, "v1")}`, /^h1 failed its deployment record would be lost.*no space/);
    disk.capacityBytes = Infinity;
    deepEqual([await fleet.rollOut(leader, "v2"), host.payloads], [["h1 ok"], ["v2"]]);
  });

  Deno.test(`An agent that could not open SNAPSHOT${suffix} fails only the rollouts that restart it`, async () => {
    const [fleet, leader, host] = await startLed(1, ([host]) => {
      const open = host.openStorage.bind(host);
      host.openStorage = (path) => open(path.endsWith(suffix) ? `/none${path}` : path);
    });
    deepEqual(await fleet.rollOut(leader, "v1"), ["h1 ok"]);
    host.reload({ ...HANDLER, restarts: "agent" });
    const [result] = await fleet.rollOut(leader, "v2");
    match(result, new RegExp(`^h1 failed .* would be lost .* could not open SNAPSHOT${suffix}`));
    deepEqual(host.payloads, ["v1"]);
  });
}

Deno.test("A catch-up that fails after its reboot is not repeated", async () => {
  const [fleet, leader, h1] = await startRestarting("host");
  await fleet.rollOut(leader, "v1", { retain: true, batch: "100%" });
  h1.rebuild();
  h1.isBroken = true;
  await h1.start(leader);
  await fleet.pass(300_000);
  deepEqual([h1.payloads, h1.agent.deployments.report().deployed[0].state], [["v1"], "failed"]);
});

Deno.test("The result is UNKNOWN if the agent shuts down cleanly while its handler is running", async () => {
  const [fleet, leader, h1] = await startRestarting("agent");
  h1.behave = () => ({ ms: 5_000, outcome: "fails" });
  h1.after(3_000, () => h1.restart("agent", 100, leader));
  match(`${await fleet.rollOut(leader, "v1")}`, /^h1 unknown/);
});

Deno.test("A leader that returns after -restart-timeout does not retain the version", async () => {
  const [fleet, , h1, ...others] = await startRestarting("host");
  for (const host of others) host.behave = () => ({ ms: 100, outcome: "works", exitCode: 99 });
  const { agent } = h1;
  const rollout = await fleet.plan(h1, "v1", { retain: true, restartTimeout: "30s" });
  rollout.start();
  await fleet.reach(() => h1.agent !== agent);
  const resumed = await h1.agent.deployments.rollout(rollout.plan.id);
  await fleet.finish(resumed);
  match(JSON.stringify(resumed.view().end), /Not retained.*did not come back within 30s/);
});

Deno.test("A queued rollout includes a host that rebooted while it was waiting", async () => {
  const [fleet, leader] = await startRestarting("host");
  (await fleet.plan(leader, "v1", { filterNodes: ["h1"], minHealthy: "0" })).start();
  await fleet.pass(500);
  deepEqual(await fleet.rollOut(leader, "v2"), ["h1 ok", "h2 ok", "h3 ok"]);
});

Deno.test("The next rollout waits for a rebooting host even if the first rollout's command has exited", async () => {
  const [fleet, leader, h1] = await startRestarting("host");
  const dns = fleet.watchDns(leader);
  const first = await fleet.plan(leader, "v1");
  first.start();
  await fleet.reach(() => h1.runs.length > 0);
  first.abandon();
  await fleet.pass(25_000);
  deepEqual([await fleet.rollOut(leader, "v2"), dns.least], [["h1 ok", "h2 ok", "h3 ok"], 2]);
});
