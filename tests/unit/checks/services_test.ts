/** Several copies of a service, drains of single ones, and what other members know about them. */
import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { diagnoseWithoutLinks } from "../../../lib/doctor/diagnose.ts";
import { stateOf } from "../../../lib/report/service_state.ts";
import { reportMetrics } from "../../../lib/http/report_metrics.ts";
import { targetsOf } from "../../../lib/http/targets.ts";
import { pass } from "../../support/fakes/platform.ts";
import { DB, ended, Host, WEB } from "./host.ts";
import { HostServices } from "../../../lib/checks/host_services.ts";
import { parseChecks } from "../../../lib/checks/check_spec.ts";
import { RecordingLogger } from "../../support/recording_logger.ts";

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

Deno.test("A drain does not affect a service or port that merely starts with its target", async () => {
  const [a] = await cluster(
    [{ web: "80" }, { web: "8080" }, { webmail: "81" }].map((tags) => ({ ...WEB, tags })),
  );
  await drain(a, true, "web=80");
  deepEqual(a.tags, { web: "8080", webmail: "81" });
  await drain(a, true, "web");
  deepEqual(a.tags, { webmail: "81" });
  await drain(a, true, "webmail");
  await drain(a, false, "web");
  deepEqual(a.tags, { web: "80;8080" });
});

Deno.test("A drain keeps its start time when it is repeated, and across a restart", async () => {
  const [a] = await cluster([WEB, DB]);
  const drains = () => a.agent.hostServices.checks.report().drains;
  await drain(a, true, "web");
  const [{ sinceMs }] = drains();
  await a.after(10_000);
  await drain(a, true, "web");
  await drain(a, true);
  a.agent.shutdown();
  await a.start({ checks: [WEB, DB], snapshotPath: "/s" });
  deepEqual(drains(), [{ target: "web", sinceMs }]);
});

Deno.test("A drain takes a service out of DNS only if it covers all the passing copies", async () => {
  const [a] = await cluster([...COPIES, DB]);
  const lost = () => a.agent.hostServices.tagsLostBy(["web=5001", "web=5002"]);
  deepEqual(lost(), []);
  a.failing.add("5003");
  await a.after(3_000);
  deepEqual(lost(), ["web"]);
});

Deno.test("A copy with several checks gets the lowest of their weights", async () => {
  const [a] = await cluster([{ ...WEB, weight: 200 }, WEB, { ...WEB, weight: 150 }]);
  deepEqual(a.agent.hostServices.copies.map(({ weight }) => weight), [150]);
});

/** Starts checks without an agent, whose deployer would replace the test's holds. */
async function standalone(checks: readonly Record<string, unknown>[]) {
  const host = new Host();
  const history: string[] = [];
  const services = new HostServices({
    platform: host,
    logger: new RecordingLogger(),
    publish: () => Promise.resolve(),
    record: (change, name) => history.push(`${change} ${name}`),
    requireAlive() {},
    onUndrain() {},
  }, "");
  await services.open(parseChecks(checks, host.files));
  services.start();
  const fail = (...commands: string[]) => {
    for (const command of commands) host.failing.add(command);
    return pass(host, 3_000);
  };
  await pass(host, 1_000);
  return { services, history, fail };
}

Deno.test("A hold covers only its targets, spares its exceptions, and counts as a drain if any hold drains", async () => {
  const { services } = await standalone([WEB, DB]);
  const cases = [
    [[{ targets: ["web", "other"], failure: "" }], ["drained", "passing"]],
    [[{ targets: [""], except: ["web"], failure: "broken" }], ["passing", "failing"]],
    [[{ targets: [""], failure: "broken" }, { targets: ["db"], failure: "" }], ["failing", "drained"]],
  ];
  for (const [holds, states] of cases) {
    await services.hold(holds);
    deepEqual(services.copies.map(({ state }) => state), states);
    deepEqual(
      ["web", "db"].map((name) => services.failureOf([name, "other"])),
      states.map((state) => state === "failing" ? "broken" : ""),
    );
    equal(services.checks.report().isHeld ?? false, states.includes("drained"));
  }
});

Deno.test("A deployment excuses only the failures of its own services that began after it did", async () => {
  const { services, fail } = await standalone([...COPIES, DB]);
  await fail("5001");
  await services.hold([], { deploying: ["web"], failed: [] });
  await fail("5002", "db");
  await services.hold([], { deploying: ["web", "other"], failed: [] });
  deepEqual(services.copies.filter(({ isAtWork }) => isAtWork).map(({ value }) => value), ["5002"]);
});

Deno.test("A check that fails during a hold enters the history only when the hold ends", async () => {
  const { services, history, fail } = await standalone([...COPIES, DB, PRIMARY]);
  await services.hold([{ targets: ["web", "primary"], failure: "" }]);
  await fail("5003", "db", "primary");
  await services.hold([{ targets: ["web"], failure: "" }]);
  deepEqual(history.splice(0), ["check-failed db"]);
  await services.hold([]);
  deepEqual(history, ["check-failed web"]);
});

Deno.test("A reload records only the services that it removes, and their drains can still be ended", async () => {
  const { services, history } = await standalone([WEB, DB, PRIMARY]);
  await services.drain(true, ["db", "web"]);
  history.length = 0;
  services.checks.replace(parseChecks([WEB, PRIMARY], {}), new Map());
  deepEqual(await services.drain(false, ["db"]), []);
  deepEqual(history, ["service-removed db", "undrained db"]);
  await rejects(services.drain(false, ["db"]), /no service 'db'/);
});

Deno.test("A shutdown fails a rerun of the checks, and keeps a drain that was about to end", async () => {
  const { services } = await standalone([WEB, DB]);
  await services.drain(true, ["db"]);
  const rerun = services.rerunChecks(["web"]);
  const undrain = services.drain(false);
  services.stop(false);
  await rejects(undrain, /stays drained/);
  match((await rerun)[0].failure, /interrupted/);
});

Deno.test("After a restart, each check gets its own saved result, unless its tags have changed", async () => {
  const checks = [WEB, { ...WEB, command: "disk" }, { ...DB, name: "db" }];
  const [a] = await cluster(checks);
  a.failing.add("disk");
  await a.after(10_000);
  const results = () =>
    a.agent.reporter.report().serviceChecks.map(({ status, sinceMs, reason }) => ({
      status,
      sinceMs,
      reason,
    }));
  const before = results();
  a.agent.shutdown();
  for (const { command } of checks) a.hanging.add(command);
  await a.start({
    checks: checks.with(2, { ...checks[2], tags: { ...DB.tags, replica: "" } }),
    snapshotPath: "/s",
  });
  deepEqual(results().slice(0, 2), before.slice(0, 2));
  equal(results()[2].status, "unknown");
});
