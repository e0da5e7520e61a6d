import { deepEqual, equal, match, ok, rejects } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { AgentLogger } from "../../../lib/agent/log/agent_logger.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { Address } from "../../../lib/base/address.ts";
import { JoinError } from "../../../lib/base/errors.ts";
import { LogLevel } from "../../../lib/base/ports.ts";
import type { LinkTest } from "../../../lib/report/report.ts";
import type { MemberEvent } from "../../../lib/serf/members/member.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { FakePlatform, type FakeWorld, inTime, pass } from "../../support/fakes/platform.ts";

const KEY16 = "AAECAwQFBgcICQoLDA0ODw==";
const KEY24 = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYX";

/** Creates an agent on its own simulated network, or on `world.network`. */
async function create(flags: CommandLine, world: FakeWorld = {}) {
  const platform = new FakePlatform(world);
  const config = await resolveConfig(readSettings(flags, platform, () => {}), platform, () => {});
  const logger = new AgentLogger(platform.clock, LogLevel.trace, () => {});
  const agent = await Agent.create(config, platform, logger);
  return { agent, platform, lines: linesOf(logger) };
}

/** The lines of the log, without their times. */
function linesOf(logger: AgentLogger): string[] {
  const lines: string[] = [];
  logger.ring.subscribe(LogLevel.trace, (line) => lines.push(line.slice("2026/11/23 03:44:02 ".length)));
  return lines;
}

const A: CommandLine = { nodeName: "a", bind: "10.1.0.1" };
const B: CommandLine = { nodeName: "b", bind: "10.1.0.2" };

const SETUP = "Failed to setup the Serf agent: ";
const START = "Failed to start the Serf agent: Error creating Serf: ";
const LONG = "y".repeat(600);

/** The error messages are those of HashiCorp's agent 0.9.4. */
const FAULTS: readonly (readonly [flags: CommandLine, message: string, world?: FakeWorld])[] = [
  [
    { tagsFile: "/t", tags: new Map([["a", "b"]]), keyringFile: "/none" },
    `${SETUP}Tags config not allowed while using tag files`,
  ],
  [{ tagsFile: "/t", role: "x" }, `${SETUP}Tags config not allowed while using tag files`],
  [
    { tagsFile: "/t" },
    `${SETUP}Failed to decode tags file: unexpected end of JSON input (the file is empty)`,
    {
      files: { "/t": "" },
    },
  ],
  [{ keyringFile: "/k", encryptKey: KEY24 }, `${SETUP}Encryption key not allowed while using a keyring`],
  [{ keyringFile: "/k" }, `${SETUP}stat /k: no such file or directory`],
  [{ keyringFile: "/k" }, `${SETUP}Keyring file contains no keys`, { files: { "/k": "[]" } }],
  [{ protocol: 1 }, `${START}Protocol version '1' too low. Must be in range: [2, 5]`],
  [{ protocol: 6 }, `${START}Protocol version '6' too high. Must be in range: [2, 5]`],
  [{ protocol: 300 }, `${START}Protocol version '44' too high. Must be in range: [2, 5]`],
  [{ configPaths: ["/c"] }, `${START}user event size limit exceeds limit of 9216 bytes`, {
    files: { "/c": '{"user_event_size_limit":9217}' },
  }],
  [{ configPaths: ["/c"] }, `${START}tombstone_timeout must not be negative`, {
    files: { "/c": '{"tombstone_timeout":"-1s"}' },
  }],
  [{ configPaths: ["/c"] }, `${START}reconnect_interval must be greater than 0`, {
    files: { "/c": '{"reconnect_interval":"-1s"}' },
  }],
  [{ tags: new Map([[`a`, `${LONG}`]]) }, `${START}Encoded length of tags exceeds limit of 512 bytes`],
  // The snapshot is checked before the key and the sockets.
  [
    { snapshotPath: "/none/s", encryptKey: "AAAA", bind: "10.1.0.1:5" },
    `${START}Failed to setup snapshot: failed to open snapshot: open /none/s: no such file or directory`,
    { taken: ["10.1.0.1:5"] },
  ],
  [{ encryptKey: "AAAA" }, `${START}Failed to create memberlist: key size must be 16, 24 or 32 bytes`],
  [
    { bind: "10.1.0.1:5" },
    `${START}Failed to create memberlist: Could not set up network transport: failed to obtain an address: ` +
    'Failed to start TCP listener on "10.1.0.1" port 5: listen tcp 10.1.0.1:5: bind: address already in use',
    { taken: ["10.1.0.1:5"] },
  ],
  [
    {},
    `${START}Failed to create memberlist: Failed to get final advertise address: ` +
    "No private IP address found, and explicit IP not provided. " +
    "Set 'advertise' to the address at which other members reach this host",
  ],
  [
    { bind: "10.1.0.1", advertise: ":5" },
    `${START}Failed to create memberlist: Failed to get final advertise address: ` +
    'Failed to parse advertise address "<nil>"',
  ],
];

Deno.test("Agent.create() fails with HashiCorp's messages, and leaves no socket bound", async () => {
  for (const [flags, message, world] of FAULTS) {
    const network = new SimNetwork(new SimClock(), 1);
    await rejects(
      create(flags, { ...world, network }),
      { name: "ConfigError", message },
      JSON.stringify(flags),
    );
    equal(network.clock.armedCount, 0, "no timer");
    if (flags.bind === undefined) continue;
    const { agent } = await create({ bind: "10.1.0.1:7946" }, { network });
    agent.shutdown();
  }
});

Deno.test("Agent.create() starts a cluster of one member, and logs it", async () => {
  const { agent, platform, lines } = await create({ ...A, bind: "10.1.0.1:0", profile: "wan" });
  deepEqual(lines, [
    "[INFO] agent: Serf agent starting",
    "[DEBUG] memberlist: Using dynamic bind port 40001",
    "[INFO] serf: EventMemberJoin: a 10.1.0.1",
  ]);
  equal(platform.gossipOptions!.tcpTimeoutMs, 30_000, "the profile's");
  const [self, ...others] = agent.members();
  equal(others.length, 0);
  deepEqual([self!.name, [...self!.ip], self!.port], ["a", [10, 1, 0, 1], 40_001]);
  equal(agent.encrypted, false);
  agent.shutdown();
});

Deno.test("Agent: if a small receive buffer loses packets, the log names the setting that enlarges it", async () => {
  const { agent, platform, lines } = await create(A);
  const loss = { lostPackets: 488, bufferBytes: 212_992, wantedBytes: 2_097_152 };
  platform.gossipOptions!.onPacketsLost!(loss);
  equal(
    lines.at(-1),
    "[WARN] memberlist: 488 UDP packets were lost, because the receive buffer of 212992 bytes was full. " +
      "Set net.core.rmem_max to 2097152 (sysctl), and restart the agent",
  );
  agent.shutdown();
});

Deno.test("Agent.create() with a wildcard address advertises the private address in 16 bytes", async () => {
  const interfaces = [{ interfaceName: "eth0", host: "10.0.0.9", prefixLength: 24 }];
  const { agent, lines } = await create({ nodeName: "a" }, { interfaces });
  deepEqual([...agent.members()[0]!.ip], [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff, 10, 0, 0, 9]);
  equal(lines.at(-1), "[INFO] serf: EventMemberJoin: a 10.0.0.9");
  agent.shutdown();
});

Deno.test("Agent.create() warns of a public address without encryption", async () => {
  const warning = "[WARN] memberlist: Binding to public address without encryption!";
  const open = await create({ ...A, advertise: "8.8.8.8" });
  ok(open.lines.includes(warning));
  const encrypted = await create({ ...A, advertise: "8.8.8.8", encryptKey: KEY24 });
  ok(!encrypted.lines.includes(warning));
  for (const { agent } of [open, encrypted]) agent.shutdown();
});

Deno.test("Agent.create() restores tags and keys from their files", async () => {
  const files = { "/t": '{"dc":"east"}', "/k": `["${KEY24}"]` };
  const { agent, lines } = await create({ ...A, tagsFile: "/t", keyringFile: "/k" }, { files });
  deepEqual(lines.slice(0, 2), [
    "[INFO] agent: Restored 1 tag(s) from /t",
    "[INFO] agent: Restored keyring with 1 keys from /k",
  ]);
  deepEqual([...agent.members()[0]!.tags], [["dc", "east"]]);
  equal(agent.encrypted, true);
  agent.shutdown();
});

Deno.test("Agent.join() contacts other agents, even with a 24-byte key", async () => {
  for (const encryptKey of ["", KEY24]) {
    const network = new SimNetwork(new SimClock(), 1);
    const a = await create({ ...A, encryptKey }, { network });
    const b = await create({ ...B, encryptKey }, { network });
    equal(await inTime(b.platform, b.agent.join(["10.1.0.1"], false)), 1);
    deepEqual(b.agent.members().map((member) => member.name), ["b", "a"]);
    ok(b.lines.includes("[INFO] agent: joining: [10.1.0.1] replay: false"));
    ok(b.lines.includes("[INFO] agent: joined: 1 nodes"));
    for (const { agent } of [a, b]) agent.shutdown();
  }
});

Deno.test("Agent: a key of 24 bytes can be installed later, even if the first key had 16 bytes", async () => {
  const { agent, platform } = await create({ ...A, encryptKey: KEY16 });
  // The agent loads this module soon after its start. Here the test waits until it is loaded.
  await import("../../../lib/wire/aes192.ts");
  await pass(platform, 0);
  const key = new Uint8Array(24).fill(7);
  agent.serf.memberlist.keyring!.install(key);
  ok(agent.serf.memberlist.keyring!.has(key));
  agent.shutdown();
});

Deno.test("Agent.join() reports every failure, in the order of the addresses", async () => {
  const { agent, platform, lines } = await create(A, { hosts: { two: ["10.1.0.8", "10.1.0.9"] } });
  const texts = ["10.1.0.7:1", "/x", "two:5", "none.invalid", "n/10.1.0.6", ""];
  const error = await inTime(platform, agent.join(texts, true)).then(() => undefined, (error) => error);
  ok(error instanceof JoinError);
  deepEqual(error.failures.map(({ text }) => text.replace(/: dial.*/, "")), [
    "Failed to join 10.1.0.7:1",
    "Failed to resolve /x: empty node name provided",
    "Failed to join 10.1.0.8:5",
    "Failed to join 10.1.0.9:5",
    "Failed to resolve none.invalid: lookup none.invalid: no such host",
    "Failed to join 10.1.0.6:7946",
    "Failed to resolve : lookup : no such host",
  ]);
  match(error.message, /^7 errors occurred:\n\t\* Failed to join 10\.1\.0\.7:1: /);
  ok(lines.includes("[INFO] agent: joining: [10.1.0.7:1 /x two:5 none.invalid n/10.1.0.6 ] replay: true"));
  ok(lines.includes("[DEBUG] memberlist: Failed to resolve /x: empty node name provided"));
  match(lines.at(-1)!, /^\[WARN\] agent: error joining: Failed to join [^;]*; [^;]*; [^;]*; and 4 more$/);
  agent.shutdown();
});

Deno.test("Agent.join() succeeds if one of the addresses answers, and if there are no addresses", async () => {
  const { agent, platform } = await create(A);
  equal(await inTime(platform, agent.join(["10.1.0.1", "/x"], false)), 1);
  equal(await inTime(platform, agent.join([], false)), 0);
  agent.shutdown();
  await rejects(agent.join(["10.1.0.1"], false), { message: "Serf can't Join after Leave or Shutdown" });
});

Deno.test("Agent reports a join that reaches only itself as failed, until it meets another member", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const a = await create(A, { network });
  const fault = () => a.agent.reporter.report().joinFault?.error;
  await inTime(a.platform, a.agent.join(["10.1.0.1"], false));
  equal(fault(), undefined, "a cluster of one");
  await inTime(a.platform, a.agent.join(["10.1.0.1", "10.1.0.2"], false));
  await pass(a.platform, 5_000);
  match(fault()!, /^Failed to join 10\.1\.0\.2:7946: /);
  ok(a.agent.reporter.hasJoined, "the first agent of a cluster is ready");
  deepEqual(a.agent.reporter.report().joinFault!.addresses, [], "its own address has not failed");
  const keyed = await create({ ...B, encryptKey: KEY16 }, { network });
  await inTime(a.platform, a.agent.contact(["10.1.0.1", "10.1.0.2"], false));
  match(fault()!, /Remote state is encrypted/, "the reason is that of the latest attempt");
  keyed.agent.shutdown();
  const b = await create(B, { network });
  await inTime(b.platform, b.agent.join(["10.1.0.1", "10.1.0.9"], false));
  equal(b.agent.reporter.report().joinFault, undefined, "one member is enough");
  await pass(a.platform, 5_000);
  await inTime(b.platform, b.agent.leave());
  await inTime(a.platform, a.agent.contact(["10.1.0.1", "10.1.0.9"], false));
  equal(fault(), undefined, "the last member of a cluster");
  for (const { agent } of [a, b]) agent.shutdown();
});

Deno.test("Agent delivers member events as one event, after a second without a newer one", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const a = await create(A, { network });
  const b = await create(B, { network });
  const events: MemberEvent[] = [];
  const stop = a.agent.onEvent((event) => events.push(event as MemberEvent));
  await inTime(b.platform, b.agent.join(["10.1.0.1"], false));
  equal(events.length, 0);
  await pass(a.platform, 1_500);
  deepEqual(events.map(({ type, members }) => [type, members.map(({ name }) => name)]), [
    ["member-join", ["a", "b"]],
  ]);
  ok(a.lines.includes("[INFO] agent: Received event: member-join"));
  stop();
  b.agent.shutdown();
  await pass(a.platform, 20_000);
  equal(events.length, 1);
  ok(a.lines.includes("[INFO] agent: Received event: member-failed"));
  a.agent.shutdown();
});

Deno.test("Agent.leave() delivers the events that are being coalesced, and other members report a leave", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const a = await create(A, { network });
  const b = await create(B, { network });
  await inTime(b.platform, b.agent.join(["10.1.0.1"], false));
  await pass(a.platform, 2_000);
  await inTime(b.platform, b.agent.leave());
  ok(b.lines.includes("[INFO] agent: requesting graceful leave from Serf"));
  ok(b.lines.includes("[INFO] agent: Received event: member-leave"));
  b.agent.shutdown();
  ok(!b.lines.some((line) => line.includes("Shutdown without a Leave")));
  await pass(a.platform, 2_000);
  ok(a.lines.includes("[INFO] agent: Received event: member-leave"));
  await rejects(b.agent.leave(), { message: "Leave called after Shutdown" });
  a.agent.shutdown();
});

Deno.test("Agent.leave(): a second call waits for the same leave", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const a = await create(A, { network });
  const b = await create(B, { network });
  await inTime(b.platform, b.agent.join(["10.1.0.1"], false));
  const leaves = [b.agent.leave(), b.agent.leave()];
  await inTime(b.platform, Promise.all(leaves).then(() => {}));
  equal(b.agent.serf.state, "left");
  equal(b.lines.filter((line) => line.includes("requesting graceful leave")).length, 1);
  b.agent.shutdown();
  a.agent.shutdown();
});

Deno.test("Agent.forceLeave() marks a failed member as left", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const a = await create(A, { network });
  const b = await create(B, { network });
  await inTime(b.platform, b.agent.join(["10.1.0.1"], false));
  b.agent.shutdown();
  await pass(a.platform, 20_000);
  await inTime(a.platform, a.agent.forceLeave("b", false));
  await inTime(a.platform, a.agent.forceLeave("unknown", false));
  ok(a.lines.includes("[INFO] agent: Force leaving node: b"));
  ok(a.lines.includes("[INFO] serf: EventMemberLeave (forced): b 10.1.0.2"));
  await inTime(a.platform, a.agent.forceLeave("b", true));
  ok(a.lines.includes("[INFO] agent: Force leaving node (prune): b"));
  deepEqual(a.agent.members().map(({ name }) => name), ["a"]);
  a.agent.shutdown();
});

Deno.test("Agent.setTags() first deletes tags, then sets others; if the tags file cannot be written, nothing changes", async () => {
  const files = { "/t": '{"a":"1","b":"2"}' };
  const { agent, platform, lines } = await create({ ...A, tagsFile: "/t" }, { files });
  await inTime(platform, agent.setTags(new Map([["c", "3"], ["a", "4"]]), ["a", "b", "none"]));
  deepEqual(agent.stats()["tags"], { a: "4", c: "3" });
  deepEqual(platform.files.writes, [{ path: "/t", text: '{\n  "a": "4",\n  "c": "3"\n}', mode: 0o600 }]);

  await rejects(agent.setTags(new Map([["x", LONG]]), []), {
    message: "Encoded length of tags exceeds limit of 512 bytes",
  });
  platform.files.unwritable.set("/t", "is a directory");
  await rejects(agent.setTags(new Map([["x", "1"]]), []), {
    message: "Failed to write tags file: open /t: is a directory",
  });
  equal(lines.at(-1), "[ERR] agent: Failed to write tags file: open /t: is a directory");
  equal(platform.files.writes.length, 1);
  deepEqual(agent.stats()["tags"], { a: "4", c: "3" });
  agent.shutdown();
});

Deno.test("Agent.setTags() keeps the other tags, including those that protocol 2 does not send", async () => {
  for (const protocol of [5, 2]) {
    const { agent, platform } = await create({
      ...A,
      protocol,
      tags: new Map([["role", "web"], ["dc", "east"]]),
    });
    await inTime(platform, agent.setTags(new Map([["x", "1"]]), ["role"]));
    deepEqual([...agent.serf.tags], [["dc", "east"], ["x", "1"]]);
    agent.shutdown();
  }
});

Deno.test("Agent runs its event handlers for its own join, lists them in stats(), and does not kill them at shutdown", async () => {
  const { agent, platform, lines } = await create({
    ...A,
    tags: new Map([["role", "web"]]),
    eventHandlers: ["member-join=x", "y"],
  });
  deepEqual(agent.stats()["event_handlers"], { "member-join:": "x", "*:": "y" });
  await pass(platform, 1_500);
  const running = () => platform.scripts.map(({ text, input }) => [text, input]);
  deepEqual(running(), [["x", "a\t10.1.0.1\tweb\trole=web\n"]]);
  platform.scripts[0]!.end();
  await pass(platform, 1);
  deepEqual(running(), [["y", "a\t10.1.0.1\tweb\trole=web\n"]]);
  agent.shutdown();
  platform.scripts[0]!.end("exit status 1");
  await pass(platform, 2_000);
  equal(lines.at(-1), "[INFO] agent: shutdown complete");
});

Deno.test("Agent.stats() has the sections and names of HashiCorp's agent", async () => {
  const { agent } = await create({ ...A, tags: new Map([["dc", "east"]]) });
  const stats = agent.stats();
  deepEqual(Object.keys(stats).sort(), ["agent", "event_handlers", "runtime", "serf", "tags"]);
  deepEqual(stats["agent"], { name: "a" });
  deepEqual(stats["event_handlers"], {});
  deepEqual(stats["tags"], { dc: "east" });
  deepEqual(Object.keys(stats["runtime"]!).sort(), [
    "arch",
    "cpu_count",
    "goroutines",
    "max_procs",
    "os",
    "version",
  ]);
  ok(Number(stats["runtime"]!["goroutines"]) >= 1);
  deepEqual(Object.keys(stats["serf"]!).sort(), [
    "coordinate_resets",
    "encrypted",
    "event_queue",
    "event_time",
    "failed",
    "health_score",
    "intent_queue",
    "left",
    "member_time",
    "members",
    "query_queue",
    "query_time",
  ]);
  for (const section of Object.values(stats)) {
    for (const value of Object.values(section)) equal(typeof value, "string");
  }
  agent.shutdown();
});

Deno.test("Agent.stats() returns the same section until one of its values changes", async () => {
  const { agent, platform } = await create({ ...A, tags: new Map([["dc", "east"]]), eventHandlers: ["x"] });
  await pass(platform, 2_000);
  const before = agent.stats();
  for (const [name, section] of Object.entries(agent.stats())) equal(section, before[name]);

  agent.userEvent("deploy", new Uint8Array(0), false);
  equal(agent.stats()["serf"]!["event_time"], String(Number(before["serf"]!["event_time"]) + 1));
  await inTime(platform, agent.setTags(new Map([["dc", "west"]]), []));
  deepEqual(agent.stats()["tags"], { dc: "west" });
  agent.handlers.replace([]);
  deepEqual(agent.stats()["event_handlers"], {});
  const end = agent.onEvent(() => {});
  equal(Number(agent.stats()["runtime"]!["goroutines"]), Number(before["runtime"]!["goroutines"]) + 1);
  end();
  equal(agent.stats()["agent"], before["agent"]);
  agent.shutdown();
});

Deno.test("Agent.shutdown() stops everything, and is idempotent", async () => {
  const { agent, platform, lines } = await create(A);
  let finished = 0;
  void agent.finished.then(() => finished++);
  await pass(platform, 100);
  equal(finished, 0);
  agent.shutdown();
  agent.shutdown();
  await pass(platform, 5_000);
  equal(finished, 1);
  deepEqual(lines.slice(-3), [
    "[INFO] agent: requesting serf shutdown",
    "[WARN] serf: Shutdown without a Leave",
    "[INFO] agent: shutdown complete",
  ]);
  equal(platform.simClock.armedCount, 0, "no timer is left");
  const again = await create(A, { network: platform.network });
  again.agent.shutdown();
});

Deno.test("Agent.shutdown() logs its completion last, even if it interrupts a join", async () => {
  const { agent, platform, lines } = await create(A);
  const joining = agent.join(["10.9.9.9"], false);
  joining.catch(() => {});
  await pass(platform, 0);
  agent.shutdown();
  await rejects(joining, { name: "JoinError" });
  equal(lines.at(-1), "[INFO] agent: shutdown complete");
});

Deno.test("Agent: a shutdown drops events that are being coalesced", async () => {
  const { agent, lines } = await create(A);
  const events: MemberEvent[] = [];
  agent.onEvent((event) => events.push(event as MemberEvent));
  agent.shutdown();
  deepEqual(events, []);
  ok(!lines.some((line) => line.includes("Received event")));
});

Deno.test("an agent's report includes the advertise option if it is a host name, but not if it is an IP address", async () => {
  const names = {
    "a.test": "a.test",
    "a.test:8000": "a.test",
    "10.1.0.1": undefined,
    "[fd00::1]:80": undefined,
  };
  for (const [advertise, name] of Object.entries({ ...names, "": undefined })) {
    const { agent } = await create({ ...A, advertise }, { hosts: { "a.test": ["10.1.0.1"] } });
    equal(agent.reporter.report().advertisedName, name);
    agent.shutdown();
  }
});

Deno.test("an agent logs the packets that its host refuses to send, at most once a minute", async () => {
  const { agent, platform, lines } = await create(A);
  const fail = (error: string) =>
    platform.gossipOptions!.onSendFailed!(Address.fromHost("10.1.0.2", 7946), error);
  for (let i = 0; i < 6; i++) {
    fail("operation not permitted");
    await pass(platform, 9_000);
  }
  await pass(platform, 7_000);
  fail("network is unreachable");
  deepEqual(lines.filter((line) => line.includes("Failed to send")), [
    "[WARN] memberlist: Failed to send UDP packet: operation not permitted. Check this host's firewall",
    "[WARN] memberlist: Failed to send UDP packet: network is unreachable. Check this host's network and routes (5 more lines suppressed)",
  ]);
  agent.shutdown();
});

Deno.test("a link test reports the system's error only if its host refused all UDP pings", async () => {
  const { agent, platform } = await create(A);
  const peer = await create(B, { network: platform.network });
  await inTime(platform, agent.join(["10.1.0.2"], false));
  await pass(platform, 3_000);
  const errorAfter = async (host: string, failures: number) => {
    const result = new Promise<LinkTest | undefined>((resolve) => agent.serf.testLink("b", resolve));
    for (let i = 0; i < failures; i++) {
      platform.gossipOptions!.onSendFailed!(Address.fromHost(host, 7946), "no");
    }
    return (await inTime(platform, result))!.udpError;
  };
  equal(await errorAfter("10.1.0.2", 100), undefined, "a ping was answered");
  peer.agent.shutdown();
  // Each of three rounds has six sizes.
  equal(await errorAfter("10.1.0.2", 18), "no");
  equal(await errorAfter("10.1.0.2", 17), undefined);
  equal(await errorAfter("10.1.0.3", 18), undefined);
  agent.shutdown();
});
