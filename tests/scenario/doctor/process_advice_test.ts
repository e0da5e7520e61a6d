/** The findings about an application whose explanation tells the state of its process. Each test follows the advice. */
import type { Machine } from "../../lab/doctor/machine.ts";
import { APP_PORT, EXPLAIN } from "../../lab/doctor/process_platform.ts";
import { reload } from "../../lab/doctor/service_faults.ts";
import { WEB_CHECK, WEB_FILE } from "../../lab/doctor/world.ts";
import { HIDDEN } from "../../../lib/base/guest_view.ts";
import { encodeProcessLine } from "../../../lib/app_contract/process_line.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { codesOf, Site } from "./site.ts";

const CHECKS = { checks: [{ ...WEB_CHECK, interval: "1s", explain: EXPLAIN }] };
const MINUTE_MS = 60_000;

async function start(): Promise<[Site, ...Machine[]]> {
  const [site, n1] = await Site.start(2);
  for (const host of site.members) await site.until(reload(host, CHECKS, WEB_FILE));
  await site.run(2_000);
  return [site, site.lb, n1];
}

/** Closes the port of the application. From now on, its process is in this state. */
function become(site: Site, host: Machine, state: string, log = "GET / 200"): void {
  const sinceMs = site.clock.nowMs();
  host.app.port = undefined;
  host.explain = () =>
    `${log}\n${encodeProcessLine({ state, ageMs: site.clock.nowMs() - sinceMs, text: state })}`;
}

async function expectCure(site: Site, ...hosts: Machine[]): Promise<void> {
  for (const { app } of hosts) app.port = APP_PORT;
  await site.run(5_000);
  deepEqual([await site.codes(), site.reached()], [[], ["n0", "n1"]]);
}

Deno.test("doctor: it advises starting a stopped process, and reports a full outage as an error after 30 s", async () => {
  const [site, n0, n1] = await start();
  become(site, n1, "stopped");
  await site.run(MINUTE_MS);
  const [{ code, severity, evidence, advice, explanation }] = (await site.diagnose()).findings;
  deepEqual([code, severity, evidence], ["check-failing", "warning", []]);
  deepEqual([explanation[0], advice], ["serf: the process stopped", "Run `systemctl start web` on n1."]);
  become(site, n0, "stopped");
  await site.run(20_000);
  deepEqual(await site.codes(), ["warning service-down n0,n1"]);
  await site.run(12_000);
  const forGuest = await site.until(n0.agent.diagnose(false, { forGuest: true }));
  deepEqual(codesOf(forGuest), ["error service-down n0,n1"]);
  const [outage] = forGuest.findings;
  deepEqual([outage.advice, outage.explanation], ["Run `systemctl start web` on n0 and n1.", [HIDDEN]]);
  await expectCure(site, n0, n1);
});

Deno.test("doctor: it reports a service that has never passed as a warning, not an error", async () => {
  const [site, n1] = await Site.start(2);
  await site.until(reload(n1, { checks: [{ tags: { api: "81" }, tcp: ":81" }] }, "api.json"));
  await site.run(MINUTE_MS);
  deepEqual(await site.codes(), ["warning service-down n1"]);
});

Deno.test("doctor: it advises raising MemoryMax, not redeploying, if a process keeps running out of memory", async () => {
  const [site, _n0, n1] = await start();
  for (let kills = 1; kills <= 6; kills++) {
    become(site, n1, "out-of-memory");
    await site.run(4_000);
    n1.app.port = APP_PORT;
    await site.run(22_000);
    if (kills < 3) continue;
    const [{ advice, evidence, explanation }, ...others] = (await site.diagnose()).findings;
    match(
      advice,
      /^Reduce the process's memory use, or raise `MemoryMax` on n1 with `systemctl edit web`\.$/,
    );
    deepEqual([explanation[0], others], ["serf: the process out-of-memory", []]);
    ok(evidence.length <= 3);
  }
  await site.run(7 * MINUTE_MS, 1_000);
  await expectCure(site);
});

Deno.test("doctor: it does not advise starting the process of a flapping check if it is running again", async () => {
  const [site, _n0, n1] = await start();
  for (let stops = 1; stops <= 3; stops++) {
    become(site, n1, "stopped");
    await site.run(5_000);
    n1.app.port = APP_PORT;
    await site.run(10_000);
  }
  match((await site.diagnose()).findings[0].advice, /^Run `serf history` to see why/);
});

Deno.test("doctor: it only notes a starting process, until the process crashes or a minute has passed", async () => {
  const [site, n0, n1] = await start();
  for (const host of [n0, n1]) {
    become(site, host, "running");
  }
  await site.run(5_000);
  deepEqual(await site.codes(), ["note service-starting n0,n1"]);
  become(site, n1, "exited", "Address already in use");
  await site.run(10_000);
  const diagnosis = await site.diagnose();
  deepEqual(codesOf(diagnosis), ["warning service-down n1", "note service-starting n0"]);
  const [{ advice, explanation }] = diagnosis.findings;
  deepEqual(explanation, ["serf: the process exited", "Address already in use"]);
  match(advice, /^Fix the error shown in the process's log on n1/);
  n1.app.port = APP_PORT;
  await site.run(MINUTE_MS);
  match(
    (await site.diagnose()).findings[0].advice,
    /^The process is running on n0.* `systemctl restart web`/,
  );
  await expectCure(site, n0);
});

Deno.test("doctor: a new process no longer counts as starting once its check has passed", async () => {
  const [site, _n0, n1] = await start();
  become(site, n1, "running");
  await site.run(5_000);
  await expectCure(site, n1);
  n1.app.port = undefined;
  await site.run(5_000);
  deepEqual(await site.codes(), ["warning check-failing n1"]);
});

/** As `systemctl restart` does, with a process that is slow to stop. */
async function restartProcess(site: Site, host: Machine, stopMs = 0): Promise<void> {
  become(site, host, "stopped");
  await site.run(stopMs);
  become(site, host, "running");
  await site.run(12_000);
}

for (const state of ["running", "exited"]) {
  Deno.test(`doctor: it keeps reporting an outage while a process restarts, if its earlier state was '${state}'`, async () => {
    const [site, n0, n1] = await start();
    for (const host of [n0, n1]) {
      host.app.port = undefined;
      host.explain = () => encodeProcessLine({ state, ageMs: 10 * MINUTE_MS, text: state });
    }
    await site.run(5_000);
    deepEqual(await site.codes(), ["warning service-down n0,n1"]);
    become(site, n0, "running");
    await restartProcess(site, n1);
    const isDown = async () => (await site.codes()).map((code) => code.replace(/^\w+ /, ""));
    deepEqual(await isDown(), ["service-down n0,n1"]);
    await site.until(reload(n1, { checks: [{ ...CHECKS.checks[0], timeout: "3s" }] }, WEB_FILE));
    await site.run(2_000);
    deepEqual(await isDown(), ["service-down n0,n1"], "after a reload");
    site.restart(n1);
    await site.run(5_000);
    deepEqual(await isDown(), ["service-down n0,n1"], "after a restart of the agent");
    await expectCure(site, n0, n1);
    await restartProcess(site, n1);
    deepEqual(await site.codes(), ["note service-starting n1"], "the next restart is an orderly one");
  });
}

Deno.test("doctor: it only notes a slow start after an orderly restart, even if the stop was slow too", async () => {
  const [site, _n0, n1] = await start();
  await restartProcess(site, n1, 15_000);
  deepEqual(await site.codes(), ["note service-starting n1"]);
  site.restart(n1);
  await site.run(5_000);
  deepEqual(await site.codes(), ["note service-starting n1"], "after a restart of the agent");
  await expectCure(site, n1);
});

for (const state of ["exited", "running"]) {
  Deno.test(`doctor: it shows the log of a worker whose state is '${state}' after a bad job, and does not blame the host`, async () => {
    const [site, _n0, n1] = await start();
    await site.run(2 * MINUTE_MS);
    n1.app.port = undefined;
    n1.explain = () =>
      `job 17: KeyError\n${encodeProcessLine({ state, ageMs: 10 * MINUTE_MS, text: state })}`;
    await site.run(10_000);
    const [{ evidence, advice, explanation }] = (await site.diagnose()).findings;
    deepEqual([evidence, explanation[1]], [["`deploy v1` works on n0."], "job 17: KeyError"]);
    match(advice, state === "exited" ? /the process's log/ : /its log/);
  });
}

Deno.test("doctor: after a boot, it gives no warning while the process is starting, but warns if it is disabled", async () => {
  const [site, _n0, n1] = await start();
  for (const state of ["running", "disabled"]) {
    await site.until(n1.agent.leave());
    n1.shutdown();
    await site.run(5_000);
    n1.bootedMs = site.clock.nowMs();
    become(site, n1, state);
    site.start(n1);
    while (state === "running" && site.clock.nowMs() < n1.bootedMs + 20_000) {
      deepEqual((await site.diagnose()).findings, []);
    }
    await site.run(10_000);
    const { findings, remarks } = await site.diagnose();
    if (state === "running") equal(remarks[0].code, "service-starting");
    else match(findings[0].advice, /^Run `systemctl enable --now web` on n1/);
    await expectCure(site, n1);
  }
});

Deno.test("doctor: it shows a note for an hour after a reload removes a service's last copy", async () => {
  const [site, n0, n1] = await start();
  const remove = (host) =>
    site.until(reload(host, { checks: undefined, event_handlers: undefined }, WEB_FILE));
  await remove(n1);
  deepEqual(await site.codes(), []);
  await remove(n0);
  deepEqual(await site.codes(), ["note service-removed n0,n1"]);
  await site.until(reload(n1, CHECKS, WEB_FILE));
  await site.run(2_000);
  deepEqual((await site.codes()).filter((code) => code.includes("service")), []);
  await remove(n1);
  await site.run(2_000);
  equal((await site.codes()).length, 1);
  for (const { process } of site.members) process.wallSkewMs = 61 * MINUTE_MS;
  deepEqual(await site.codes(), []);
});
