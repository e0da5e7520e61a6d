/** When a rollout gives up on an application's process before the check timeout. */
import { encodeProcessLine, runningText } from "../../../lib/app_contract/process_line.ts";
import { restartNotice } from "../../../lib/app_contract/restart_notice.ts";
import { slowStartText } from "../../../lib/cli/deploy/advice_text.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { defineCommand } from "./commands.ts";
import { HANDLER, startLed } from "./fleet.ts";

const NO_TIMEOUT = { checkTimeout: 0 };
const FAULT = "the check 'web' fails: exit status 1: refused";
const CRASHED = `h1 failed after 5 crashes in a row, ${FAULT}. ` +
  "To keep waiting, for example while a dependency starts, set -check-timeout";
const TIMED_OUT = `h1 failed after 1m0s, ${FAULT}`;

/** What a process does after its restart: it crashes every `periodMs`, and serves while `isUp` says so. */
const WORKS = { crashes: 0, periodMs: 2_200, isUp: (_ageMs: number) => true };
const CRASHES = { ...WORKS, crashes: Infinity, isUp: () => false };

/** Starts a host that runs a working v1. Its handler restarts the process, which then behaves like `app.next`. */
async function start(handler = {}) {
  const app = { next: WORKS, now: WORKS, restartedMs: 0, handlerMs: 100, notice: restartNotice("web") };
  const [fleet, leader, host] = await startLed(1, ([host]) => {
    host.configure({
      checks: [{ tags: { web: "8080" }, command: "probe", interval: "1s", explain: "explain" }],
      eventHandlers: [{ ...HANDLER, command: "switch", ...handler }],
    });
    const ageMs = () => host.clock.nowMs() - app.restartedMs;
    defineCommand(host, "switch", () => {
      if (app.notice !== "") Object.assign(app, { now: app.next, restartedMs: host.clock.nowMs() });
      return { output: `${app.notice}\n`, ms: app.handlerMs };
    });
    defineCommand(host, "probe", () => app.now.isUp(ageMs()) ? {} : { code: 1, output: "refused" });
    defineCommand(host, "explain", () => {
      const { crashes, periodMs } = app.now;
      const length = Math.min(crashes, Math.floor(ageMs() / periodMs) + 1);
      const exitAgesMs = Array.from({ length }, (_, i) => ageMs() - i * periodMs);
      const [state, text] = length > 0
        ? ["exited", `exited ${length} times`]
        : ["running", runningText("noon")];
      return { output: `no DATABASE_URL\n${encodeProcessLine({ state, text, ageMs: ageMs(), exitAgesMs })}` };
    });
  });
  deepEqual(await fleet.rollOut(leader, "v1", { retain: true }), ["h1 ok"]);
  const rollOut = (version: string, next, options = {}) => {
    app.next = next;
    return fleet.rollOut(leader, version, { ...NO_TIMEOUT, ...options });
  };
  return { fleet, leader, host, app, rollOut };
}

for (const periodMs of [2_050, 2_200, 2_600, 6_000]) {
  Deno.test(`A process that crashes every ${periodMs} ms fails the rollout right after its fifth crash`, async () => {
    const { fleet, leader, host, app } = await start();
    app.next = { ...CRASHES, periodMs };
    const rollout = await fleet.plan(leader, "v2", NO_TIMEOUT);
    deepEqual(await fleet.finish(rollout), [CRASHED]);
    const { results } = rollout.progress(0);
    deepEqual(results[0].explanation, ["serf: the process exited 5 times", "no DATABASE_URL"]);
    equal(slowStartText(results), undefined);
    // The time is virtual.
    const delayMs = host.clock.nowMs() - app.restartedMs - 4 * periodMs;
    ok(delayMs < 2_500, `${delayMs}`);
  });
}

Deno.test("A process that comes up after four crashes succeeds", async () => {
  const { rollOut } = await start();
  deepEqual(await rollOut("v2", { ...WORKS, crashes: 4, isUp: (ms) => ms > 40_000 }), ["h1 ok"]);
});

Deno.test("A process that has passed its check once gets the whole timeout", async () => {
  for (const handlerMs of [100, 20_000]) {
    const { app, rollOut } = await start();
    app.handlerMs = handlerMs;
    deepEqual(await rollOut("v2", { ...CRASHES, isUp: (ms) => ms > 1_000 && ms <= 2_000 }), [TIMED_OUT]);
  }
});

Deno.test("Crashes count while the handler is still waiting for another process", async () => {
  const { host, app, rollOut } = await start();
  app.handlerMs = 30_000;
  deepEqual(await rollOut("v2", CRASHES), [CRASHED]);
  ok(host.clock.nowMs() - app.restartedMs < 33_000);
});

Deno.test("-check-timeout and check_timeout keep a rollout waiting, even with the default value", async () => {
  deepEqual(await (await start()).rollOut("v2", CRASHES, { checkTimeout: 60_000 }), [TIMED_OUT]);
  deepEqual(await (await start({ check_timeout: "1m" })).rollOut("v2", CRASHES), [TIMED_OUT]);
});

const RECOVERS = { ...WORKS, crashes: 12, isUp: (ms: number) => ms > 30_000 };

Deno.test("A restart and a rollback wait for a process whose dependency is down", async () => {
  const { fleet, leader, app, rollOut } = await start();
  deepEqual(await rollOut("v1", RECOVERS), ["h1 ok"]);
  deepEqual(await rollOut("v2", WORKS), ["h1 ok"]);
  app.next = RECOVERS;
  deepEqual(await fleet.finish(await fleet.planRollback(leader, NO_TIMEOUT)), ["h1 ok"]);
});

Deno.test("A catch-up waits for a process whose dependency is down", async () => {
  const { fleet, leader, host, app } = await start();
  host.rebuild();
  app.next = RECOVERS;
  await host.start(leader);
  const verdict = () => host.log.findLast((line) => /catch.*(?:succeeded|failed) on this host/i.test(line));
  await fleet.reach(verdict);
  match(verdict(), /succeeded/);
});

Deno.test("The crashes of the previous version don't count against its fix", async () => {
  const { rollOut } = await start();
  deepEqual(await rollOut("v2", { ...CRASHES, periodMs: 100 }), [CRASHED]);
  deepEqual(await rollOut("v3", { ...WORKS, isUp: (ms) => ms > 20_000 }), ["h1 ok"]);
});

Deno.test("The crashes of a process that the handler did not restart don't fail the rollout", async () => {
  const { host, app, rollOut } = await start();
  Object.assign(app, { notice: "", now: RECOVERS, restartedMs: host.clock.nowMs() });
  deepEqual(await rollOut("v2", WORKS), ["h1 ok"]);
});

Deno.test("A process that is still running at the timeout gets the advice to wait longer", async () => {
  const { fleet, leader, app } = await start();
  app.next = { ...WORKS, isUp: (ms) => ms > 75_000 };
  const rollout = await fleet.plan(leader, "v2", NO_TIMEOUT);
  deepEqual(await fleet.finish(rollout), [TIMED_OUT]);
  const { results } = rollout.progress(0);
  match(slowStartText(results), /^The process on h1 was still running .* increase -check-timeout$/);
  equal(slowStartText([{ ...results[0], cause: "relapse" }]), undefined);
});

for (const order of [["web", "worker"], ["worker", "web"]]) {
  Deno.test(`A failure shows the explanation of the check that it names, among ${order}`, async () => {
    const [fleet, leader] = await startLed(1, ([host]) => {
      host.configure({
        checks: order.map((name) => ({ tags: { [name]: "" }, command: "probe", explain: `explain-${name}` })),
        eventHandlers: [HANDLER],
      });
      defineCommand(host, "probe", () => ({ code: 1, output: "refused" }));
      defineCommand(host, "explain-web", () => ({ output: "about web", ms: 2_000 }));
      defineCommand(host, "explain-worker", () => ({ output: "about worker", ms: 10 }));
    });
    const rollout = await fleet.plan(leader, "v1", { checkTimeout: 5_000 });
    match((await fleet.finish(rollout))[0], new RegExp(`the check '${order[0]}' fails`));
    deepEqual(rollout.progress(0).results[0].explanation, [`about ${order[0]}`]);
  });
}

Deno.test("A failure during the observation doesn't show the explanation of a check that was only slow", async () => {
  let startedMs = Infinity;
  const [fleet, leader] = await startLed(1, ([host]) => {
    const ageMs = () => host.clock.nowMs() - startedMs;
    host.configure({
      checks: ["web", "worker"].map((name) => (
        { tags: { [name]: "" }, command: `probe-${name}`, interval: "1s", explain: `explain-${name}` }
      )),
      eventHandlers: [{ ...HANDLER, command: "switch" }],
    });
    defineCommand(host, "switch", () => {
      startedMs = host.clock.nowMs();
      return {};
    });
    defineCommand(host, "probe-web", () => ({ code: Number(ageMs() > 10_000) }));
    defineCommand(host, "probe-worker", () => ({ code: Number(ageMs() < 1_500 || ageMs() > 10_000) }));
    for (const name of ["web", "worker"]) defineCommand(host, `explain-${name}`, () => ({ output: name }));
  });
  const rollout = await fleet.plan(leader, "v1", { observe: "30s" });
  match((await fleet.finish(rollout)).at(-1), /the check 'web' fails/);
  deepEqual(rollout.progress(0).results.at(-1).explanation, ["web"]);
});
