/** Several copies of a service, drains of single ones, and what other members know about them. */
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { stateOf } from "../../../lib/report/service_state.ts";
import { reportMetrics } from "../../../lib/http/report_metrics.ts";
import { targetsOf } from "../../../lib/http/targets.ts";
import { DB, ended, Host, WEB } from "./host.ts";

const COPIES = [5003, 5001, 5002].map((port) => ({
  tags: { web: `${port}` },
  command: `${port}`,
  interval: "1s",
}));
const PRIMARY = { tags: { primary: "5432" }, command: "primary", interval: "1s", may_fail: true };

/** Starts the members `a`, `b` and so on, each with its checks. */
async function cluster(...lists: (readonly Record<string, unknown>[])[]): Promise<Host[]> {
  const hosts: Host[] = [];
  for (const [i, checks] of lists.entries()) {
    const host = new Host(i === 0 ? {} : { network: hosts[0]!.network });
    await host.start({ nodeName: "abcd"[i]!, bind: `10.1.0.${i + 1}`, checks, snapshotPath: "/s" });
    if (hosts.push(host) > 1) await ended(host, host.agent.join(["10.1.0.1"], false));
  }
  await hosts[0]!.after(2_000);
  return hosts;
}

async function overview(host: Host): Promise<string[]> {
  await host.after(4_000);
  const { services } = stateOf(await ended(host, host.agent.services("")));
  return services.map((each) => `${each.name} ${each.passing} of ${each.total} ${each.trouble}`.trim());
}

const drain = (host: Host, isOn: boolean, ...targets: string[]) =>
  ended(host, host.agent.hostServices.drain(isOn, targets));
const codesOf = ({ agent }: Host) => diagnoseWithoutLinks(agent.reporter.report()).map(({ code }) => code);

Deno.test("A service's tag lists the ports of its passing copies, and a copy passes only if all its checks do", async () => {
  const [a, b] = await cluster([...COPIES, { ...COPIES[0], command: "disk" }], []) as [Host, Host];
  equal(a.tags["web"], "5001;5002;5003");
  a.failing.add("5001").add("disk");
  deepEqual(await overview(b), ["web 1 of 3 a:5003 and a:5001 fail"]);
  equal(b.agent.serf.member("a")!.tags.get("web"), "5002");
  a.failing.add("5002");
  deepEqual([await overview(b), a.tags], [["web 0 of 3 a fails"], {}]);
});

Deno.test("Other members see whether each copy is failing, drained, new or down, and why it is failing", async () => {
  const [a, b, c, d] = await cluster([], [WEB, DB], [WEB], [WEB]) as [Host, Host, Host, Host];
  b.failing.add("web");
  await drain(c, true);
  deepEqual(await overview(a), ["db 1 of 1", "web 1 of 3 b fails, c is drained"]);
  deepEqual((await ended(a, a.agent.services("web"))).services[0]!.copies[0], {
    ...{ member: "b", address: "10.1.0.2", value: "8080", port: 8080 },
    ...{ state: "failing", weight: 100, reason: "exit status 1" },
  });
  const targets = (query: string) =>
    targetsOf(a.agent.reporter.report().members, new URLSearchParams(query))
      .map(({ targets, labels }) => `${targets} ${labels["__meta_serf_state"]}`).sort();
  deepEqual(targets("service=web"), [
    "10.1.0.2:8080 failing",
    "10.1.0.3:8080 drained",
    "10.1.0.4:8080 passing",
  ]);
  deepEqual(targets("service=db&port=9187"), ["10.1.0.2:9187 passing"]);
  d.hanging.add("db");
  await ended(d, d.agent.tags.reload(new Map(), [WEB, { ...DB, timeout: "5m" }]));
  b.agent.shutdown();
  await ended(c, c.agent.leave());
  await a.after(30_000);
  deepEqual(await overview(a), [
    "db 0 of 2 b is down, d has no result yet",
    "web 1 of 2 b is down, c has left",
  ]);
  const metrics = reportMetrics(a.agent.reporter.report(), true);
  match(metrics, /^serf_service_copies\{service="db",state="passing"\} 0$/m);
  match(metrics, /^serf_service_copies\{service="web",state="down"\} 1$/m);
  ok(codesOf(a).includes("service-down"));
});

Deno.test("A change in a service's state triggers no member-update unless the tags change too", async () => {
  const [a, b] = await cluster([WEB], []) as [Host, Host];
  const updates: string[] = [];
  a.failing.add("web");
  await overview(b);
  for (const { agent } of [a, b]) agent.onEvent(({ type }) => updates.push(type));
  await drain(a, true);
  deepEqual([await overview(b), updates], [["web 0 of 1 a is drained"], []]);
  a.failing.clear();
  await drain(a, false);
  deepEqual([await overview(b), updates], [["web 1 of 1"], ["member-update", "member-update"]]);
});

Deno.test("Other members still see the passing copies if the tags leave no room for service states", async () => {
  const [a, b] = await cluster([WEB], [WEB]) as [Host, Host];
  await ended(a, a.agent.tags.set(new Map([["x", "x".repeat(494)]]), []));
  deepEqual(await overview(b), ["web 2 of 2"]);
  deepEqual((await ended(b, b.agent.services(""))).unreported, ["a"]);
});

Deno.test("A drain of one service or copy does not affect the others, survives a restart, and can be ended separately", async () => {
  const checks = [...COPIES, DB];
  const [a] = await cluster(checks) as [Host];
  await drain(a, true, "web=5002");
  deepEqual(a.tags, { db: "5432", web: "5001;5003" });
  await drain(a, true, "db");
  a.agent.shutdown();
  await a.start({ checks, snapshotPath: "/s" });
  a.failing.add("db").add("5001");
  deepEqual([await a.after(3_000), a.tags], ["web", { web: "5003" }]);
  // The drained service may fail, the other one not.
  deepEqual(codesOf(a), ["check-failing"]);
  a.failing.clear();
  await drain(a, false, "web");
  await a.after(2_000);
  deepEqual(a.tags, { web: "5001;5002;5003" });
  await drain(a, true);
  deepEqual(await drain(a, false, "db"), [
    "The drain of all services goes on. Run 'serf drain -off' to end all drains",
  ]);
  await drain(a, true, "db");
  deepEqual([await drain(a, false), await a.after(0)], [[], "db web"]);
  for (const target of ["off", "web=80", ""]) {
    await rejects(drain(a, true, "db", target), /has no service .* the tags web=5001;5002;5003, db=5432$/);
  }
  equal(await a.after(0), "db web");
});

Deno.test("A check that is allowed to fail causes no finding, unless its service has no passing copy", async () => {
  const [a, b] = await cluster([PRIMARY], [PRIMARY]) as [Host, Host];
  b.failing.add("primary");
  deepEqual([await overview(a), codesOf(a), codesOf(b)], [["primary 1 of 2 b stands by"], [], []]);
  deepEqual((await ended(a, a.agent.diagnose(false))).findings, []);
  match(reportMetrics(b.agent.reporter.report(), true), /^serf_check_excused\{check="primary"\} 1$/m);
  a.failing.add("primary");
  deepEqual([await overview(a), codesOf(a)], [["primary 0 of 2 a and b stand by"], ["service-down"]]);
});

const STOPS: readonly (readonly [string, boolean, (host: Host) => Promise<unknown>])[] = [
  [
    "a quick restart of a long-running agent",
    true,
    async (host) => (await host.after(7_200_000), host.agent.shutdown()),
  ],
  ["a reboot", false, (host) => {
    host.agent.shutdown();
    host.bootedMs = host.clock.nowMs() + 10_000;
    return host.after(20_000);
  }],
  ["a leave", false, async (host) => (await ended(host, host.agent.leave()), host.agent.shutdown())],
  ["a long stop", false, (host) => (host.agent.shutdown(), host.after(120_000))],
];

for (const [what, isBridged, stop] of STOPS) {
  Deno.test(`Saved check results ${isBridged ? "are used" : "are ignored"} after ${what}, and a drain persists`, async () => {
    const checks = [{ ...WEB, interval: "1m", timeout: "10s" }, { ...DB, interval: "1h" }];
    const [a] = await cluster(checks) as [Host];
    await drain(a, true, "db");
    await stop(a);
    a.hanging.add("web");
    await a.start({ checks, snapshotPath: "/s" });
    equal(await a.after(5_000), isBridged ? "web" : "");
  });
}
