/** A catch-up runs only the `retained` handlers, and must not hide the failure of another one. */
import { deepEqual, equal, match } from "../../support/assert.ts";
import { defineCommand } from "./commands.ts";
import { HANDLER, startLed } from "./fleet.ts";

const FAST = { observe: "0s", checkTimeout: 3_000, minHealthy: "0" };

/** v1 is retained. In the rollout of v2, `migrate` fails on h1, which is then down while `next` is retained. */
async function failAndCatchUp(next: string, beforeReturn = (_host) => {}) {
  let isBroken = false;
  const [fleet, leader, h1] = await startLed(2, (hosts) => {
    for (const host of hosts) {
      host.configure({ eventHandlers: [HANDLER, { command: "migrate", events: ["user:deploy"] }] });
      defineCommand(host, "migrate", () => ({ code: isBroken ? 3 : 0 }));
    }
  });
  await fleet.rollOut(leader, "v1", { ...FAST, retain: true });
  isBroken = true;
  match(`${await fleet.rollOut(leader, "v2", FAST)}`, /^h1 failed/);
  isBroken = false;
  await fleet.until(h1.restart("host", 1e9));
  await fleet.rollOut(leader, next, { ...FAST, retain: true });
  beforeReturn(h1);
  await h1.start(leader);
  await fleet.pass(30_000);
  deepEqual([h1.payloads, h1.isInDns], [["v1", "v2", next], true]);
  return [fleet, leader, h1];
}

async function failuresOf(fleet, leader): Promise<string[]> {
  const { runs } = (await fleet.deployed(leader, "deploy")).deployments[0];
  return runs.filter(({ state }) => state !== "ok").map(({ members, failure }) => `${members}: ${failure}`);
}

for (const [next, which] of [["v2", ""], ["v3", " with v2"]]) {
  Deno.test(`After a catch-up to ${next}, the failure of a handler without 'retained' stays until it succeeds`, async () => {
    const [fleet, leader, h1] = await failAndCatchUp(next);
    await fleet.until(h1.restart("agent", 1_000, leader));
    await fleet.pass(20_000);
    match(
      `${await failuresOf(fleet, leader)}`,
      new RegExp(`^h1: a handler without 'retained' failed${which}: .*status 3`),
    );
    equal(h1.agent.deployments.report().failedRuns.length, 1);
    deepEqual(await fleet.rollOut(leader, next, { ...FAST, skipCurrent: true }), ["h1 ok"]);
    deepEqual(await failuresOf(fleet, leader), []);
  });
}

for (const [next, good] of [["v2", "v1"], ["v3", "v3"]]) {
  Deno.test(`After a catch-up to ${next} and a later release, a rollback takes that host to ${good}`, async () => {
    const [fleet, leader, h1] = await failAndCatchUp(next);
    await fleet.rollOut(leader, "v4", FAST);
    await fleet.finish(await fleet.planRollback(leader, { ...FAST, filterNodes: ["h1"] }));
    equal(h1.payloads.at(-1), good);
  });
}

Deno.test("A catch-up does not inherit the failure of a handler that was removed", async () => {
  const [fleet, leader] = await failAndCatchUp("v3", (host) => host.configure({ eventHandlers: [HANDLER] }));
  deepEqual(await failuresOf(fleet, leader), []);
});
