/** Mistakes that no check notices. Each test follows the doctor's advice, and then looks whether the service has recovered. */
import { encodeQuery } from "../../lab/dns_client.ts";
import { DNS_OPTIONS, keepAsking, reload, rename, rollOut } from "../../lab/doctor/service_faults.ts";
import { WEB_CHECK, WEB_FILE, WEB_HANDLER } from "../../lab/doctor/world.ts";
import { HIDDEN } from "../../../lib/base/guest_view.ts";
import { tellHistory } from "../../../lib/history/story.ts";
import { ownStateOf } from "../../../lib/doctor/own_state.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { codesOf, Site } from "./site.ts";

const ALL = ["n0", "n1", "n2"];
const MINUTE_MS = 60_000;

Deno.test("doctor: it warns about a handler with a misspelled event, and following its advice deploys the new version", async () => {
  const [site, n1, n2] = await Site.start();
  await site.suffer("misspelt-event", n1, 1_000);
  await site.until(rollOut(site.lb, "v2"));
  await site.run(MINUTE_MS);
  deepEqual([n1.app.version, n2.app.version, site.reached()], ["v1", "v2", ALL]);
  const diagnosis = await site.diagnose();
  deepEqual(codesOf(diagnosis), ["warning handler-missing n1"]);
  const [{ evidence, advice }] = diagnosis.findings;
  match(evidence[1], /a handler for `delpoy`/);
  const [event] = /user:\w+/.exec(advice)!;
  await site.until(reload(n1, { event_handlers: [{ ...WEB_HANDLER, events: [event] }] }, WEB_FILE));
  await site.run(20_000);
  deepEqual([n1.app.version, site.reached(), await site.codes()], ["v2", ALL, []]);
});

Deno.test("doctor: it notes a handler that was removed or whose tags no longer match, while its host is serving", async () => {
  const [site, n1, n2] = await Site.start();
  await site.until(reload(n1, { event_handlers: undefined }, WEB_FILE));
  await site.until(reload(n2, { event_handlers: [{ ...WEB_HANDLER, tags: { role: "wbe" } }] }, WEB_FILE));
  deepEqual(await site.codes(), ["note handler-removed n1,n2"]);
  await site.until(reload(n1, { checks: undefined }, WEB_FILE));
  deepEqual(await site.codes(), ["note handler-removed n2"]);
});

Deno.test("doctor: a handler whose tag is drained is not reported as removed", async () => {
  const [site, n1] = await Site.start();
  const checks = [WEB_CHECK, { tags: { api: "yes" }, command: "true" }];
  const event_handlers = [{ ...WEB_HANDLER, tags: WEB_CHECK.tags }, {
    ...WEB_HANDLER,
    events: ["user:other"],
  }];
  await site.until(reload(n1, { checks, event_handlers }, WEB_FILE));
  await site.until(n1.agent.hostServices.drain(true, ["web"]));
  deepEqual((await site.codes()).filter((code) => code.includes("handler")), []);
});

Deno.test("status: a host is shown as healthy if its check fails while it deploys without a drain", async () => {
  const [site, n1] = await Site.start();
  await site.until(reload(n1, { event_handlers: [{ ...WEB_HANDLER, drain: undefined }] }, WEB_FILE));
  n1.deployEnd = "never";
  await site.until(rollOut(site.lb, "v2", [n1]));
  await site.run(3_000);
  n1.app.port = undefined;
  await site.run(25_000);
  const report = n1.agent.reporter.report();
  deepEqual([report.serviceChecks[0].status, ownStateOf(report)], ["failing", "n1 is healthy."]);
});

Deno.test("doctor: it shows a note for an hour if a service disappears in a restart, and the history records it", async () => {
  const [site, n1, n2] = await Site.start();
  await site.suffer("renamed-file", n1, 0);
  // This host is away for longer than the saved results of its checks count.
  rename(n2, WEB_FILE, "web.conf");
  site.crashAndRestart(n2, 2 * MINUTE_MS);
  await site.run(3 * MINUTE_MS);
  deepEqual([site.reached(), await site.codes()], [["n0"], ["note service-vanished n1,n2"]]);
  rename(n1, "web.conf", WEB_FILE);
  await site.until(reload(n1, {}));
  site.restart(n2);
  await site.run(20_000);
  deepEqual([site.reached(), await site.codes()], [["n0", "n1"], ["note service-vanished n2"]]);
  for (const { process } of site.members) process.wallSkewMs = 59.5 * MINUTE_MS;
  deepEqual(await site.codes(), []);
  const history = await site.until(site.lb.agent.findHistory({ beginAgeMs: 1e7, endAgeMs: 0, member: "n2" }));
  deepEqual(
    tellHistory(history, String).map(({ text }) => text).filter((text) => text.includes("disappeared")),
    [
      "The service `web` disappeared after a restart on n2: no check had its tag any more.",
    ],
  );
});

Deno.test("doctor: a service that was removed by a reload is not reported as vanished after a restart", async () => {
  const [site, n1] = await Site.start();
  await site.until(reload(n1, { checks: undefined, event_handlers: undefined }, WEB_FILE));
  site.restart(n1);
  await site.run(10_000);
  deepEqual(await site.codes(), []);
});

Deno.test("doctor: it notes the warnings of serf validate, and shows guests only their location", async () => {
  const [site, n1] = await Site.start();
  await site.until(reload(n1, { checks: [{ ...WEB_CHECK, tags: { web: "8080/tcp" } }] }, WEB_FILE));
  n1.files.set("/etc/serf/._web.json", "");
  const diagnosis = await site.diagnose();
  deepEqual([site.reached(), codesOf(diagnosis)], [["n0", "n2"], ["note config-warning n1"]]);
  const place = "'serf validate' warns on n1: /etc/serf/web.json:1: checks: ";
  match(diagnosis.remarks[0].text, new RegExp(`^${place}.*'8080/tcp'.* Write '8080'$`));
  const forGuest = await site.until(site.lb.agent.diagnose(false, { forGuest: true }));
  deepEqual(forGuest.remarks.map(({ text }) => text), [place + HIDDEN]);
  await site.until(reload(n1, { checks: [WEB_CHECK] }, WEB_FILE));
  deepEqual([await site.codes(), site.reached()], [[], ALL]);
});

Deno.test("doctor: it notes a published port that nothing listens on, with any kind of check", async () => {
  const [site, n1, n2] = await Site.start();
  await site.suffer("moved-port", n1, 0);
  await site.until(reload(n2, { checks: [{ tags: WEB_CHECK.tags, command: "true" }] }, WEB_FILE));
  const dialed = new Set();
  const dial = n1.platform.dialStream.bind(n1.platform);
  n1.platform.dialStream = (host, port) => {
    dialed.add(port);
    return dial(host, port);
  };
  await site.run(10_000);
  deepEqual(await site.codes(n1), ["note port-unused n1"]);
  deepEqual(await site.codes(), ["note port-unused n1"]);
  deepEqual([...dialed], [9_090], "only the check opens connections");
  n2.app.port = 9_090;
  deepEqual([await site.codes(), site.reached()], [["note port-unused n1,n2"], ["n0"]]);
  const checks = [{ tags: { web: "9090" }, tcp: "127.0.0.1:9090" }];
  for (const host of [n1, n2]) await site.until(reload(host, { checks }, WEB_FILE));
  // A firewall forwards the port, so it has no socket. The check shows that it works.
  n2.platform.listeningPorts = () => Promise.resolve(new Set());
  deepEqual([await site.codes(), site.reached()], [[], ALL]);
});

Deno.test("doctor: it notes an unknown DNS name and lists the services, while a client keeps asking for that name", async () => {
  const [site] = await Site.start();
  let name = "_wbe._tcp.serf";
  keepAsking(site, site.lb, () => name);
  site.reached("once.service.serf");
  await site.run(30_000);
  const { findings, remarks } = await site.diagnose(site.members[1]);
  deepEqual([site.reached(name), findings, remarks.map(({ text }) => text)], [[], [], [
    "A client keeps asking the DNS server on n0 for _wbe._tcp.serf, which does not exist. The only service is web.",
  ]]);
  name = "_web._tcp.serf";
  await site.run(3 * MINUTE_MS);
  deepEqual([site.reached(name), await site.codes()], [ALL, []]);
});

Deno.test("doctor: the list of unknown DNS names is bounded, and omits drained services, members and search domains", async () => {
  const [site] = await Site.start();
  const ask = (name: string) => {
    for (let i = 0; i < 5; i++) site.lb.platform.askDns(encodeQuery(`${name}.serf`));
  };
  const asked = async () =>
    (await site.diagnose()).remarks?.flatMap(({ text }) => /for (\S+),/.exec(text)?.[1] ?? []);
  for (const { agent } of site.members) await site.until(agent.hostServices.drain(true));
  for (const name of ["web.service", "gone.node", "example.com.service", "web", "_web._udp", "wbe.service"]) {
    ask(name);
  }
  deepEqual(await asked(), ["web.serf", "_web._udp.serf", "wbe.service.serf"]);
  for (let i = 0; i < 1_000; i++) ask(`x${i}.service`);
  deepEqual([site.lb.agent.inquiries.unknownNames().length, (await asked()).length], [64, 8]);
});

Deno.test("doctor: it advises a restart if dns_addr was added by a reload, and DNS answers after the restart", async () => {
  const [site, n1, n2] = await Site.start();
  n1.configure(DNS_OPTIONS);
  deepEqual(await site.codes(), ["note edit-pending n1"]);
  await site.until(reload(n1, {}));
  await site.until(reload(n2, { http_addr: "127.0.0.1:8500" }));
  const diagnosis = await site.diagnose();
  deepEqual(codesOf(diagnosis).sort(), ["warning server-missing n1", "warning server-missing n2"]);
  deepEqual(site.reached("_web._tcp.serf", n1), []);
  ok(diagnosis.findings.some(({ advice }) => advice === "Restart the agent on n1."));
  site.restart(n1);
  n2.configure({ http_addr: undefined });
  await site.run(10_000);
  deepEqual([site.reached("_web._tcp.serf", n1), await site.codes()], [ALL, []]);
});

for (const way of ["rollout", "catch-up"]) {
  Deno.test(`doctor: it notes a hanging ${way} within a minute, and the suggested command returns the host to DNS`, async () => {
    const [site, n1] = await Site.start();
    n1.deployEnd = "never";
    if (way === "rollout") await site.until(rollOut(site.lb, "v2", [n1]));
    else {
      await site.until(reload(n1, { event_handlers: undefined }, WEB_FILE));
      await site.until(site.lb.agent.deployments.retained.send("deploy", new TextEncoder().encode("v2")));
      await site.run(5_000);
      await site.until(reload(n1, { event_handlers: [WEB_HANDLER] }, WEB_FILE));
    }
    await site.run(55_000);
    const diagnosis = await site.diagnose();
    deepEqual([site.reached(), codesOf(diagnosis)], [["n0", "n2"], [
      "note service-reduced n1",
      "note run-long n1",
    ]]);
    match(
      diagnosis.remarks[1].text,
      /is keeping its services out of DNS. If it is stuck, stop it: serf rollout -stop -kill deploy$/,
    );
    await site.run(10 * MINUTE_MS, 1_000);
    const slow = (await site.diagnose()).findings.find(({ code }) => code === "handler-slow");
    const [, name] = /`serf rollout -stop -kill (\w+)`/.exec(slow.advice)!;
    await site.until((await site.lb.agent.deployments.survey()).stop(name, true, "alice"));
    await site.run(20_000);
    deepEqual(site.reached(), ALL);
    equal((await site.codes()).filter((code) => /run-long|handler-slow/.test(code)).length, 0);
  });
}
