/** A service that nothing serves is never "No problems found", even if each copy was taken out on purpose. */
import type { Machine } from "../../lab/doctor/machine.ts";
import { verdictOf } from "../../../lib/doctor/verdict.ts";
import { deepEqual } from "../../support/assert.ts";
import { Site } from "./site.ts";
import { reload } from "../../lab/doctor/service_faults.ts";
import { WEB_CHECK, WEB_FILE } from "../../lab/doctor/world.ts";

/** Only n1 and n2 have the service. */
async function start(): Promise<[Site, ...Machine[]]> {
  const [site, ...hosts] = await Site.start();
  await site.until(reload(site.lb, { checks: undefined, event_handlers: undefined }, WEB_FILE));
  return [site, ...hosts];
}

/** The headline, the findings, which decide the exit code, and the first note. */
async function summary(site: Site) {
  await site.run(3_000);
  const diagnosis = await site.diagnose();
  return [
    verdictOf(diagnosis),
    diagnosis.findings,
    diagnosis.notes?.find((note) => note.startsWith("Nothing")),
  ];
}

async function leave(site: Site, host: Machine): Promise<void> {
  await site.until(host.agent.leave());
  host.shutdown();
}

const CALM = ["No problems found", [], undefined];
const doubt = (trouble: string) => ["There may be a problem", [], `Nothing serves web: ${trouble}.`];

Deno.test("doctor: it reports a possible problem if one host is drained and the other has left", async () => {
  const [site, n1, n2] = await start();
  await site.until(n1.agent.hostServices.drain(true));
  deepEqual(await summary(site), CALM);
  await leave(site, n2);
  deepEqual(await summary(site), doubt("n1 is drained, n2 has left"));
  await site.run(11 * 60_000, 1_000);
  deepEqual(await summary(site), doubt("n1 is drained"));
  await site.until(n1.agent.hostServices.drain(false));
  deepEqual(await summary(site), CALM);
});

Deno.test("doctor: it reports a possible problem if the service is drained on all hosts, or all have left", async () => {
  const [site, ...hosts] = await start();
  for (const { agent } of hosts) await site.until(agent.hostServices.drain(true, ["web"]));
  deepEqual(await summary(site), doubt("n1 and n2 are drained"));
  for (const host of hosts) await leave(site, host);
  deepEqual(await summary(site), doubt("n1 and n2 have left"));
});

/** The texts of the remarks, after `serf services` has stopped showing the hosts that left. */
async function reducedLater(site: Site, ms = 11 * 60_000): Promise<string[]> {
  await site.run(ms, 1_000);
  const diagnosis = await site.diagnose();
  deepEqual(verdictOf(diagnosis), "No problems found");
  return (diagnosis.remarks ?? []).filter(({ code }) => code === "service-reduced").map(({ text }) => text);
}

Deno.test("doctor: a remark names a host that left until its copy is replaced", async () => {
  const [site, n1, n2] = await start();
  await leave(site, n2);
  // The reboot of the other host is not a replacement.
  await leave(site, n1);
  site.start(n1);
  deepEqual(await reducedLater(site), ["The service web has 1 passing copy: n2 has left."]);
  await site.until(reload(site.lb, { checks: [WEB_CHECK] }, WEB_FILE));
  deepEqual(await reducedLater(site, 5_000), []);
  await leave(site, n1);
  deepEqual(await reducedLater(site, 5_000), ["The service web has 1 passing copy: n1 has left."]);
});

Deno.test("doctor: a single remark names all hosts that left, until they are pruned", async () => {
  const [site, ...hosts] = await start();
  for (const host of hosts) await leave(site, host);
  deepEqual(await reducedLater(site), ["The service web has 0 passing copies: n1 and n2 have left."]);
  for (const { name } of hosts) await site.until(site.lb.agent.forceLeave(name, true));
  deepEqual(await reducedLater(site, 5_000), []);
});

Deno.test("doctor: a returning host does not count as the replacement for one that left in its absence", async () => {
  const [site, n1, n2] = await start();
  await leave(site, n1);
  await site.run(3_000);
  await leave(site, n2);
  site.start(n1);
  deepEqual(await reducedLater(site), ["The service web has 1 passing copy: n2 has left."]);
  await site.until(reload(site.lb, { checks: [WEB_CHECK] }, WEB_FILE));
  deepEqual(await reducedLater(site, 5_000), []);
});
