/** The error messages and the order of the checks are those of HashiCorp's agent 0.9.4. */
import { deepEqual, equal, match, rejects, throws } from "../../../support/assert.ts";
import type { CommandLine } from "../../../../lib/agent/config/agent_config.ts";
import { readSettings, resolveConfig } from "../../../../lib/agent/config/config_validate.ts";
import { LogLevel } from "../../../../lib/base/ports.ts";
import { FakePlatform, type FakeWorld } from "../../../support/fakes/platform.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODw==";

function read(flags: CommandLine, world: FakeWorld = {}) {
  const notices: string[] = [];
  const settings = readSettings(flags, new FakePlatform(world), (line) => notices.push(line));
  return { settings, notices };
}

async function resolve(flags: CommandLine, world: FakeWorld = {}) {
  const platform = new FakePlatform(world);
  const notices: string[] = [];
  const notice = (line: string) => void notices.push(line);
  return { config: await resolveConfig(readSettings(flags, platform, notice), platform, notice), notices };
}

const ETH = { interfaceName: "eth0", host: "10.0.0.1", prefixLength: 24 };

/** Errors that readSettings() reports, before addresses are resolved. */
const READ_FAULTS: readonly (readonly [flags: CommandLine, message: string, world?: FakeWorld])[] = [
  [{ configPaths: ["/none"] }, "Error reading '/none': open /none: no such file or directory"],
  [{}, "Error determining hostname: no name", { hostname: undefined }],
  [
    { eventHandlers: ["foo=x"], configPaths: ["/none"] },
    "Error reading '/none': open /none: no such file or directory",
  ],
  [
    { eventHandlers: ["ok", "foo=x y=z"], interfaceName: "nope" },
    "Invalid event script: Event 'foo' invoking 'x y=z'",
  ],
  [{ interfaceName: "nope" }, "Invalid network interface: route ip+net: no such network interface"],
  [{ mdnsInterface: "eth0" }, "mDNS interface specified without enabling mDNS discovery"],
  [
    { discover: "c", mdnsInterface: "nope" },
    "Invalid mDNS network interface: route ip+net: no such network interface",
  ],
  [
    { discover: "c", mdnsDisableIpv4: true, mdnsDisableIpv6: true },
    "Invalid mDNS configuration: both IPv4 and IPv6 are disabled",
  ],
  [{ probeIntervalMs: 99 }, "Invalid probe_interval: 99ms. Use 100ms to 1m"],
  [{ gossipIntervalMs: -1 }, "Invalid gossip_interval: -1ms. Use 20ms to 5s"],
  [{ suspicionMult: 21 }, "Invalid suspicion_mult: 21. Use 2 to 20"],
];

/** Errors that resolveConfig() reports. */
const RESOLVE_FAULTS: readonly (readonly [flags: CommandLine, message: string, world?: FakeWorld])[] = [
  [
    { logLevel: "foo", bind: "::1" },
    "Invalid log level: FOO. Valid log levels are: [TRACE DEBUG INFO WARN ERR]",
  ],
  [{ logLevel: "ERROR" }, "Invalid log level: ERROR. Valid log levels are: [TRACE DEBUG INFO WARN ERR]"],
  [{ bind: "::1", advertise: "::1" }, "Invalid bind address: address ::1: too many colons in address"],
  [{ bind: "x.invalid" }, "Invalid bind address: lookup x.invalid: no such host"],
  [
    { interfaceName: "eth0", bind: "10.0.0.2", advertise: "::1" },
    "Interface 'eth0' has no '10.0.0.2' address",
    {
      interfaces: [ETH],
    },
  ],
  [{ interfaceName: "ifb0" }, "Interface 'ifb0' has no addresses", { bareInterfaces: ["ifb0"] }],
  [
    { advertise: "::1", encryptKey: "!!" },
    "Invalid advertise address: address ::1: too many colons in address",
  ],
  [{ encryptKey: "abc", profile: "foo" }, "Invalid encryption key: illegal base64 data at input byte 0"],
  [{ profile: "foo" }, "Unknown profile: foo"],
  [{ profile: "fast" }, "Unknown profile: fast"],
  [{ profile: "toString" }, "Unknown profile: toString"],
  [{ preferFamily: "ipv5" }, "Invalid prefer_family: ipv5. Use ipv4 or ipv6"],
  [
    { allowedNetworks: ["10.0.0.0/8", "x"] },
    "Invalid allowed_networks: x. Use networks such as 10.0.0.0/8",
  ],
  [
    { probeTimeoutMs: 1_000 },
    "Invalid probe_timeout: 1s. It must be shorter than probe_interval, 1s",
  ],
];

Deno.test("readSettings() reports errors in HashiCorp's words and order", () => {
  for (const [flags, message, world] of READ_FAULTS) {
    throws(() => read(flags, world), { name: "ConfigError", message }, JSON.stringify(flags));
  }
});

Deno.test("resolveConfig() reports errors in HashiCorp's words and order", async () => {
  for (const [flags, message, world] of RESOLVE_FAULTS) {
    await rejects(resolve(flags, world), { name: "ConfigError", message }, JSON.stringify(flags));
  }
});

Deno.test("readSettings() does not validate the options for syslog and metrics collectors", () => {
  const files = {
    "/c": '{"enable_syslog":true,"syslog_facility":"cron","statsite_addr":"x:1","statsd_addr":"foo"}',
  };
  const { enableSyslog, syslogFacility, statsiteAddr, statsdAddr } =
    read({ configPaths: ["/c"] }, { files }).settings;
  deepEqual([enableSyslog, syslogFacility, statsiteAddr, statsdAddr], [true, "cron", "x:1", "foo"]);
  const bare = read({ enableSyslog: true }).settings;
  deepEqual([bare.enableSyslog, bare.syslogFacility, bare.statsdAddr], [true, "LOCAL0", ""]);
  equal(read({ enableSyslog: false, configPaths: ["/c"] }, { files }).settings.enableSyslog, true);
});

Deno.test("readSettings() merges the snapshot's path, and warns if rejoin_after_leave is set without a snapshot", () => {
  const files = {
    "/c": '{"snapshot_path":"/f","rejoin_after_leave":true}',
    "/r": '{"rejoin_after_leave":true}',
  };
  const warning = "Warning: 'RejoinAfterLeave' enabled without snapshot file";
  const cases: readonly (readonly [flags: CommandLine, path: string, rejoin: boolean, notices: string[]])[] =
    [
      [{}, "", false, []],
      [{ configPaths: ["/c"] }, "/f", true, []],
      [{ configPaths: ["/c"], snapshotPath: "/g", rejoinAfterLeave: false }, "/g", true, []],
      [{ snapshotPath: "/g" }, "/g", false, []],
      [{ configPaths: ["/r"], snapshotPath: "/g" }, "/g", true, []],
      [{ rejoinAfterLeave: true }, "", true, [warning]],
      [{ configPaths: ["/r"] }, "", true, [warning]],
    ];
  for (const [flags, path, rejoin, expected] of cases) {
    const { settings, notices } = read(flags, { files });
    deepEqual([settings.snapshotPath, settings.rejoinAfterLeave, notices], [path, rejoin, expected]);
  }
});

Deno.test("readSettings() has a default for every option", () => {
  const { settings, notices } = read({});
  deepEqual(notices, []);
  equal(settings.nodeName, "host");
  equal(settings.bind, "0.0.0.0");
  equal(settings.rpcAddr, "127.0.0.1:7373");
  equal(settings.logLevel, "INFO");
  equal(settings.protocol, 5);
  equal(settings.profile, "lan");
  equal(settings.disableCompression, false);
  equal(settings.retryIntervalMs, 30_000);
  equal(settings.broadcastTimeoutMs, 5_000);
  equal(settings.reconnectIntervalMs, 30_000);
  equal(settings.reconnectTimeoutMs, 86_400_000);
  equal(settings.tombstoneTimeoutMs, 86_400_000);
  equal(settings.userEventSizeLimit, 512);
  deepEqual(settings.startJoin, []);
});

Deno.test("readSettings() lists handlers from config files before handlers from flags", () => {
  const files = { "/c": '{"event_handlers":["one","user=two"]}' };
  const { settings } = read({ eventHandlers: ["three"], configPaths: ["/c"] }, { files });
  deepEqual(settings.eventHandlers.map(({ script }) => script), ["one", "two", "three"]);
});

Deno.test("readSettings() ignores an empty join address, as from -join=$PEER with PEER unset", () => {
  const files = { "/c": '{"retry_join":["","b"]}' };
  const { settings } = read({ configPaths: ["/c"], startJoin: [""], retryJoin: [" "] }, { files });
  deepEqual([settings.startJoin, settings.retryJoin], [[], ["b"]]);
});

Deno.test("readSettings() keeps the order of reconnect_timeout_by_tag, and names an invalid entry", () => {
  const settingsOf = (...files: string[]) => {
    const texts = files.map((json, i) => [`/${i}`, `{"reconnect_timeout_by_tag":${json}}`] as const);
    return read({ configPaths: texts.map(([path]) => path) }, { files: Object.fromEntries(texts) }).settings;
  };
  deepEqual(
    settingsOf('{"role=pod":"5m","a=b=c":"1h","zone=":"2h"}', '{"x=1":"1s","role=pod":"10m"}')
      .reconnectTimeoutByTag,
    [
      { tag: "role", value: "pod", timeoutMs: 600_000 },
      { tag: "a", value: "b=c", timeoutMs: 3_600_000 },
      { tag: "zone", value: "", timeoutMs: 7_200_000 },
      { tag: "x", value: "1", timeoutMs: 1_000 },
    ],
  );
  deepEqual(settingsOf().reconnectTimeoutByTag, []);
  for (const entry of ["role", "", "=pod", "role = pod", "role=pod ", " role=pod"]) {
    const message = `Invalid reconnect_timeout_by_tag: '${entry}' is not TAG=VALUE, such as 'role=pod'`;
    throws(() => settingsOf(JSON.stringify({ [entry]: "5m" })), { name: "ConfigError", message });
  }
  for (const duration of ["5", "", "0s", "-5m", "soon"]) {
    throws(() => settingsOf(JSON.stringify({ "role=pod": duration })), {
      name: "ConfigError",
      message:
        `Invalid reconnect_timeout_by_tag: 'role=pod' needs a duration such as "5m", not "${duration}"`,
    });
  }
});

Deno.test("readSettings() ignores an empty join_command", () => {
  const { settings, notices } = read({ configPaths: ["/c"] }, { files: { "/c": '{"join_command":" "}' } });
  deepEqual([settings.joinCommand, notices], ["", ["Warning: ignoring an empty join_command"]]);
});

Deno.test("readSettings() leaves the warning about an empty -encrypt to the command line", () => {
  const { settings, notices } = read({ encryptKey: "", keyringFile: "", nodeName: "" });
  equal(settings.encryptKey, "");
  deepEqual(notices, []);
});

Deno.test("readSettings(): flags override files, but empty values override nothing", () => {
  const files = {
    "/1":
      '{"node_name":"one","protocol":4,"leave_on_terminate":true,"retry_max_attempts":3,"tags":{"a":"1","b":"1"}}',
    "/2": '{"protocol":0,"leave_on_terminate":false,"tags":{"b":"2"},"start_join":["f"],"log_level":"debug"}',
  };
  const { settings } = read({
    configPaths: ["/1", "/2"],
    protocol: -1,
    retryMaxAttempts: 0,
    nodeName: "",
    tags: new Map([["c", "3=3"]]),
    startJoin: ["g"],
    disableCompression: true,
    retryIntervalMs: 0,
  }, { files });
  equal(settings.nodeName, "one");
  equal(settings.protocol, 4);
  equal(settings.leaveOnTerminate, true);
  equal(settings.retryMaxAttempts, 3);
  equal(settings.retryIntervalMs, 30_000);
  equal(settings.logLevel, "DEBUG");
  equal(settings.disableCompression, true);
  deepEqual(settings.startJoin, ["f", "g"]);
  deepEqual([...settings.tags], [["a", "1"], ["b", "2"], ["c", "3=3"]]);
});

Deno.test("readSettings() warns of values that it corrects", () => {
  const { settings, notices } = read({
    role: "web",
    tags: new Map([["role", "x"]]),
    retryIntervalMs: 0.5,
    broadcastTimeoutMs: -5_000,
  });
  deepEqual(notices, [
    "Deprecation warning: 'Role' has been replaced with 'Tags'",
    "Warning: 'RetryInterval' is too low. Setting to 1s",
    "Warning: 'BroadcastTimeout' is too low. Setting to 1s",
  ]);
  equal(settings.tags.get("role"), "web");
  equal(settings.retryIntervalMs, 1_000);
  equal(settings.broadcastTimeoutMs, 1_000);
});

Deno.test("resolveConfig() resolves addresses, key, level and profile", async () => {
  const { config, notices } = await resolve({
    interfaceName: "eth0",
    bind: "0.0.0.0:0",
    advertise: "name",
    encryptKey: KEY,
    logLevel: "wArN",
    profile: "wan",
  }, { interfaces: [ETH], hosts: { name: ["fd00::1", "192.0.2.1"] } });
  deepEqual(config.bind, { host: "10.0.0.1", port: 0 });
  deepEqual(config.advertise, { host: "192.0.2.1", port: 7946 });
  equal(config.encryptKey?.length, 16);
  equal(config.logLevel, LogLevel.warn);
  equal(config.profile, "wan");
  equal(notices.length, 1);
  match(notices[0]!, /^Using interface 'eth0' address '10\.0\.0\.1'$/);
});

Deno.test("resolveConfig() takes timings from the profile, unless they are set", async () => {
  const timings = async (flags: CommandLine) => Object.values((await resolve(flags)).config.live).slice(0, 5);
  deepEqual(await timings({}), [1_000, 500, 4, 200, 3]);
  deepEqual(await timings({ profile: "wan" }), [5_000, 3_000, 6, 500, 4]);
  const all = {
    probeIntervalMs: 2_000,
    probeTimeoutMs: 900,
    suspicionMult: 5,
    gossipIntervalMs: 50,
    gossipNodes: 6,
  };
  deepEqual(await timings(all), [2_000, 900, 5, 50, 6]);
  // Without a value, the timeout becomes shorter with the interval, but not longer.
  deepEqual((await timings({ probeIntervalMs: 200 })).slice(0, 2), [200, 100]);
  deepEqual((await timings({ probeIntervalMs: 9_000 })).slice(0, 2), [9_000, 500]);
});

Deno.test("resolveConfig() suggests -iface if the bind address names an interface and cannot be resolved", async () => {
  const world = { interfaces: [ETH, { ...ETH, host: "10.0.0.2", label: "eth0:1" }], bareInterfaces: ["wg0"] };
  const advice = (name: string) =>
    `. ${name} is a network interface. Remove it from the bind address, and use -iface=${name} ` +
    "('interface' in a config file)";
  const cases = [
    ["eth0", `lookup eth0: no such host${advice("eth0")}`],
    ["eth0:7947", `lookup eth0: no such host${advice("eth0")}`],
    ["eth0:1", `lookup eth0: no such host${advice("eth0:1")}`],
    ["wg0", `lookup wg0: no such host${advice("wg0")}`],
    ["eth1", "lookup eth1: no such host"],
  ] as const;
  for (const [bind, text] of cases) {
    await rejects(resolve({ bind }, world), {
      name: "ConfigError",
      message: `Invalid bind address: ${text}`,
    });
  }
  const followed = await resolve({ bind: ":7947", interfaceName: "eth0" }, world);
  deepEqual(followed.config.bind, { host: "10.0.0.1", port: 7947 });
});

Deno.test("resolveConfig() treats a bind address as a host name even if an interface has the same name", async () => {
  const world = { interfaces: [ETH], hosts: { eth0: ["10.0.0.9"] } };
  const { config, notices } = await resolve({ bind: "eth0" }, world);
  deepEqual([config.bind, notices], [{ host: "10.0.0.9", port: 7946 }, []]);
  await rejects(resolve({ bind: "eth0:99999" }, world), {
    message: "Invalid bind address: address 99999: invalid port",
  });
});
