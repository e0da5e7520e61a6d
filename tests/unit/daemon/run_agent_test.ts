/** `serf agent` from start to exit, on a simulated platform. Output and exit codes are those of HashiCorp's agent. */
// An agent loads this module only after a fault. Here it is loaded before, because the tests use virtual time.
import "../../../lib/daemon/validate/config_faults.ts";
import { deepEqual, equal, match, ok } from "../../support/assert.ts";
import { Agent } from "../../../lib/agent/agent.ts";
import type { CommandLine } from "../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../lib/agent/config/config_validate.ts";
import { runAgent } from "../../../lib/daemon/run_agent.ts";
import agent from "../../../lib/cli/commands/agent.ts";
import { SignalWatch } from "../../../lib/daemon/signals.ts";
import { SimClock } from "../../../lib/sim/sim_clock.ts";
import { SimNetwork } from "../../../lib/sim/sim_network.ts";
import { FakePlatform, type FakeWorld, inTime, pass } from "../../support/fakes/platform.ts";

const FLAGS: CommandLine = { nodeName: "a", bind: "10.1.0.1", rpcAddr: "127.0.0.1:7373" };

const BANNER = `==> Starting Serf agent...
==> Starting Serf agent RPC...
==> Serf agent running!
                      Node name: 'a'
                      Bind addr: '10.1.0.1:7946'
                       RPC addr: '127.0.0.1:7373'
                      Encrypted: false
                       Snapshot: false
                        Profile: lan
    Message Compression Enabled: true
`;
const LOG_FOLLOWS = "\n==> Log data will now stream in as it occurs:\n\n";

function run(flags: CommandLine, platform: FakePlatform): Promise<number> {
  return runAgent({ ...FLAGS, ...flags }, platform, new SignalWatch(platform));
}

/** Starts an agent, and runs it for a second and a half. */
async function start(flags: CommandLine = {}, world: FakeWorld = {}) {
  const platform = new FakePlatform(world);
  const exit = run(flags, platform);
  await pass(platform, 1_500);
  return { platform, exit, mark: platform.output.length };
}

/** Replaces the times in the output. */
function bare(output: string): string {
  return output.replace(/\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d/g, "T");
}

/** Runs an agent that ends without a signal. */
async function ended(flags: CommandLine, world: FakeWorld = {}) {
  const platform = new FakePlatform(world);
  const code = await inTime(platform, run(flags, platform), 60_000);
  equal(platform.simClock.armedCount, 0, "no timer is left");
  equal(platform.openListeners, 0, "no listener is left");
  return { code, output: bare(platform.output), platform };
}

Deno.test("runAgent() prints the banner, then the log; SIGTERM ends it with exit code 1", async () => {
  const { platform, exit } = await start();
  equal(platform.openListeners, 1);
  equal(platform.signal("SIGTERM"), 1);
  equal(await inTime(platform, exit), 1);
  equal(
    bare(platform.output),
    `${BANNER}${LOG_FOLLOWS}    T [INFO] agent: Serf agent starting
    T [INFO] serf: EventMemberJoin: a 10.1.0.1
    T [INFO] agent: Received event: member-join
==> Caught signal: terminated
    T [INFO] agent: requesting serf shutdown
    T [WARN] serf: Shutdown without a Leave
    T [INFO] agent: shutdown complete
`,
  );
  equal(platform.openListeners, 0);
  equal(platform.simClock.armedCount, 0);
  equal(platform.signal("SIGTERM"), 1, "a late signal is heard, and changes nothing");
});

Deno.test("an agent starts with a warning if its systemd unit contains a redirection", async () => {
  const platform = new FakePlatform();
  const exit = agent.run(["-node=a", "-bind=10.1.0.1", "< /dev/null"], platform);
  await pass(platform, 1_500);
  platform.signal("SIGTERM");
  equal(await inTime(platform, exit), 1);
  equal(platform.errors, "Warning: 'serf agent' ignores the argument '< /dev/null'\n");
  equal(platform.output.includes("==> Serf agent running!\n"), true, platform.output);
});

Deno.test("runAgent() warns of an RPC server that every host can use without a token", async () => {
  const files = { "/c": '{"rpc_auth":"x"}' };
  const warns = async (rpcAddr: string, configPaths: readonly string[] = []) => {
    const { platform, exit } = await start({ rpcAddr, configPaths }, { files });
    platform.signal("SIGTERM");
    await inTime(platform, exit);
    return platform.output.includes(`[WARN] agent: The RPC server at ${rpcAddr} requires no token: `);
  };
  equal(await warns("0.0.0.0:7373"), true);
  equal(await warns("0.0.0.0:7373", ["/c"]), false);
  equal(await warns("127.0.0.1:7373"), false);
});

Deno.test("runAgent() listens for RPC on a Unix socket with the configured mode", async () => {
  const files = { "/c": '{"rpc_socket_mode":"0600"}' };
  const { platform, exit } = await start({ rpcAddr: "unix:/run/rpc.sock", configPaths: ["/c"] }, { files });
  deepEqual([...platform.unixSockets], [["/run/rpc.sock", 0o600]]);
  equal(platform.openListeners, 0);
  platform.signal("SIGTERM");
  await inTime(platform, exit);
  deepEqual([...platform.unixSockets], []);
  const invalid = await ended({ configPaths: ["/c"] }, { files: { "/c": '{"rpc_socket_mode":"rw"}' } });
  equal(
    invalid.output,
    `==> /c:1: rpc_socket_mode: Invalid RPC socket mode: 'rw'. Write it as "0660"\n`,
  );
});

Deno.test("runAgent() ignores signals that it has no use for, such as SIGALRM", async () => {
  const { platform, exit, mark } = await start();
  for (const name of ["ALRM", "VTALRM", "PROF", "IO", "PWR", "XCPU", "XFSZ"] as const) {
    equal(platform.signal(`SIG${name}`), 1, name);
  }
  await pass(platform, 1_000);
  equal(platform.output.slice(mark), "");
  platform.signal("SIGTERM");
  equal(await inTime(platform, exit), 1);
});

Deno.test("runAgent() leaves gracefully at SIGINT", async () => {
  const { platform, exit, mark } = await start();
  platform.signal("SIGINT");
  equal(await inTime(platform, exit), 0);
  equal(
    bare(platform.output.slice(mark)),
    `==> Caught signal: interrupt
==> Gracefully shutting down agent...
    T [INFO] agent: requesting graceful leave from Serf
    T [INFO] serf: EventMemberLeave: a 10.1.0.1
    T [INFO] agent: Received event: member-leave
    T [INFO] agent: requesting serf shutdown
    T [INFO] agent: shutdown complete
`,
  );
});

Deno.test("runAgent(): leave_on_terminate causes a leave at SIGTERM, and skip_leave_on_interrupt prevents it at SIGINT", async () => {
  const cases: readonly (readonly [config: string, signal: "SIGINT" | "SIGTERM", code: number])[] = [
    ['{"leave_on_terminate":true}', "SIGTERM", 0],
    ['{"skip_leave_on_interrupt":true}', "SIGINT", 1],
    ['{"leave_on_terminate":true,"skip_leave_on_interrupt":true}', "SIGINT", 1],
  ];
  for (const [config, signal, code] of cases) {
    const { platform, exit, mark } = await start({ configPaths: ["/c"] }, { files: { "/c": config } });
    platform.signal(signal);
    equal(await inTime(platform, exit), code, config);
    equal(platform.output.slice(mark).includes("Gracefully shutting down agent..."), code === 0);
  }
});

Deno.test("runAgent(): a second signal ends a graceful leave with exit code 1", async () => {
  for (const second of ["SIGINT", "SIGTERM"] as const) {
    const { platform, exit, mark } = await start();
    platform.signal("SIGINT");
    await pass(platform, 200);
    platform.signal(second);
    equal(await inTime(platform, exit, 50), 1, second);
    equal(bare(platform.output.slice(mark)).match(/Caught signal/g)?.length, 1);
    ok(!platform.output.includes("Error:"));
    ok(platform.output.includes("[WARN] serf: Shutdown without a Leave"));
  }
});

Deno.test("runAgent(): a SIGHUP does not end a graceful leave", async () => {
  const { platform, exit } = await start();
  // These signals arrive when the user presses Ctrl-C and then closes the terminal.
  platform.signal("SIGINT");
  platform.signal("SIGHUP");
  equal(await inTime(platform, exit), 0);
});

Deno.test("runAgent(): a graceful leave has a time limit of three seconds", async () => {
  const codes: number[] = [];
  // With this profile, rounds of gossip are 500 ms apart. So the leave takes longest after some of these delays.
  for (const delayMs of [0, 100, 200, 300, 400]) {
    const network = new SimNetwork(new SimClock(), 1);
    const a = await start({ profile: "wan" }, { network });
    const b = await start({ nodeName: "b", bind: "10.1.0.2", profile: "wan", startJoin: ["10.1.0.1"] }, {
      network,
    });
    await pass(b.platform, delayMs);
    b.platform.signal("SIGINT");
    const startMs = network.clock.nowMs();
    const code = await inTime(b.platform, b.exit);
    codes.push(code);
    const tookMs = network.clock.nowMs() - startMs;
    ok(code === 0 ? tookMs < 3_000 : tookMs >= 3_000 && tookMs <= 3_050, `${tookMs} ms`);
    a.platform.signal("SIGTERM");
    await inTime(a.platform, a.exit);
  }
  deepEqual([...new Set(codes)].sort(), [0, 1]);
});

Deno.test("runAgent() joins before it prints its log", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const a = await start({}, { network });
  const b = await start({
    nodeName: "b",
    bind: "10.1.0.2",
    startJoin: ["10.1.0.1", "/x"],
    replayOnJoin: true,
  }, { network });
  match(
    b.platform.output,
    /true\n==> Joining cluster\.\.\.\(replay: true\)\n {4}Join completed\. Synced with 1 initial agents\n\n==> Log data will/,
  );
  for (const { platform, exit } of [a, b]) {
    platform.signal("SIGTERM");
    await inTime(platform, exit);
  }
});

Deno.test("runAgent() prints its metrics at SIGUSR1 and SIGUSR2, even while it is joining", async () => {
  const platform = new FakePlatform();
  const exit = run({ startJoin: ["10.9.9.9", "10.9.9.8"] }, platform);
  await pass(platform, 0);
  ok(platform.output.endsWith("==> Joining cluster...(replay: false)\n"), platform.output);
  platform.signal("SIGUSR1");
  equal(platform.errors, "", "no interval of ten seconds is over");
  await pass(platform, 10_500);
  platform.signal("SIGUSR1");
  match(platform.errors, /serf\.member\.join/);
  const dump = platform.errors;
  platform.signal("SIGUSR2");
  equal(platform.errors, dump + dump);
  equal(await inTime(platform, exit), 1);
});

Deno.test("runAgent(): a SIGHUP during the start causes a reload after the start", async () => {
  const platform = new FakePlatform({ files: { "/c": "{}" } });
  const exit = run({ configPaths: ["/c"] }, platform);
  platform.signal("SIGHUP");
  platform.files.set("/c", '{"leave_on_terminate":true}');
  await pass(platform, 1_500);
  match(
    platform.output,
    /Log data will now stream[^]*==> Caught signal: hangup\n==> Reloading configuration/,
  );
  platform.signal("SIGTERM");
  equal(await inTime(platform, exit), 0);
});

Deno.test("runAgent(): SIGINT and SIGTERM abort startup immediately, with exit codes 130 and 143", async () => {
  for (const [name, code, text] of [["SIGINT", 130, "interrupt"], ["SIGTERM", 143, "terminated"]] as const) {
    const platform = new FakePlatform();
    const exit = run({ startJoin: ["10.9.9.9"] }, platform);
    await pass(platform, 0);
    ok(platform.output.endsWith("==> Joining cluster...(replay: false)\n"), platform.output);
    platform.signal(name);
    equal(await exit, code);
    ok(platform.output.endsWith(`==> Caught signal: ${text}\n`), platform.output);
  }
});

Deno.test("runAgent() exits with 1 if all joins fail, and prints no log", async () => {
  const { code, output } = await ended({ startJoin: ["/x", "10.1.0.1:99999"] });
  equal(code, 1);
  equal(
    output,
    `${BANNER}==> Joining cluster...(replay: false)
==> 2 errors occurred:
	* Failed to resolve /x: empty node name provided
	* Failed to resolve 10.1.0.1:99999: strconv.ParseUint: parsing "99999": value out of range


`,
  );
});

Deno.test("runAgent() prints one line with the reason why it does not start", async () => {
  const starting = "==> Starting Serf agent...\n";
  const cases: readonly (readonly [flags: CommandLine, output: string, world?: FakeWorld])[] = [
    [{ configPaths: ["/n"] }, "==> Error reading '/n': open /n: no such file or directory\n"],
    [{ configPaths: ["/c"] }, "==> /c:2: bnd: unknown key. Did you mean 'bind'?\n", {
      files: { "/c": '{\n"bnd":1}' },
    }],
    [
      { configPaths: ["/c"], logLevel: "foo" },
      "==> Invalid log level: FOO. Valid log levels are: [TRACE DEBUG INFO WARN ERR]\n",
      { files: { "/c": '{"log_level":"loud"}' } },
    ],
    [{ bind: "::1" }, "==> Invalid bind address: address ::1: too many colons in address\n"],
    [
      { role: "x", logLevel: "foo" },
      "==> Deprecation warning: 'Role' has been replaced with 'Tags'\n" +
      "==> Invalid log level: FOO. Valid log levels are: [TRACE DEBUG INFO WARN ERR]\n",
    ],
    [
      { enableSyslog: true, logLevel: "foo" },
      "==> Invalid log level: FOO. Valid log levels are: [TRACE DEBUG INFO WARN ERR]\n",
    ],
    [{ enableSyslog: true, bind: "::1" }, "==> Syslog setup failed: Unix syslog delivery error\n"],
    [{ enableSyslog: true, configPaths: ["/c"] }, "==> Syslog setup failed: invalid syslog facility: FOO\n", {
      files: { "/c": '{"syslog_facility":"foo"}' },
    }],
    [
      { snapshotPath: "/none/s" },
      `${starting}==> Failed to start the Serf agent: Error creating Serf: Failed to setup snapshot: ` +
      "failed to open snapshot: open /none/s: no such file or directory\n",
    ],
    [
      { keyringFile: "/k" },
      `${starting}==> Failed to setup the Serf agent: stat /k: no such file or directory\n`,
    ],
    [
      { protocol: 1 },
      `${starting}==> Failed to start the Serf agent: Error creating Serf: Protocol version '1' too low. ` +
      "Must be in range: [2, 5]\n",
    ],
    [
      {},
      `${starting}==> Error starting RPC listener: listen tcp 127.0.0.1:7373: bind: address already in use\n` +
      "==> listen tcp 127.0.0.1:7373: bind: address already in use. " +
      "Another program, perhaps another agent, is using this port. Stop it, or change -rpc-addr\n",
      { taken: ["127.0.0.1:7373"] },
    ],
    [
      { rpcAddr: "bad" },
      `${starting}==> Error starting RPC listener: listen tcp: address bad: missing port in address\n`,
    ],
    [
      { rpcAddr: "127.0.0.1:abc" },
      `${starting}==> Error starting RPC listener: listen tcp: address tcp/abc: unknown port\n`,
    ],
    [
      { rpcAddr: "127.0.0.1:99999" },
      `${starting}==> Error starting RPC listener: listen tcp: address 99999: invalid port\n`,
    ],
    [
      { rpcAddr: "::1:7373" },
      `${starting}==> Error starting RPC listener: listen tcp: address ::1:7373: too many colons in address\n`,
    ],
    [
      { rpcAddr: "x.invalid:0" },
      `${starting}==> Error starting RPC listener: listen tcp: lookup x.invalid: no such host\n`,
    ],
  ];
  for (const [flags, expected, world] of cases) {
    const { code, output } = await ended(flags, world);
    deepEqual([code, output], [1, expected], JSON.stringify(flags));
  }
});

Deno.test("runAgent() exits with 1 after the last attempt of -retry-join", async () => {
  const { code, output } = await ended({ retryJoin: ["/x"], retryIntervalMs: 2_000, retryMaxAttempts: 1 });
  equal(code, 1);
  const failure = "Join failed: Failed to resolve /x: empty node name provided";
  deepEqual([...output.match(/.*Join failed: Failed to resolve.*/g)!], [
    `    T [WARN] agent: ${failure}, retrying in 2s`,
    `    T [ERR] agent: ${failure}, maximum retry join attempts made, exiting`,
  ]);
  equal(output.match(/Joining cluster/g)?.length, 2);
  ok(output.endsWith("    T [INFO] agent: shutdown complete\n"));
});

Deno.test("runAgent() suggests checking the label if a member with another label rejects the initial join", async () => {
  const { platform: other } = await start({ nodeName: "other", bind: "10.1.0.2", label: "staging" });
  const platform = new FakePlatform({ network: other.network });
  equal(await inTime(platform, run({ startJoin: ["10.1.0.2"] }, platform)), 1);
  match(
    platform.output,
    /Failed to join 10\.1\.0\.2:7946: EOF\n\n\n==> Failed to join 10\.1\.0\.2:7946: EOF\. EOF means .*'label'.*\n$/,
  );
});

Deno.test("runAgent() prints only log lines at or above the configured level", async () => {
  const { platform, exit } = await start({ logLevel: "warn" });
  platform.signal("SIGTERM");
  await inTime(platform, exit);
  equal(
    bare(platform.output),
    `${BANNER}${LOG_FOLLOWS}==> Caught signal: terminated
    T [WARN] serf: Shutdown without a Leave
`,
  );
});

/**
 * Starts an agent with the configuration file `before`, replaces the file by `after`, and sends SIGHUP.
 * @param after undefined deletes the file.
 * @returns the output of the reload as `output`.
 */
async function reload(
  before: string,
  after: string | undefined,
  flags: CommandLine = {},
  files: Record<string, string> = {},
) {
  const { platform, exit, mark } = await start({ configPaths: ["/c"], ...flags }, {
    files: { "/c": before, ...files },
  });
  if (after === undefined) platform.files.delete("/c");
  else platform.files.set("/c", after);
  platform.signal("SIGHUP");
  await pass(platform, 200);
  const output = bare(platform.output.slice(mark));
  const end = async (signal: "SIGINT" | "SIGTERM") => {
    platform.signal(signal);
    return await inTime(platform, exit);
  };
  return { output, end, platform };
}

const RELOAD_FAILED = "==> Failed to reload configs\n==> The agent keeps its old configuration\n";
const RELOADING = "==> Caught signal: hangup\n==> Reloading configuration...\n";

Deno.test("runAgent() reloads log level and leave options at SIGHUP, and names options that need a restart", async () => {
  const { output, end, platform } = await reload(
    '{"tags":{"x":"1"}}',
    '{"tags":{"y":"2"},"log_level":"warn","leave_on_terminate":true,"node_name":"z","bind":"10.9.9.9:1","profile":"wan"}',
    { tags: new Map([["a", "b"]]) },
  );
  equal(output, `${RELOADING}==> A restart is needed to change: profile\n`);
  const mark = platform.output.length;
  equal(await end("SIGTERM"), 0);
  equal(
    platform.output.slice(mark),
    "==> Caught signal: terminated\n==> Gracefully shutting down agent...\n",
  );
});

Deno.test("runAgent(): a pipe is read at the start, but not at a reload", async () => {
  const platform = new FakePlatform({ files: { "/c": "{}" } });
  platform.files.pipes.add("/c");
  const exit = run({ configPaths: ["/c"] }, platform);
  await pass(platform, 1_500);
  const mark = platform.output.length;
  platform.signal("SIGHUP");
  await pass(platform, 200);
  equal(
    bare(platform.output.slice(mark)),
    `${RELOADING}==> Error reading '/c': open /c: not a regular file\n${RELOAD_FAILED}`,
  );
  platform.signal("SIGTERM");
  await inTime(platform, exit);
});

Deno.test("runAgent(): after a reload the members have the configured tags, and no others", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const watching = new FakePlatform({ network });
  const settings = readSettings({ nodeName: "b", bind: "10.1.0.2" }, watching, () => {});
  const watcher = await Agent.create(await resolveConfig(settings, watching, () => {}), watching);
  const { platform, exit } = await start(
    { configPaths: ["/c"], tags: new Map([["a", "b"]]), startJoin: ["10.1.0.2"] },
    { network, files: { "/c": '{"tags":{"x":"1"}}' } },
  );
  const seen = () => [...watcher.members().find(({ name }) => name === "a")!.tags];
  deepEqual(seen(), [["a", "b"], ["x", "1"]]);
  platform.files.set("/c", '{"tags":{"y":"2"}}');
  platform.signal("SIGHUP");
  await pass(platform, 2_000);
  deepEqual(seen(), [["a", "b"], ["y", "2"]]);
  platform.signal("SIGTERM");
  await inTime(platform, exit);
  watcher.shutdown();
});

Deno.test("runAgent(): a reload applies the new event handlers, or changes nothing if one of them is invalid", async () => {
  const flags = { eventHandlers: ["flag"] };
  const good = await reload(
    '{"event_handlers":["old"]}',
    '{"event_handlers":["member-update=new"],"tags":{"x":"1"}}',
    flags,
  );
  await pass(good.platform, 1_500);
  const runs = [];
  for (let script; (script = good.platform.scripts[0]); await pass(good.platform, 1)) {
    runs.push([script.text, script.env["SERF_EVENT"]]);
    script.end();
  }
  deepEqual(runs, [
    ["old", "member-join"],
    ["flag", "member-join"],
    ["new", "member-update"],
    ["flag", "member-update"],
  ]);
  const bad = await reload(
    '{"event_handlers":["old"]}',
    '{"event_handlers":["foo=x"],"tags":{"x":"1"}}',
    flags,
  );
  equal(
    bad.output,
    `${RELOADING}==> /c:1: event_handlers[0]: Invalid event script: Event 'foo' invoking 'x'. For a user event, write 'user:foo'\n${RELOAD_FAILED}`,
  );
  for (const { end } of [good, bad]) equal(await end("SIGTERM"), 1);
});

Deno.test("runAgent(): a reload changes nothing if an agent could not start with the new configuration", async () => {
  const cases: readonly (readonly [after: string | undefined, error: string])[] = [
    [undefined, "Error reading '/c': open /c: no such file or directory"],
    ['{"bad":1}', "/c:1: bad: unknown key"],
    [
      '{"log_level":"x"}',
      "/c:1: log_level: Invalid log level: X. Valid log levels are: [TRACE DEBUG INFO WARN ERR]",
    ],
    [
      '{"tags":{"x":"' + "y".repeat(600) + '"}}',
      "/c:1: tags: Encoded length of tags exceeds limit of 512 bytes",
    ],
    ['{"profile":"zz"}', "/c:1: profile: Unknown profile: zz"],
  ];
  for (const [after, error] of cases) {
    const { output, end } = await reload('{"leave_on_terminate":true}', after);
    equal(output, `${RELOADING}==> ${error}\n${RELOAD_FAILED}`);
    equal(await end("SIGTERM"), 0);
  }
});

Deno.test("runAgent(): a reload resolves only host names that have changed", async () => {
  // The agent loads it on demand, and simulated time does not wait for that.
  await import("../../../lib/http/agent_server.ts");
  const hosts: Record<string, string[]> = { mine: ["10.1.0.1"] };
  const flags = { configPaths: ["/c"], bind: "mine", rpcAddr: "mine:7373", httpAddr: "mine:7380" };
  const { platform, exit } = await start(flags, { hosts, files: { "/c": '{"advertise":"mine"}' } });
  delete hosts["mine"];
  const reloaded = async (config: string) => {
    const mark = platform.output.length;
    platform.files.set("/c", config);
    platform.signal("SIGHUP");
    await pass(platform, 200);
    return bare(platform.output.slice(mark));
  };
  equal(await reloaded('{"advertise":"mine","log_level":"warn"}'), RELOADING);
  equal(
    await reloaded('{"advertise":"other"}'),
    `${RELOADING}==> /c:1: advertise: Invalid advertise address: lookup other: no such host\n${RELOAD_FAILED}`,
  );
  platform.signal("SIGTERM");
  await inTime(platform, exit);
});

Deno.test("runAgent() repeats warnings at a reload", async () => {
  const { output, end } = await reload("{}", '{"role":"r","retry_interval":"1ms"}');
  equal(
    output,
    `${RELOADING}==> Deprecation warning: 'Role' has been replaced with 'Tags'
==> Warning: 'RetryInterval' is too low. Setting to 1s
    T [INFO] serf: EventMemberUpdate: a
==> A restart is needed to change: retry_interval
`,
  );
  await end("SIGTERM");
});

Deno.test("runAgent(): a reload does not change the tags of a tags file", async () => {
  const { output, end, platform } = await reload("{}", "{}", { tagsFile: "/t" }, { "/t": '{"q":"1"}' });
  equal(output, RELOADING);
  deepEqual(platform.files.writes, []);
  await end("SIGTERM");
});

Deno.test("runAgent() logs that the process did not run for some seconds", async () => {
  const { platform, exit, mark } = await start();
  platform.stall(9_040);
  ok(
    platform.output.slice(mark).includes(
      "[WARN] agent: The process did not run for 9.0 s: it was paused or overloaded\n",
    ),
  );
  platform.signal("SIGINT");
  equal(await inTime(platform, exit), 0);
});

Deno.test("runAgent() continues after internal errors, and logs them at a bounded rate", async () => {
  const { platform, exit, mark } = await start();
  const bug = new Error("bug");
  // A long line counts as several. The length of the real stack depends on the path of the checkout.
  bug.stack = "Error: bug\n    at file:///a.ts:1:1";
  for (let i = 0; i < 100; i++) platform.fault(bug);
  const said = platform.output.slice(mark).match(/\[ERR\] agent: internal error: Error: bug/g);
  equal(said?.length, 10);
  await pass(platform, 10_000);
  platform.fault("no error");
  ok(platform.output.includes("internal error: no error (90 more lines suppressed)"));
  platform.signal("SIGINT");
  equal(await inTime(platform, exit), 0);
});

Deno.test("runAgent(): a reload changes the timings, or nothing if they are invalid", async () => {
  const network = new SimNetwork(new SimClock(), 1);
  const peer = await start({ nodeName: "b", bind: "10.1.0.2" }, { network });
  const flags = { configPaths: ["/c"], startJoin: ["10.1.0.2"] };
  const { platform, exit } = await start(flags, { network, files: { "/c": "{}" } });
  const packetsAfter = async (config: string) => {
    platform.files.set("/c", config);
    platform.signal("SIGHUP");
    await pass(platform, 2_000);
    const before = network.counters.packetsSent;
    await pass(platform, 10_000);
    return network.counters.packetsSent - before;
  };
  const usual = await packetsAfter("{}");
  const fast = await packetsAfter('{"probe_interval":"100ms"}');
  ok(fast > 4 * usual, `${fast} packets instead of ${usual}`);
  ok(await packetsAfter('{"probe_interval":"1ms","leave_on_terminate":true}') > 4 * usual);
  const refusal = `==> /c:1: probe_interval: Invalid probe_interval: 1ms. Use 100ms to 1m\n${RELOAD_FAILED}`;
  ok(platform.output.includes(refusal), platform.output);
  for (const running of [peer, { platform, exit }]) {
    running.platform.signal("SIGTERM");
    equal(await inTime(running.platform, running.exit), 1);
  }
});

Deno.test("runAgent() serves HTTP if it has an address, and warns if others can use it without a token", async () => {
  // The agent loads it on demand, and simulated time does not wait for that.
  await import("../../../lib/http/agent_server.ts");
  for (
    const [httpAddr, warned] of [[":7380", false], ["127.0.0.1:7380", false], [
      "10.1.0.1:7380",
      true,
    ]] as const
  ) {
    const { platform, exit } = await start({ httpAddr });
    equal(platform.openListeners, 2);
    match(platform.output, new RegExp(`HTTP addr: '${httpAddr}'\n`));
    equal(platform.output.includes("requires no token"), warned, httpAddr);
    platform.signal("SIGTERM");
    await inTime(platform, exit);
    equal(platform.openListeners, 0);
    equal(platform.simClock.armedCount, 0);
  }
});
