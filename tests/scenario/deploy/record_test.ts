/** A host knows what it runs, and is in DNS only when it should be. Whole agents, in virtual time. */
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { bytesOf, CHECK, Fleet, HANDLER, startLed } from "./fleet.ts";

const WEB = new Map([["role", "web"]]);
const FOR_ROLE = { ...HANDLER, tags: { role: "web" } };
const FOR_CHECK = { ...HANDLER, tags: CHECK.tags };
const LOGGER = { command: "logger", events: ["user"] };
const NOTIFIER = { command: "notify", events: ["user:deploy"] };
const FAILS = () => ({ ms: 100, outcome: "fails" });
const WORKS = () => ({ ms: 100, outcome: "works" });

const stateOf = ({ agent }) => agent.serf.localMember().copies[0].state;

for (const other of [LOGGER, NOTIFIER]) {
  for (const cause of ["a reload", "a lost tag"]) {
    Deno.test(`A host fails if ${cause} removes its handler during the drain, even though the '${other.command}' handler remains`, async () => {
      const [fleet, leader, h1] = await startLed(
        1,
        ([h1]) => h1.configure({ tags: WEB, eventHandlers: [FOR_ROLE, other] }),
      );
      const rollout = await fleet.plan(leader, "v1", { retain: true });
      rollout.start();
      await fleet.reach(() => !h1.isInDns);
      if (cause === "a reload") h1.reload(other);
      else await fleet.until(h1.agent.setTags(new Map(), ["role"]));
      match(
        `${await fleet.finish(rollout)}`,
        /^h1 failed the handler was removed by a reload or a tag change$/,
      );
      deepEqual([
        h1.others,
        leader.agent.deployments.retained.list(),
        (await fleet.deployed(leader)).deployments,
      ], [[], [], []]);
    });
  }
}

Deno.test("Handlers and -tag still match the tags of a failing check, unless it sets may_fail or the service is drained", async () => {
  const [fleet, leader, h1, h2, h3] = await startLed(3, (hosts) => {
    for (const host of hosts) host.configure({ eventHandlers: [FOR_CHECK] });
    hosts[2].configure({ checks: [{ ...CHECK, may_fail: true }] });
  });
  h3.isBroken = true;
  h2.behave = (payload) => ({ ms: 100, outcome: payload === "bad" ? "breaks" : "works" });
  await fleet.rollOut(leader, "bad");
  const targets = async () =>
    (await fleet.plan(leader, "", { filterTags: new Map([["web", "8080"]]) })).plan.targets;
  deepEqual(await targets(), ["h2", "h1"]);
  deepEqual(await fleet.rollOut(leader, "good", { retain: true }), ["h2 ok", "h1 ok"]);
  await fleet.until(h1.agent.hostServices.drain(true));
  deepEqual(await targets(), ["h2"]);
});

const LOSSES = {
  async "a full disk"(fleet, leader, host) {
    host.setDiskFull(true);
    // The small snapshot still has room in its last block.
    host.disks.get("/s").capacityBytes = Infinity;
    for (let i = 0; i < 60; i++) leader.agent.userEvent("other", null, false);
    await fleet.pass(5_000);
    host.findings = JSON.stringify(diagnoseWithoutLinks(host.agent.reporter.report()));
    host.agent.shutdown();
    host.setDiskFull(false);
  },
  ...Object.fromEntries(["/s", "/s.events", "/s.retained", "/s.deployed"].map((path) => [
    `the loss of ${path}`,
    (_fleet, _leader, host) => {
      host.agent.shutdown();
      host.disks.delete(path);
    },
  ])),
};

for (const [loss, cause] of Object.entries(LOSSES)) {
  Deno.test(`A canary does not revert to the retained version after ${loss}`, async () => {
    const [fleet, leader, h1] = await startLed(1);
    await fleet.rollOut(leader, "v1", { retain: true });
    await fleet.rollOut(leader, "v2");
    await cause(fleet, leader, h1);
    await h1.start(leader);
    await fleet.pass(30_000);
    deepEqual([h1.payloads, h1.isInDns], [["v1", "v2"], true]);
    if (loss === "a full disk") match(h1.findings, /no space left/);
  });
}

Deno.test("A handler added later catches up even if another handler already ran, and does not run again when edited", async () => {
  const forDb = { ...HANDLER, command: "database", tags: { db: "yes" } };
  const [fleet, leader, h1, h2] = await startLed(2, ([h1, h2]) => {
    h1.configure({ eventHandlers: [FOR_ROLE, forDb, NOTIFIER] });
    h2.configure({ eventHandlers: [NOTIFIER] });
  });
  await fleet.rollOut(leader, "v1", { retain: true });
  await fleet.until(h1.agent.setTags(WEB, []));
  h2.reload(HANDLER, NOTIFIER);
  await fleet.pass(20_000);
  deepEqual([h1.payloads, h2.payloads], [["v1"], ["v1"]]);
  h1.reload({ ...FOR_ROLE, command: "deploy -v" }, forDb, { ...NOTIFIER, retained: true });
  h2.reload({ ...FOR_CHECK, command: "deploy -v" }, NOTIFIER);
  await fleet.until(h1.agent.setTags(new Map([["db", "yes"]]), []));
  await fleet.pass(20_000);
  deepEqual([h1.payloads, h1.others, h2.payloads], [["v1"], ["notify v1", "database v1"], ["v1"]]);
});

for (const isDry of [true, false]) {
  const title = isDry
    ? "A dry run with a wrong clock does not affect the order of later values"
    : "A host warns if a retained value replaces one with a later timestamp";
  Deno.test(title, async () => {
    const fleet = await new Fleet(2).start();
    const [a, b] = fleet.hosts;
    a.skewMs = 86_400_000;
    await (isDry ? fleet.plan(a, "v1") : fleet.rollOut(a, "v1"));
    a.skewMs = 0;
    fleet.network.faults.partition([[`${a.ip}:7946`], [`${b.ip}:7946`]]);
    await fleet.pass(40_000);
    for (const [host, payload] of [[a, "v2"], [a, "v3"], [b, "v4"]]) {
      await fleet.retain(host, payload).then(() => fleet.pass(6_000));
    }
    fleet.network.faults.heal();
    await fleet.pass(60_000);
    const hasWarned = b.log.some((line) =>
      line.includes("'v3' from h0 replaces 'v4' from h1, which has a later timestamp")
    );
    deepEqual(
      [a.payloads.at(-1), b.payloads.at(-1), hasWarned],
      isDry ? ["v4", "v4", false] : ["v3", "v3", true],
    );
  });
}

/** `v1` is retained, and the second host has not started yet. Its image serves an older version. */
async function withNewHost(handler, behave) {
  const [fleet, leader, , host] = await startLed(2, () => {}, 1);
  await fleet.rollOut(leader, "v1", { retain: true });
  host.configure({ eventHandlers: [handler] }).behave = behave;
  return [fleet, leader, host];
}

Deno.test("A new host stays out of DNS until it has deployed, even if its handler requires the health check's tag", async () => {
  const [fleet, leader, host] = await withNewHost(FOR_CHECK, WORKS);
  await host.start(leader);
  await fleet.reach(() => host.isInDns);
  deepEqual(host.payloads, ["v1"]);
});

Deno.test("A new host stays out of DNS until it has deployed, even if a reload adds its check and handler", async () => {
  const [fleet, leader, host] = await withNewHost(HANDLER, WORKS);
  await host.configure({ checks: [], eventHandlers: [] }).start(leader);
  await fleet.pass(20_000);
  host.reload({ ...FOR_CHECK, services: ["web"] });
  void host.agent.tags.reload(new Map(), [CHECK]);
  await fleet.until(Promise.resolve());
  await fleet.reach(() => host.isInDns);
  deepEqual(host.payloads, ["v1"]);
});

Deno.test("A new host stays out of DNS if it loses power during its catch-up", async () => {
  const [fleet, leader, host] = await withNewHost(HANDLER, WORKS);
  await host.start(leader);
  await fleet.reach(() => host.runs.length > 0);
  host.cutPower();
  await host.start(leader);
  equal(host.isInDns, false);
  await fleet.pass(30_000);
  deepEqual([host.payloads, stateOf(host)], [["v1"], "failing"]);
});

const RELEASES = {
  "a successful run": (fleet, leader) => fleet.rollOut(leader, "v2"),
  "an operator runs drain -off": (fleet, _leader, host) => fleet.until(host.agent.hostServices.drain(false)),
  "the retained value is deleted": (fleet, leader) =>
    fleet.until(leader.agent.deployments.retained.delete("deploy")),
};

for (const [what, release] of Object.entries(RELEASES)) {
  Deno.test(`A new host whose catch-up failed stays out of DNS until ${what}`, async () => {
    const [fleet, leader, host] = await withNewHost(HANDLER, FAILS);
    await host.start(leader);
    await fleet.pass(30_000);
    await host.restart("agent", 100, leader);
    await fleet.pass(15_000);
    deepEqual([host.payloads, stateOf(host)], [["v1"], "failing"]);
    const finding = diagnoseWithoutLinks(host.agent.reporter.report()).find(({ code }) =>
      code === "retained-failed"
    );
    match(
      `${finding.evidence} ${finding.advice}`,
      /out of DNS.*`serf rollout -node=h2 deploy v1`\.$/,
    );
    host.behave = WORKS;
    await release(fleet, leader, host);
    await fleet.until(host.restart("host", 1_000, leader));
    await fleet.pass(20_000);
    ok(host.isInDns);
  });
}

Deno.test("A failed catch-up is retried with exponential backoff, at most `retries` times", async () => {
  for (const retries of [10, 2]) {
    const [fleet, leader, host] = await withNewHost(
      { ...HANDLER, retries },
      () => host.runs.length < 3 ? FAILS() : WORKS(),
    );
    await host.start(leader);
    await fleet.pass(60_000);
    const pauses = host.runs.slice(1).map(({ atMs }, i) => Math.round((atMs - host.runs[i].atMs) / 1_000));
    deepEqual([pauses, host.isInDns], retries === 10 ? [[1, 2, 4], true] : [[1, 2], false]);
    ok(host.runs.every(({ wasInDns }) => !wasInDns));
  }
});

Deno.test("After a power cut, hosts serve even if their catch-up fails, and their retries always leave one host in DNS", async () => {
  const [fleet, leader, ...hosts] = await startLed(
    2,
    (all) => all.map((host) => host.configure({ eventHandlers: [{ ...HANDLER, retries: 10 }] })),
  );
  for (const host of hosts) host.cutPower();
  await fleet.pass(120_000);
  await fleet.retain(leader, "v1");
  // Otherwise, its log would bring the value as an event.
  await leader.restart("agent", 100);
  await fleet.pass(15_000);
  for (const host of hosts) host.behave = FAILS;
  for (const host of hosts) await host.start(leader);
  await fleet.reach(() => hosts.every(({ isInDns, runs }) => isInDns && runs.length > 0));
  await fleet.pass(300);
  const dns = fleet.watchDns(leader);
  await fleet.reach(() => hosts.every(({ runs }) => runs.length >= 6));
  equal(dns.least, 1);
});

Deno.test("A retained handler skips an outdated event from an older agent, but runs a new one", async () => {
  const [fleet, leader, h1] = await startLed(1, ([h1]) => h1.configure({ eventHandlers: [HANDLER, LOGGER] }));
  const deliver = (payload, lTime) =>
    h1.agent.handlers.onEvent({
      type: "user",
      name: "deploy",
      payload: bytesOf(payload),
      lTime,
      coalesce: false,
    });
  const { lTime } = leader.agent.serf.userEvent("other", null, false);
  await fleet.rollOut(leader, "v2", { retain: true });
  deliver("v1", lTime);
  await fleet.pass(1_000);
  equal((await fleet.deployed(leader)).deployments[0].runs[0].version, "v2");
  deliver("v3", lTime + 1n);
  await fleet.pass(20_000);
  deepEqual([h1.payloads, h1.others.slice(-2)], [["v2", "v3"], ["logger v1", "logger v3"]]);
  ok(h1.log.some((line) => line.includes("Skipped the event 'deploy'")));
});

Deno.test("Hosts that start together are in DNS as soon as all have answered", async () => {
  const fleet = new Fleet(5);
  for (const host of fleet.hosts) await host.start(host === fleet.hosts[0] ? undefined : fleet.hosts[0]);
  await fleet.pass(2_000);
  ok(fleet.hosts.every(({ isInDns }) => isInDns));
});

Deno.test("A host that has just booted is in DNS by the time a rollout reports it as ok", async () => {
  const fleet = new Fleet(1);
  const [host] = fleet.hosts;
  await host.start();
  deepEqual([await fleet.rollOut(host, "v1", { observe: "0s" }), host.isInDns], [["h0 ok"], true]);
});

Deno.test("The catch-up of an added handler does not hide that the main handler has failed", async () => {
  const [fleet, leader, h1] = await startLed(
    1,
    ([host]) => host.configure({ tags: new Map([["zone", "a"]]) }),
  );
  await fleet.rollOut(leader, "v1", { retain: true, observe: "0s" });
  h1.behave = () => ({ ms: 100, outcome: "fails" });
  await fleet.rollOut(leader, "v1");
  h1.reload(HANDLER, { command: "assets", events: ["user:deploy"], retained: true, tags: { zone: "a" } });
  await fleet.pass(20_000);
  const states = (await fleet.deployed(leader)).deployments[0].runs.map(({ state }) => state);
  deepEqual([h1.others, states.sort(), h1.agent.deployments.report().failedRuns?.length], [["assets v1"], [
    "failed",
    "ok",
  ], 1]);
});

Deno.test("-skip-current does not skip a host that has caught up with only one of its handlers", async () => {
  const [fleet, leader, h1] = await startLed(1, ([host]) => {
    host.configure({ eventHandlers: [HANDLER, { command: "restart", events: ["user:deploy"] }] });
  }, 0);
  await fleet.retain(leader, "v1");
  await fleet.pass(10_000);
  await h1.start(leader);
  await fleet.pass(20_000);
  deepEqual([h1.payloads, h1.others], [["v1"], []]);
  for (let i = 0; i < 2; i++) await fleet.rollOut(leader, "v1", { skipCurrent: true, observe: "0s" });
  deepEqual(h1.others, ["restart v1"]);
});

Deno.test("A host that is killed during a plain event's handler does not report the previous version as installed", async () => {
  const [fleet, leader, h1] = await startLed(1);
  await fleet.rollOut(leader, "v1");
  h1.behave = () => ({ ms: 60_000, outcome: "works" });
  leader.agent.userEvent("deploy", bytesOf("v2"), true);
  const saved = h1.disks.get("/s.deployed").content.slice();
  await fleet.reach(() => h1.payloads.includes("v2"));
  h1.cutPower();
  // The record is written with a delay, so the kill can come first.
  h1.disks.get("/s.deployed").replace(saved);
  await h1.start(leader);
  await fleet.pass(10_000);
  const [{ state, failure }] = (await fleet.deployed(leader)).deployments[0].runs;
  deepEqual([state, failure, h1.payloads], ["failed", "the agent has ended during the run", ["v1", "v2"]]);
});
