/** What a survey tells about the last release of a name. Whole agents, in virtual time. */
import { deepEqual, equal, ok } from "../../support/assert.ts";
import { HANDLER, startLed } from "./fleet.ts";

const FAST = { observe: "0s" };

async function lastRelease(fleet, viewer) {
  const { ageMs: _, ...release } = (await fleet.deployed(viewer)).deployments[0].lastRelease;
  return release;
}

Deno.test("Neither a repair nor a rollback counts as the last release", async () => {
  const [fleet, leader, h1] = await startLed(2);
  await fleet.rollOut(leader, "v1", { ...FAST, retain: true, user: "alice" });
  await fleet.pass(60_000);
  await fleet.rollOut(h1, "v1", { ...FAST, filterNodes: ["h2"], user: "bob" });
  const v1 = { version: "v1", by: "alice", from: "h0", isTakenBack: false, end: "ended" };
  deepEqual(await lastRelease(fleet, h1), { ...v1, isSelection: false, isRetained: true });
  ok((await fleet.deployed(h1)).deployments[0].lastRelease.ageMs > 60_000);

  await fleet.rollOut(leader, "v2", { ...FAST, filterNodes: ["h2"], user: "alice" });
  const v2 = { ...v1, version: "v2", isSelection: true, isRetained: false };
  deepEqual(await lastRelease(fleet, h1), v2);
  await fleet.finish(await fleet.planRollback(leader, FAST));
  deepEqual(await lastRelease(fleet, h1), { ...v2, isTakenBack: true });
});

Deno.test("A release is not shown as rolled back while an unselected host still runs it", async () => {
  const [fleet, leader] = await startLed(2);
  for (const version of ["v1", "v2"]) await fleet.rollOut(leader, version, FAST);
  await fleet.finish(await fleet.planRollback(leader, { ...FAST, filterNodes: ["h1"] }));
  equal((await lastRelease(fleet, leader)).isTakenBack, false);
});

Deno.test("A retained event counts as a release to all hosts", async () => {
  const [fleet, leader] = await startLed(2);
  await fleet.retain(leader, "v1");
  await fleet.pass(10_000);
  const { version, isSelection, isRetained, end } = await lastRelease(fleet, leader);
  deepEqual([version, isSelection, isRetained, end], ["v1", false, true, undefined]);
});

const RESTARTS = {
  "a restart of its agent": (leader, via) => leader.restart("agent", 2_000, via),
  "a reboot": (leader, via) => leader.restart("host", 2_000, via),
  "a power failure": (leader, via) => {
    leader.cutPower();
    return leader.start(via);
  },
};

for (const [what, restart] of Object.entries(RESTARTS)) {
  Deno.test(`The leader reports a release as interrupted after ${what}, and logs that only once`, async () => {
    const [fleet, leader, h1] = await startLed(3);
    await fleet.rollOut(leader, "v1", FAST);
    (await fleet.plan(leader, "v2", { user: "alice" })).start();
    await fleet.reach(() => h1.payloads.includes("v2"));
    equal((await lastRelease(fleet, h1)).end, undefined);
    for (let round = 0; round < 2; round++) {
      await fleet.until(restart(leader, h1));
      await fleet.pass(20_000);
      const { version, end } = await lastRelease(fleet, h1);
      deepEqual([version, end], ["v2", "cut"]);
    }
    equal(leader.log.filter((line) => line.includes("interrupted the rollout of 'deploy v2'")).length, 1);
  });
}

Deno.test("A release is not reported as interrupted if its leader resumes it after a planned restart", async () => {
  const [fleet, , h1, h2] = await startLed(2, (hosts) => {
    for (const host of hosts) host.configure({ eventHandlers: [{ ...HANDLER, restarts: "agent" }] });
  });
  for (const [host, via] of [[h1, h2], [h2, h1]]) {
    host.behave = () => ({
      ms: 1_000,
      outcome: "works",
      atEnd: () => host.after(500, () => host.restart("agent", 2_000, via)),
    });
  }
  (await fleet.plan(h1, "v1", FAST)).start();
  await fleet.reach(() => h1.startedMs.length === 2);
  await fleet.pass(60_000);
  equal((await lastRelease(fleet, h2)).end, "ended");
  deepEqual(h1.log.filter((line) => line.includes("interrupted")), []);
});
