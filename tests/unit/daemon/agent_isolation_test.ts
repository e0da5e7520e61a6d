/** `serf agent` loses all other members, which return at new addresses. In a simulated world. */
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

/** Starts agents in one network. Its DNS has the names in `hosts`, which the test can change. */
function agents(hosts: Record<string, string[]>) {
  const network = new SimNetwork(new SimClock(), 1);
  return (flags: CommandLine) => {
    const platform = new FakePlatform({ network, hosts });
    const exit = runAgent({ profile: "local", ...flags }, platform, new SignalWatch(platform));
    const end = async (signal: "SIGINT" | "SIGTERM") => {
      platform.signal(signal);
      await inTime(platform, exit);
    };
    return { platform, end };
  };
}

for (const option of ["retryJoin", "startJoin"] as const) {
  for (const signal of ["SIGTERM", "SIGINT"] as const) {
    Deno.test(`serf agent resolves a name in ${option} again when the server returns at a new address after ${signal}`, async () => {
      const hosts = { server: ["10.1.0.1"] };
      const start = agents(hosts);
      const server = start({ nodeName: "server", bind: "10.1.0.1" });
      await pass(server.platform, 1_500);
      const worker = start({ nodeName: "worker", bind: "10.1.0.2", [option]: ["server"] });
      await pass(server.platform, 3_000);
      await server.end(signal);
      await pass(worker.platform, 60_000);
      const mark = worker.platform.output.length;

      hosts.server = ["10.1.0.3"];
      const returned = start({ nodeName: "server2", bind: "10.1.0.3" });
      await pass(worker.platform, 35_000);
      ok(worker.platform.output.slice(mark).includes("EventMemberJoin: server2 10.1.0.3"));
      ok(returned.platform.output.includes("EventMemberJoin: worker 10.1.0.2"));
      await Promise.all([worker.end("SIGTERM"), returned.end("SIGTERM")]);
      await pass(worker.platform, 10_000);
      equal(worker.platform.simClock.armedCount, 0);
    });
  }
}

Deno.test("serf agent runs join_command at startup and whenever it is isolated, and stops the command at shutdown", async () => {
  const start = agents({});
  const server = start({ nodeName: "server", bind: "10.1.0.1" });
  const worker = start({ nodeName: "worker", bind: "10.1.0.2", joinCommand: "find-peers --token=s3cret" });
  const nextRun = async () => {
    for (let s = 0; s < 35 && worker.platform.scripts.length === 0; s++) await pass(worker.platform, 1_000);
  };
  const answer = async (text: string) => {
    await nextRun();
    const [script, ...others] = worker.platform.scripts;
    deepEqual([script!.text, others.length], ["find-peers --token=s3cret", 0]);
    script!.print(text);
    script!.end();
    await pass(worker.platform, 500);
  };
  await pass(worker.platform, 100);
  worker.platform.scripts[0]!.end("exit status 1");
  await pass(worker.platform, 100);
  match(worker.platform.output, /Join failed: join_command printed no address, retrying in 30s/);
  worker.platform.scripts[0]?.end();
  await answer("10.1.0.1\n");
  ok(worker.platform.output.includes("EventMemberJoin: server 10.1.0.1"), worker.platform.output);

  await server.end("SIGTERM");
  await pass(worker.platform, 60_000);
  const returned = start({ nodeName: "server2", bind: "10.1.0.3" });
  await answer("10.1.0.3\n");
  ok(worker.platform.output.includes("EventMemberJoin: server2 10.1.0.3"), worker.platform.output);
  equal(worker.platform.output.includes("s3cret"), false);

  await returned.end("SIGTERM");
  await nextRun();
  equal(worker.platform.scripts.length, 1);
  await worker.end("SIGTERM");
  equal(worker.platform.scripts.length, 0);
  ok(worker.platform.output.endsWith("agent: shutdown complete\n"), worker.platform.output);
});

Deno.test("serf agent joins the addresses of retryJoin while join_command hangs, both at startup and when it is isolated later", async () => {
  const start = agents({});
  const worker = start({
    nodeName: "worker",
    bind: "10.1.0.2",
    retryJoin: ["10.1.0.1"],
    joinCommand: "hang",
  });
  for (const nodeName of ["first", "second"]) {
    await pass(worker.platform, 2_500);
    const server = start({ nodeName, bind: "10.1.0.1" });
    await pass(worker.platform, 20_000);
    ok(worker.platform.output.includes(`EventMemberJoin: ${nodeName} 10.1.0.1`), worker.platform.output);
    equal(worker.platform.scripts.length, 1);
    await server.end("SIGTERM");
    await pass(worker.platform, 10_000);
  }
  await worker.end("SIGTERM");
});

Deno.test("serf agent logs both reasons when retryJoin and join_command fail", async () => {
  const { platform, end } = agents({})({
    nodeName: "worker",
    bind: "10.1.0.2",
    retryJoin: ["10.1.0.1"],
    joinCommand: "true",
  });
  await pass(platform, 100);
  platform.scripts[0]!.end();
  await pass(platform, 10_000);
  match(platform.output, /Join failed: Failed to join 10.1.0.1:7946: .*; join_command printed no address, /);
  await end("SIGTERM");
});

Deno.test("serf agent joins within seconds if it starts a little before the member in retryJoin", async () => {
  const start = agents({});
  const early = start({ nodeName: "early", bind: "10.1.0.2", retryJoin: ["10.1.0.1"] });
  await pass(early.platform, 2_500);
  const late = start({ nodeName: "late", bind: "10.1.0.1" });
  await pass(late.platform, 5_000);
  ok(early.platform.output.includes("EventMemberJoin: late 10.1.0.1"), early.platform.output);
  await Promise.all([early.end("SIGTERM"), late.end("SIGTERM")]);
});
