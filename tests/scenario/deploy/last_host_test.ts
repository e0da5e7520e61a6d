/** What must not take down the last host of a service, or pass for a success. Whole agents, in virtual time. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { defineCommand } from "./commands.ts";
import { CHECK, HANDLER, startLed } from "./fleet.ts";

const FAST = { observe: "0s", checkTimeout: 3_000 };
const ALL_AT_ONCE = { ...FAST, batch: "100%" };
const WORKS = { ms: 100, outcome: "works" };
const BREAKS = { ms: 100, outcome: "breaks" };

/** Both hosts have had v1. v2 works on h1, and from then on nothing starts on h2. */
async function startWithSickHost() {
  const [fleet, leader, h1, h2] = await startLed(2);
  await fleet.rollOut(leader, "v1", ALL_AT_ONCE);
  h2.behave = () => BREAKS;
  return [fleet, leader, h1, h2];
}

Deno.test("A rollback that fails on one of two hosts stops immediately, and leaves the last healthy host alone", async () => {
  const [fleet, leader, h1] = await startWithSickHost();
  await fleet.rollOut(leader, "v2", FAST);
  const dns = fleet.watchDns(leader);
  for (const _attempt of [1, 2]) {
    const beganMs = leader.clock.nowMs();
    const rollback = await fleet.planRollback(leader, FAST);
    await fleet.finish(rollback);
    match(
      rollback.view().end.fault,
      /^h1 was not started, because all other hosts that serve web .* -min-healthy=0/,
    );
    ok(leader.clock.nowMs() - beganMs < 30_000);
  }
  deepEqual([dns.least, h1.payloads], [1, ["v1", "v2"]]);
  await fleet.finish(await fleet.planRollback(leader, { ...FAST, minHealthy: "0" }));
  deepEqual(h1.payloads, ["v1", "v2", "v1"]);
});

Deno.test("-auto-rollback does not drain the last healthy host", async () => {
  const [fleet, leader, h1, h2] = await startWithSickHost();
  const dns = fleet.watchDns(leader);
  await fleet.rollOut(leader, "v2", { ...FAST, autoRollback: true });
  await fleet.pass(30_000);
  deepEqual([dns.least, h1.payloads, h2.payloads], [1, ["v1", "v2"], ["v1", "v2", "v1"]]);
});

Deno.test("A failed host no longer blocks rollouts once it is drained or down", async () => {
  const [fleet, leader, h1, h2] = await startWithSickHost();
  await fleet.rollOut(leader, "v2", FAST);
  h2.behave = () => ({ ms: 100, outcome: "fails" });
  await fleet.until(h2.agent.tags.services.drain(true));
  await fleet.rollOut(leader, "v3", { ...FAST, filterNodes: ["h2"] });
  await fleet.rollOut(leader, "v4", { ...FAST, maxFailures: "1" });
  h2.cutPower();
  await fleet.pass(30_000);
  await fleet.rollOut(leader, "v5", FAST);
  deepEqual(h1.payloads, ["v1", "v2", "v4", "v5"]);
});

Deno.test("The next host may deploy if the host that failed is still serving", async () => {
  const [fleet, leader, h1] = await startLed(2);
  h1.behave = () => ({ ms: 100, outcome: "fails" });
  equal((await fleet.rollOut(leader, "v1", { ...FAST, maxFailures: "1" }))[1], "h2 ok");
});

/** `only_if` means "not installed yet". */
function startWithCondition(size) {
  return startLed(size, (hosts) =>
    hosts.forEach((host) => {
      host.configure({ eventHandlers: [{ ...HANDLER, only_if: "due" }] });
      defineCommand(host, "due", (payload) => ({ code: host.payloads.at(-1) === payload ? 99 : 0 }));
    }));
}

Deno.test("A host that only_if skips after a failed run counts as failed until its checks pass", async () => {
  const [fleet, leader, h1] = await startWithCondition(1);
  h1.behave = () => ({ ...WORKS, atEnd: () => h1.isBroken = true });
  await fleet.rollOut(leader, "v1", { ...FAST, retain: true });
  const [again] = await fleet.rollOut(leader, "v1", { ...FAST, retain: true });
  match(again, /^h1 failed only_if skipped it, but its last run failed and the check '.*' fails/);
  deepEqual(leader.agent.deployments.retained.list(), []);
  h1.isBroken = false;
  deepEqual(await fleet.rollOut(leader, "v1", { ...FAST, retain: true }), []);
  equal(leader.agent.deployments.retained.list().length, 1);
});

for (const [when, results] of [["during", ["h1 failed", "h2 ok"]], ["before", ["h2 ok"]]]) {
  Deno.test(`If a host skipped by only_if breaks ${when} the rollout, the results are: ${results}`, async () => {
    const [fleet, leader, h1, h2] = await startWithCondition(2);
    await fleet.rollOut(leader, "v1", { ...FAST, filterNodes: ["h1"] });
    h2.behave = () => (h1.isBroken = true, { ...WORKS, ms: 10_000 });
    h1.isBroken = when === "before";
    await fleet.pass(10_000);
    const lines = await fleet.rollOut(leader, "v1", FAST);
    deepEqual(lines.map((line) => line.split(" ", 2).join(" ")), results);
  });
}

/** The application removes its check when it stops. `bad` never registers it again, and `crash` only for 3 s. */
function startSelfRegistering(handler) {
  return startLed(2, (hosts) =>
    hosts.forEach((host) => {
      const register = (...checks) => host.agent.tags.reload(new Map(), checks);
      host.configure({ eventHandlers: [handler] });
      host.behave = (payload) => {
        void register();
        if (payload !== "bad") host.after(1_500, () => register(CHECK));
        if (payload === "crash") host.after(4_500, () => register());
        return WORKS;
      };
    }));
}

const UNDRAINED = { command: "deploy", events: ["user:deploy"] };
for (const handler of [HANDLER, UNDRAINED, { ...HANDLER, services: ["web"] }]) {
  Deno.test(`A run fails if it removes its service's health check (handler keys: ${Object.keys(handler)})`, async () => {
    const [fleet, leader, h1, h2] = await startSelfRegistering(handler);
    deepEqual(await fleet.rollOut(leader, "v1", FAST), ["h1 ok", "h2 ok"]);
    for (const _attempt of [1, 2]) {
      match(
        `${await fleet.rollOut(leader, "bad", FAST)}`,
        /^h1 failed after 3s, the service 'web' no longer/,
      );
    }
    deepEqual(await fleet.finish(await fleet.planRollback(leader, FAST)), ["h1 ok"]);
    match(
      `${await fleet.rollOut(leader, "crash")}`,
      /^h1 failed it has passed at first, but now the service/,
    );
    deepEqual([h1.isInDns, h2.payloads], [false, ["v1"]]);
  });
}

Deno.test("A deployment may remove a service that the handler's `services` key leaves out", async () => {
  const [fleet, leader, h1, h2] = await startSelfRegistering(UNDRAINED);
  await fleet.rollOut(leader, "bad", FAST);
  for (const host of [h1, h2]) host.reload({ ...UNDRAINED, services: [] });
  deepEqual(await fleet.rollOut(leader, "bad", FAST), ["h1 ok", "h2 ok"]);
});

for (const [services, wasBroken] of [[undefined, true], [undefined, false], [["web"], true]]) {
  const isAdvised = services === undefined && wasBroken;
  Deno.test(`A failure suggests 'services' only if that key is unset and the check was already failing (services: ${services}, failing: ${wasBroken})`, async () => {
    const [fleet, leader, h1] = await startLed(1);
    h1.reload({ ...HANDLER, ...services && { services } });
    h1.isBroken = wasBroken;
    h1.behave = () => BREAKS;
    await fleet.pass(10_000);
    const [result] = await fleet.rollOut(leader, "v1", FAST);
    match(result, /^h1 failed after 3s, the check/);
    equal(result.endsWith("set the handler's 'services' key"), isAdvised);
  });
}
