/** `serf agent` as a service of systemd, in a simulated world. */
import { deepEqual, equal, ok } from "../../support/assert.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { FakePlatform, type FakeWorld, inTime, pass } from "../../support/fakes/platform.ts";

const SOCKET = "/run/systemd/notify";

function startService(
  flags: CommandLine = {},
  world: FakeWorld = {},
  environment: Record<string, string> = {},
) {
  const platform = new FakePlatform(world);
  const messages: string[] = [];
  platform.datagrams.set(SOCKET, messages);
  Object.assign(platform.environment, { NOTIFY_SOCKET: SOCKET, ...environment });
  const commandLine = { nodeName: "a", bind: "10.1.0.1", ...flags };
  return { platform, messages, exit: runAgent(commandLine, platform, new SignalWatch(platform)) };
}

Deno.test("serf agent tells systemd when it is ready, reloads and stops", async () => {
  const { platform, messages, exit } = startService();
  await pass(platform, 1_500);
  deepEqual(messages.splice(0), ["STATUS=1 member", "READY=1"]);
  platform.signal("SIGHUP");
  await pass(platform, 200);
  deepEqual(messages.splice(0), ["RELOADING=1\nMONOTONIC_USEC=1500000", "READY=1"]);
  platform.signal("SIGTERM");
  equal(await inTime(platform, exit), 0, "a stop by systemd is no failure");
  deepEqual(messages, ["STOPPING=1"]);
  equal(platform.simClock.armedCount, 0);
});

Deno.test("serf agent exits on a signal even while a reload waits for a disk or for DNS", async () => {
  for (const config of ['{"tags":{"x":"1"}}', '{"advertise":"slow"}']) {
    for (const signal of ["SIGTERM", "SIGINT"] as const) {
      const files = { "/c": '{"tags_file":"/t"}' };
      const { platform, messages, exit } = startService({ configPaths: ["/c"] }, { files });
      await pass(platform, 1_500);
      const answer = Promise.withResolvers<void>();
      platform.files.stall = answer.promise;
      platform.resolveHost = () => answer.promise.then(() => ["10.1.0.1"]);
      platform.files.set("/c", config);
      platform.signal("SIGHUP");
      await pass(platform, 200);
      platform.signal(signal);
      await pass(platform, 4_500);
      equal(messages.at(-1), "STOPPING=1", `${config} ${signal}`);
      answer.resolve();
      equal(await inTime(platform, exit), 0);
      equal(messages.at(-1), "STOPPING=1");
    }
  }
});

Deno.test("serf agent reports ready only after the last of two reloads, and a SIGTERM right after a reload uses the new options", async () => {
  const { platform, messages, exit } = startService({ configPaths: ["/c"] }, { files: { "/c": "{}" } });
  await pass(platform, 1_500);
  messages.splice(0);
  platform.signal("SIGHUP");
  platform.signal("SIGHUP");
  await pass(platform, 200);
  equal(messages.indexOf("READY=1"), messages.length - 1);
  platform.files.set("/c", '{"leave_on_terminate":true}');
  platform.signal("SIGHUP");
  platform.signal("SIGTERM");
  await inTime(platform, exit);
  ok(platform.output.includes("Gracefully shutting down agent"), platform.output);
});

Deno.test("serf agent is ready after its first join, and at the latest after 15 s", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const first = startService({}, { network });
  await pass(first.platform, 1_500);
  const second = startService({ nodeName: "b", bind: "10.1.0.2", retryJoin: ["10.1.0.1"] }, { network });
  await pass(first.platform, 3_000);
  deepEqual(second.messages, ["STATUS=2 members", "READY=1"]);
  ok(first.messages.includes("STATUS=2 members"));

  const lonely = startService({ nodeName: "c", bind: "10.1.0.3", retryJoin: ["nowhere"] }, { network });
  lonely.platform.resolveHost = () => new Promise(() => {});
  await pass(first.platform, 14_000);
  deepEqual(lonely.messages, ["STATUS=1 member"]);
  await pass(first.platform, 1_500);
  deepEqual(lonely.messages, ["STATUS=1 member", "READY=1"]);
  for (const { platform, exit } of [lonely, second, first]) {
    platform.signal("SIGTERM");
    await inTime(platform, exit);
  }
});

Deno.test("serf agent shows failed members in its status, and none that left", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const first = startService({ profile: "local" }, { network });
  const others = ["10.1.0.2", "10.1.0.3"].map((bind, index) =>
    startService({ nodeName: `n${index}`, profile: "local", bind, retryJoin: ["10.1.0.1"] }, { network })
  );
  await pass(first.platform, 5_000);
  others[0]!.platform.signal("SIGTERM");
  others[1]!.platform.signal("SIGINT");
  for (const { platform, exit } of others) await inTime(platform, exit);
  await pass(first.platform, 30_000);
  equal(first.messages.at(-1), "STATUS=2 members, 1 failed");
  first.platform.signal("SIGTERM");
  await inTime(first.platform, first.exit);
});

Deno.test("serf agent pings systemd's watchdog at half the watchdog timeout", async () => {
  const { platform, messages, exit } = startService({}, {}, { WATCHDOG_USEC: "20000000" });
  await pass(platform, 31_000);
  deepEqual(messages.filter((message) => message === "WATCHDOG=1").length, 3);
  platform.signal("SIGTERM");
  await inTime(platform, exit);
  equal(platform.simClock.armedCount, 0);
});

Deno.test("serf agent starts if the service manager cannot be reached", async () => {
  const { platform, exit } = startService({}, {}, { NOTIFY_SOCKET: "@abstract" });
  await pass(platform, 1_500);
  ok(platform.output.includes("[WARN] agent: Cannot report to the service manager: "), platform.output);
  platform.signal("SIGINT");
  equal(await inTime(platform, exit), 0);
});

Deno.test("under systemd, serf agent exits with 78 for an invalid configuration, and with 1 for errors that may be temporary", async () => {
  const bare = { bareInterfaces: [], hosts: {} };
  const cases: [CommandLine, FakeWorld, number][] = [
    [{ profile: "x" }, {}, 78],
    [{ logLevel: "x" }, {}, 78],
    // The message quotes this, and then looks like that of a missing file.
    [{ eventHandlers: ["deploy=echo failed: open it: now"] }, {}, 78],
    [{ keyringFile: "/not-yet" }, {}, 1],
    [{}, { taken: ["10.1.0.1:7946"] }, 1],
    [{ interfaceName: "wg0" }, bare, 1],
    [{ bind: "not-yet.example" }, bare, 1],
    [{ bind: "0.0.0.0" }, bare, 1],
    [{ startJoin: ["10.1.0.9"] }, {}, 1],
  ];
  for (const [flags, world, code] of cases) {
    const { platform, exit } = startService(flags, world);
    equal(await inTime(platform, exit, 60_000), code, platform.output);
    const outside = startService(flags, world, { NOTIFY_SOCKET: "" });
    equal(await inTime(outside.platform, outside.exit, 60_000), 1, "elsewhere, the code is always 1");
  }
});

Deno.test("under systemd, serf agent waits for running handlers before it exits, unless it gets a second signal", async () => {
  for (const isPatient of [true, false]) {
    const { platform, exit } = startService({ eventHandlers: ["member-join=drain"] });
    await pass(platform, 1_500);
    equal(platform.scripts.length, 1);
    platform.signal("SIGTERM");
    await pass(platform, 60_000);
    ok(platform.output.includes("==> Waiting for 1 event handler to finish...\n"), platform.output);
    ok(!platform.output.includes("requesting serf shutdown"), "the handler can still use the agent");
    if (isPatient) platform.scripts[0]!.end();
    else platform.signal("SIGTERM");
    equal(await inTime(platform, exit, 50), 0);
  }
});

Deno.test("outside a service, serf agent exits without waiting for its handlers, and leaves them running", async () => {
  const { platform, exit } = startService({ eventHandlers: ["member-join=drain"] }, {}, {
    NOTIFY_SOCKET: "",
  });
  await pass(platform, 1_500);
  platform.signal("SIGTERM");
  equal(await inTime(platform, exit, 50), 1);
  equal(platform.scripts.length, 1);
});

Deno.test("in a container, serf agent waits for running handlers before it exits", async () => {
  const environment = { NOTIFY_SOCKET: "", container: "oci" };
  const { platform, exit } = startService({ eventHandlers: ["member-join=drain"] }, {}, environment);
  await pass(platform, 1_500);
  platform.signal("SIGINT");
  await pass(platform, 10_000);
  ok(platform.output.includes("==> Waiting for 1 event handler to finish...\n"), platform.output);
  platform.scripts[0]!.end();
  equal(await inTime(platform, exit, 50), 0);
});
