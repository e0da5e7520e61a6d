/** What an operator and a client of the library learn about lost events, from whole agents in a simulated network. */
import { AccessTokens } from "../../../lib/access/access_tokens.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { tellHistory } from "../../../lib/history/story.ts";
import { ownStateOf } from "../../../lib/doctor/own_state.ts";
import { processMetrics } from "../../../lib/http/process_metrics.ts";
import { connectClient } from "../../../lib/library/client.ts";
import { RpcClient } from "../../../lib/rpc/rpc_client.ts";
import { RpcServer } from "../../../lib/rpc/rpc_server.ts";
import { ANY_HOST, CutKind } from "../../../lib/sim/faults.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { connectionPair, type FakeConnection, FakeListener } from "../../support/fakes/rpc_stream.ts";
import { FakePlatform, inTime, pass } from "../../support/fakes/platform.ts";

// An agent loads these modules on demand. The first `import()` of a module takes real time, and time is virtual here.
await import("../../../lib/agent/history/cluster_history.ts");
await import("../../../lib/agent/diagnosis/agent_diagnosis.ts");

const HOUR_MS = 3_600_000;

/** An agent with an RPC server. */
class Host {
  readonly connections: FakeConnection[] = [];

  static async start(network: SimNetwork, name: string, number: number, config: object = {}): Promise<Host> {
    const options = { ...config, node_name: name, bind: `10.1.0.${number}`, history_path: "/history" };
    const platform = new FakePlatform({ network, files: { "/serf.json": JSON.stringify(options) } });
    const settings = readSettings({ configPaths: ["/serf.json"] }, platform, () => {});
    const agent = await Agent.create(await resolveConfig(settings, platform, () => {}), platform);
    if (number > 1) await inTime(platform, agent.join(["10.1.0.1"], false));
    return new Host(agent, platform);
  }

  constructor(readonly agent: Agent, readonly platform: FakePlatform) {
    const listener = new FakeListener();
    new RpcServer(agent, platform.clock, listener, { access: AccessTokens.of(""), clientsMax: 10 }).start();
    platform.dialStream = () => {
      const [client, server] = connectionPair();
      this.connections.push(listener.connect(server));
      return Promise.resolve(client);
    };
  }

  send(name: string, count = 1, bytes = 0): void {
    for (let i = 0; i < count; i++) this.agent.serf.userEvent(name, new Uint8Array(bytes), false);
  }

  /** Follows the events with the library. The list gets the names of the messages, and `gap` for each gap. */
  async follow(): Promise<string[]> {
    const client = await inTime(this.platform, connectClient({}, this.platform));
    const seen: string[] = [];
    void (async () => {
      for await (const event of client.events()) {
        if (event.type === "user") seen.push(event.name);
        else if (event.type === "members" && event.afterGap) seen.push("gap");
      }
    })();
    await pass(this.platform, 100);
    return seen;
  }

  /** Follows the events as the client of another program does. The list gets the types of the records. */
  async followPlainly(filter: string, wantsGaps = false): Promise<unknown[]> {
    const client = await RpcClient.connect(this.platform, "127.0.0.1:7373", "");
    const seen: unknown[] = [];
    await inTime(
      this.platform,
      client.stream(filter, (record) => seen.push(record.get("Event")), { wantsGaps }),
    );
    return seen;
  }

  async metrics(): Promise<string[]> {
    const lines = (await processMetrics(this.agent, this.platform)()).split("\n");
    return lines.filter((line) => /^serf_(user_events(?!_sent)|recent|\w+_dropped)/.test(line));
  }

  /** The metrics about losses that are not 0. */
  async raised(): Promise<string[]> {
    return (await this.metrics()).filter((line) => !line.endsWith(" 0"));
  }

  async doctor() {
    const diagnosis = this.agent.diagnose(false);
    await new Promise((resolve) => setTimeout(resolve, 0));
    const { findings, notes = [] } = await inTime(this.platform, diagnosis);
    return { findings: findings.filter(({ code }) => /missed|dropped/.test(code)), notes };
  }

  /** The sentences of `serf history` about losses. */
  async history(): Promise<string[]> {
    const found = this.agent.findHistory({ beginAgeMs: 24 * HOUR_MS, endAgeMs: 0, member: "" });
    await new Promise((resolve) => setTimeout(resolve, 0));
    return tellHistory(await inTime(this.platform, found), () => "TIME").map(({ text }) => text)
      .filter((text) => /missed|dropped/i.test(text));
  }
}

async function cluster(config: object = {}) {
  const network = new SimNetwork(new SimClock(), 1);
  const limit = { user_event_size_limit: 9_216 };
  const a = await Host.start(network, "a", 1, limit);
  const b = await Host.start(network, "b", 2, limit);
  const c = await Host.start(network, "c", 3, { ...limit, ...config });
  const run = (ms: number) => pass(a.platform, ms);
  await run(5_000);
  return { a, b, c, run, faults: network.faults };
}

/** Lets c miss two events of a. It then gets gossip again, but cannot fetch them. */
async function missTwo({ a, run, faults }: Awaited<ReturnType<typeof cluster>>): Promise<void> {
  faults.cut(ANY_HOST, "10.1.0.3:7946");
  a.send("lost", 2);
  await run(1_500);
  faults.repair(ANY_HOST, "10.1.0.3:7946", CutKind.datagrams);
  a.send("after");
  await run(6_000);
}

Deno.test("losses: all series exist before the first loss", async () => {
  const { a } = await cluster();
  deepEqual([(await a.metrics()).length, await a.raised()], [7, []]);
});

Deno.test("losses: missed events appear in metrics, history and findings, and the finding clears when they arrive late", async () => {
  const world = await cluster();
  const { a, c, run, faults } = world;
  await missTwo(world);
  deepEqual(await c.raised(), [
    "serf_user_events_missed_total 2",
    'serf_recent_losses{kind="events-missed",sender="a"} 2',
  ]);
  deepEqual(await c.history(), ["The agent on c missed 2 user events from a."]);
  const [finding] = (await c.doctor()).findings;
  equal(finding?.text, "The agent on c (10.1.0.3:7946) has missed 2 user events.");
  equal(finding.evidence[1], "2 of the events came from a.");
  match(ownStateOf(c.agent.reporter.report()), /^c has lost events/);
  faults.heal();
  // For a minute, the doctor can also mention the pings that were lost with the events.
  await run(70_000);
  deepEqual(await c.raised(), ["serf_user_events_missed_total 2", "serf_user_events_late_total 2"]);
  deepEqual(await a.history(), ["The agent on c missed 2 user events from a. All of them arrived late."]);
  deepEqual(await a.doctor(), {
    findings: [],
    notes: ["User events arrived late and out of order at c."],
  });
});

Deno.test("losses: when an agent misses events, only RPC clients that asked for gaps get a gap record", async () => {
  const world = await cluster();
  const { c } = world;
  const seen = await c.follow();
  const plain = await c.followPlainly("*");
  const named = await c.followPlainly("user:lost", true);
  const members = await c.followPlainly("member-join", true);
  await missTwo(world);
  deepEqual([seen, plain, named, members], [["gap", "after"], ["user"], ["gap"], []]);
});

Deno.test("losses: a slow Client sees a gap wherever events were dropped, and the agent counts those events", async () => {
  const { a, c, run } = await cluster();
  const seen = await c.follow();
  const plain = await c.followPlainly("user");
  for (const round of ["first", "second"]) {
    for (const connection of c.connections) connection.isFetching = false;
    a.send(round, 900, 1_500);
    await run(2_000);
    for (const connection of c.connections) {
      connection.isFetching = true;
      connection.fetch();
    }
    await run(2_000);
  }
  a.send("end");
  await run(1_000);
  deepEqual(seen.filter((name, i) => name === "gap" || name !== seen[i - 1]), [
    "first",
    "gap",
    "second",
    "gap",
    "end",
  ]);
  deepEqual(new Set(plain), new Set(["user"]));
  const lost = 2 * 1_801 - (seen.length - 2) - plain.length;
  deepEqual(await c.raised(), [
    `serf_rpc_dropped_events_total ${lost}`,
    `serf_recent_losses{kind="stream-dropped",sender="a"} ${lost}`,
  ]);
  deepEqual(await a.history(), [
    `The agent on c dropped ${lost} events from a (last at TIME), because RPC clients read too slowly.`,
  ]);
  deepEqual((await a.doctor()).findings.map(({ code, members }) => [code, members]), [["stream-dropped", [
    "c",
  ]]]);
});

Deno.test("losses: dropped runs of a handler are counted by sender", async () => {
  const { a, b, c, run } = await cluster({ event_handlers: ["user=deploy.sh --token=secret"] });
  // Each burst must fit into the log of events.
  for (const [sender, count] of [[b, 3], [a, 1_000], [a, 1_000]] as const) {
    sender.send("deploy", count, 9_000);
    await run(3_000);
  }
  const dropped = 2_003 - 1 - c.agent.handlers.reports()[0]!.waiting;
  ok(dropped > 2, `${dropped}`);
  deepEqual(await c.raised(), [
    `serf_handler_dropped_runs_total ${dropped}`,
    'serf_recent_losses{kind="runs-dropped",sender="b"} 2',
    `serf_recent_losses{kind="runs-dropped",sender="a"} ${dropped - 2}`,
  ]);
  const [finding] = (await a.doctor()).findings;
  equal(finding?.text, `The agent on c (10.1.0.3:7946) has dropped ${dropped} runs of event handlers.`);
  match(finding.evidence[0]!, /ago: `deploy.sh` did not keep up\.$/);
  const lines = await b.history();
  equal(lines.length, 2);
  ok(
    lines.includes(
      "The agent on c dropped 2 runs of event handlers for events from b: `deploy.sh` did not keep up.",
    ),
  );
});

Deno.test("losses: handler runs that were dropped at shutdown appear in the history after a restart", async () => {
  const { a, c, run } = await cluster({ event_handlers: ["user=deploy.sh"] });
  a.send("deploy", 4);
  await run(1_000);
  c.agent.shutdown();
  const again = new Host(await Agent.create(c.agent.config, c.platform), c.platform);
  deepEqual(await again.history(), [
    "The agent on c dropped 3 runs of event handlers for events from a: `deploy.sh` had not started when the agent stopped.",
  ]);
});

Deno.test("losses: losses from a thousand senders create a bounded number of metric labels and history entries", async () => {
  const { c } = await cluster();
  for (let i = 0; i < 1_000; i++) c.agent.serf.events.onGap({ sender: `n${i}`, log: i, count: 2 });
  c.agent.serf.events.onLate("n999", 1);
  const raised = await c.raised();
  equal(raised.length, 2 + 16 + 1);
  ok(raised.includes('serf_recent_losses{kind="events-missed",sender=""} 1967'));
  equal((await c.history()).length, 17);
  match((await c.doctor()).findings[0]!.text, / has missed 1999 user events\.$/);
});

Deno.test("losses: a finding ends an hour after the last loss, and the next one counts from 0", async () => {
  const c = await Host.start(new SimNetwork(new SimClock(), 1), "c", 1);
  const miss = async (count: number, thenMs: number) => {
    c.agent.serf.events.onGap({ sender: "a", log: 1, count });
    c.platform.simClock.runFor(thenMs);
    return (await c.doctor()).findings.map(({ text }) => /missed (\d+)/.exec(text)![1]);
  };
  deepEqual(await miss(2, HOUR_MS - 60_000), ["2"]);
  deepEqual(await miss(3, HOUR_MS - 60_000), ["5"]);
  deepEqual(await miss(1, HOUR_MS + 1), []);
  deepEqual(await c.raised(), ["serf_user_events_missed_total 6"]);
  deepEqual(await miss(4, 0), ["4"]);
});
