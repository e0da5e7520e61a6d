/** Routine work gives no warning. The doctor runs without a pause while the work is done, and for a while after it. */
import { encodeBase64 } from "../../../lib/base/base64.ts";
import type { Machine } from "../../lab/doctor/machine.ts";
import { reload, rollOut } from "../../lab/doctor/service_faults.ts";
import { WEB_CHECK, WEB_FILE, WEB_HANDLER } from "../../lab/doctor/world.ts";
import { sleep } from "../../../lib/support/timing.ts";
import { deepEqual, equal } from "../../support/assert.ts";
import { Site } from "./site.ts";

const AFTER_MS = 20_000;
const ALL = ["n0", "n1", "n2", "n3"];

function testRoutine(
  title: string,
  work: (site: Site, ...hosts: Machine[]) => Promise<unknown>,
  serving = ALL,
) {
  Deno.test(`doctor: ${title} gives no warning`, async () => {
    const [site, ...hosts] = await Site.start(4, true);
    let isOver = false;
    const done = work(site, ...hosts).then(() => sleep(site.clock, AFTER_MS)).finally(() => isOver = true);
    while (!isOver) deepEqual((await site.diagnose()).findings, []);
    await done;
    deepEqual(site.reached(), serving);
  });
}

/** Ends the agent as systemd does when its host shuts down. */
async function stop(host: Machine): Promise<void> {
  await host.agent.leave();
  host.shutdown();
}

async function reboot(site: Site, host: Machine): Promise<void> {
  await stop(host);
  await sleep(site.clock, 30_000);
  host.bootedMs = site.clock.nowMs();
  site.start(host);
}

async function finish(site: Site, begun: ReturnType<typeof rollOut>): Promise<string[]> {
  const rollout = await begun;
  while (!rollout.progress(Infinity).end) await sleep(site.clock, 500);
  return rollout.progress(0).results.map(({ status }) => status);
}

testRoutine("a reload", async (site, ...hosts) => {
  for (const host of hosts) {
    host.configure({ tags: { zone: "a" }, log_level: "debug" });
    await sleep(site.clock, 2_500);
    await reload(host, { checks: [{ ...WEB_CHECK, interval: "3s" }] }, WEB_FILE);
  }
});

testRoutine("a drain, during which the service is stopped,", async (site, host) => {
  const { port } = host.app;
  await host.agent.hostServices.drain(true);
  host.app.port = undefined;
  await sleep(site.clock, 30_000);
  host.app.port = port;
  await host.agent.hostServices.drain(false);
});

testRoutine("a rollout after a canary", async (site, canary, slow) => {
  slow.deployMs = 40_000;
  await finish(site, rollOut(site.lb, "v2", [canary]));
  await finish(site, rollOut(site.lb, "v2"));
  deepEqual(site.members.map(({ app }) => app.version), ["v2", "v2", "v2", "v2"]);
});

testRoutine("a reboot", (site, host) => reboot(site, host));

testRoutine("a rollout that reboots a host", async (site, host) => {
  await reload(host, {
    event_handlers: [{ ...WEB_HANDLER, events: ["user:reboot"], retained: false, restarts: "host" }],
  }, "reboot.json");
  const ended = finish(site, rollOut(site.lb, "now", [host], "reboot"));
  while (host.app.version !== "now") await sleep(site.clock, 500);
  await sleep(site.clock, 1_000);
  await reboot(site, host);
  deepEqual(await ended, ["ok"]);
});

testRoutine("scaling out and in", async (site, ...hosts) => {
  for (const spare of site.spares) {
    site.start(spare);
    await sleep(site.clock, 4_100);
  }
  for (const host of hosts) {
    await stop(host);
    site.links.changeHost(host.host, { lossRatio: 1 });
    await sleep(site.clock, 2_300);
  }
  deepEqual(site.spares.map(({ app }) => app.version), ["v1", "v1", "v1"]);
}, ["n0", "n4", "n5", "n6"]);

testRoutine("a key rotation", async ({ lb: { agent }, clock }) => {
  const old = encodeBase64(agent.serf.memberlist.keyring.list()[0]);
  const key = encodeBase64(new Uint8Array(32).fill(7));
  for (const [step, operand] of [["install", key], ["use", key], ["remove", old]]) {
    equal((await new Promise((done) => agent.keys[step](operand, done))).error, "");
    await sleep(clock, 5_000);
  }
});
