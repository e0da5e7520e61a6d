import { deepEqual, equal, match } from "../../../support/assert.ts";
import { checkFiles } from "../../../../lib/daemon/validate/config_faults.ts";
import { runCli } from "../../../../lib/cli/all_commands.ts";
import { resolveHost } from "../../../../lib/platform/deno_host.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

const KEY = btoa("0123456789abcdef");

const findFaults = async (paths: string[], platform: FakePlatform, isRollback = false) =>
  (await checkFiles(paths, platform, isRollback ? "rollback" : undefined)).findings;

/** The findings in one file `/c.json`, or in the given files, as `F LINE KEY: TEXT`; with `W` for a warning. */
async function findings(
  files: string | Record<string, string>,
  worldReadable: string[] = [],
  isRollback = false,
): Promise<string[]> {
  const all = typeof files === "string" ? { "/c.json": files } : files;
  const platform = new FakePlatform({ files: all });
  platform.shellFault = new Error("no shell");
  for (const path of worldReadable) platform.files.worldReadable.add(path);
  const found = await findFaults(
    Object.keys(all).filter((path) => /c\.|d\//.test(path)),
    platform,
    isRollback,
  );
  return found.map(({ line, key, text, isWarning }) => `${isWarning ? "W" : "F"} ${line} ${key}: ${text}`);
}

Deno.test("checkFiles() finds nothing in a valid configuration", async () => {
  const valid = {
    node_name: "a",
    tags: { role: "web" },
    log_level: "warn",
    event_handlers: ["user:deploy=x", "y"],
    discover: "x",
    mdns: { disable_ipv4: true },
    snapshot_path: "/s",
    rejoin_after_leave: true,
  };
  const files = { "/c.serf": JSON.stringify(valid), "/d/a.json": JSON.stringify({ encrypt_key: KEY }) };
  deepEqual(await findings(files), []);
  deepEqual(await findings("null"), []);
});

Deno.test("checkFiles() looks up each host name once", async () => {
  const names = { bind: "a.test", advertise: "a.test:7000", rpc_addr: "b.test:7373", http_addr: "b.test:80" };
  const platform = new FakePlatform({
    files: { "/c.serf": JSON.stringify({ ...names, node_name: "a", log_level: "warn", discover: "x" }) },
  });
  const lookups: string[] = [];
  platform.resolveHost = (name) => {
    lookups.push(name);
    return name === "a.test" ? Promise.resolve(["10.0.0.1"]) : Promise.reject(new Error("no such host"));
  };
  const texts = (await findFaults(["/c.serf"], platform)).filter(({ isWarning }) => isWarning !== true);
  deepEqual(texts.map(({ key }) => key), ["rpc_addr", "http_addr"]);
  deepEqual(lookups.sort(), ["a.test", "b.test"]);
});

Deno.test("checkFiles() accepts a Unix socket for RPC", async () => {
  deepEqual(await findings({ "/c.serf": '{"rpc_addr": "unix:/run/serf/rpc.sock"}' }), []);
});

Deno.test("checkFiles() only warns of a wrong value that a later file overrides", async () => {
  const files = { "/d/1.json": '{"log_level": "loud"}', "/d/2.json": '{"log_level": "info"}' };
  deepEqual((await findings(files)).map((line) => line.slice(0, 13)), ["W 1 log_level"]);
});

Deno.test("checkFiles() reports all errors at once, with line numbers", async () => {
  const text = `{
  "retry_jion": ["x"],
  "log_level": "loud", "profile": "fast",
  "event_handlers": [
    "user:deploy=x",
    "foo=y", 3
  ],
  "mdns": {
    "disable_ip4": true
  },
  "tags": {
    "a": 1
  },
  "retry_interval": "5",
  "Protocol": 9
}`;
  deepEqual(
    await findings(text),
    [
      "F 2 retry_jion: unknown key. Did you mean 'retry_join'?",
      "F 3 profile: Unknown profile: fast",
      "F 3 log_level: Invalid log level: LOUD. Valid log levels are: [TRACE DEBUG INFO WARN ERR]",
      "F 6 event_handlers[2]: must be a string",
      "F 9 mdns.disable_ip4: unknown key. Did you mean 'mdns.disable_ipv4'?",
      "F 12 tags[a]: must be a string",
      'F 14 retry_interval: "5" has no unit. For seconds, write "5s"',
      "F 15 protocol: Protocol version '9' too high. Must be in range: [2, 5]",
    ].toSorted((a, b) => Number(a.split(" ")[1]) - Number(b.split(" ")[1])),
  );
});

Deno.test("checkFiles() reports the errors that would stop an agent from starting", async () => {
  const cases: readonly (readonly [json: string, finding: string])[] = [
    ['{"event_handlers":["a","foo=b"]}', "event_handlers[1]: Invalid event script: Event 'foo' invoking 'b'"],
    [
      '{"event_handlers":[{"command":"a","evnts":["user"]}]}',
      "event_handlers[0]: Invalid event handler 'a': unknown key 'evnts'. Did you mean 'events'?",
    ],
    [
      '{"reconnect_timeout_by_tag":{"role=pod":"5m","role":"1h"}}',
      "reconnect_timeout_by_tag: Invalid reconnect_timeout_by_tag: 'role' is not TAG=VALUE, such as 'role=pod'",
    ],
    ['{"http_addr":"x"}', "http_addr: Invalid HTTP address: listen tcp: address x: missing port in address"],
    ['{"bind":"::1"}', "bind: Invalid bind address: address ::1: too many colons in address"],
    ['{"advertise":"::1"}', "advertise: Invalid advertise address: address ::1: too many colons in address"],
    [
      '{"advertise":":7946"}',
      'advertise: Failed to get final advertise address: Failed to parse advertise address "<nil>"',
    ],
    ['{"discover":"a..b"}', "discover: the cluster name does not fit in a DNS name: a..b"],
    ['{"rpc_addr":"x"}', "rpc_addr: Invalid RPC address: listen tcp: address x: missing port in address"],
    ['{"interface":"eth9"}', "interface: Invalid network interface: route ip+net: no such network interface"],
    [
      '{"encrypt_key":"YWJj"}',
      "encrypt_key: Failed to create memberlist: key size must be 16, 24 or 32 bytes",
    ],
    [
      '{"user_event_size_limit":10000}',
      "user_event_size_limit: user event size limit exceeds limit of 9216 bytes",
    ],
    ['{"tags":{"a":"' + "x".repeat(600) + '"}}', "tags: Encoded length of tags exceeds limit of 512 bytes"],
    [
      '{"enable_syslog":true,"syslog_facility":"x"}',
      "syslog_facility: Syslog setup failed: invalid syslog facility: X",
    ],
    ['{"keyring_file":"/k"}', "keyring_file: stat /k: no such file or directory"],
    ['{"tags":{"a":"b"},"tags_file":"/t"}', "tags_file: Tags config not allowed while using tag files"],
    [
      `{"keyring_file":"/d","encrypt_key":"${KEY}"}`,
      "keyring_file: Encryption key not allowed while using a keyring",
    ],
  ];
  for (const [json, finding] of cases) {
    const faults = (await findings({ "/c.serf": json })).filter((line) => line.startsWith("F"));
    deepEqual(faults, [`F 1 ${finding}`], json);
  }
});

Deno.test("checkFiles() reports a syntax error with its line, and goes on with the next file", async () => {
  deepEqual(await findings({ "/d/a.json": '{\n"bind":\n}', "/d/b.json": "{\n\n", "/d/c.json": '{"x":1}' }), [
    "F 3 undefined: invalid character '}' looking for beginning of value",
    "F 3 undefined: the file ends before the JSON value is complete",
    "F 1 x: unknown key",
  ]);
  const platform = new FakePlatform();
  deepEqual(await findFaults(["/none"], platform), [
    { file: "/none", text: "Error reading '/none': open /none: no such file or directory" },
  ]);
});

Deno.test("checkFiles() explains common mistakes, and how to fix them", async () => {
  const cases: readonly (readonly [json: string, finding: string])[] = [
    ["", "F undefined undefined: the file is empty"],
    ['{\n"bind": "10.0.0.1",\n}', "F 2 undefined: remove the trailing comma"],
    ['{"tags": {"a": "b",}}', "F 1 undefined: remove the trailing comma"],
    [
      '{"retry_interval":"1d"}',
      'F 1 retry_interval: "1d" is not a duration. The units are h, m, s and ms, as in "1m30s"',
    ],
    ['{"encrypt_key":""}', "W 1 encrypt_key: is empty, so it has no effect. Set it, or remove it"],
    ['{"retry_interval":"5 s"}', 'F 1 retry_interval: "5 s" must not contain spaces'],
    // Options that have no effect are not suggested, whether by spelling or by suffix.
    ['{"disable_coordinate":true}', "F 1 disable_coordinate: unknown key"],
    ['{"compression":false}', "F 1 compression: unknown key"],
    ['{"join":["a"]}', "F 1 join: unknown key. Did you mean 'start_join'?"],
    ['{"snapshot":"/s"}', "F 1 snapshot: unknown key. Did you mean 'snapshot_path'?"],
    ['{"encrypt":"x"}', "F 1 encrypt: unknown key. Did you mean 'encrypt_key'?"],
    ['{"event-handler":["x"]}', "F 1 event-handler: unknown key. Did you mean 'event_handlers'?"],
    [
      '{"disable_compression":true}',
      "F 1 disable_compression: unknown key. Use the flag -disable-compression",
    ],
    [
      '{"event_handlers":["member-failed"]}',
      "W 1 event_handlers[0]: 'member-failed' looks like a filter without a command. Write member-failed=COMMAND",
    ],
    [
      '{"event_handlers":["user:greet"]}',
      "W 1 event_handlers[0]: 'user:greet' looks like a filter without a command. Write user:greet=COMMAND",
    ],
    ['{"event_handlers":[""]}', "W 1 event_handlers[0]: an empty event handler has no effect"],
    ...["user:deploy ./x.sh a", "member-join /x", "member-join,user /x", "* /x"].map((
      spec,
    ): [json: string, finding: string] => [
      `{"event_handlers":["${spec}"]}`,
      `W 1 event_handlers[0]: '${spec}' has no equals sign after the filter. Write ${spec.replace(" ", "=")}`,
    ]),
    [
      '{"event_handlers":["user:deploy ./x.sh --a=b"]}',
      "W 1 event_handlers[0]: the filter 'user:deploy ./x.sh --a' has a space, so it matches only events with a space in their name",
    ],
    [
      '{"event_handlers":["user:greet="]}',
      "W 1 event_handlers[0]: 'user:greet=' has no command after the equals sign",
    ],
    [
      '{"event_handlers":["user:deploy = /x"]}',
      "W 1 event_handlers[0]: the filter 'user:deploy ' has a space, so it matches only events with a space in their name",
    ],
  ];
  for (const [json, finding] of cases) deepEqual(await findings(json), [finding], json);
  for (const json of ['{"profile":"LAN"}', '{"event_handlers":["*","/x","user:my event=/x","userdel x"]}']) {
    deepEqual(await findings(json), [], json);
  }
});

Deno.test("checkFiles() warns of files that the user of the service cannot use, with a command that corrects it", async () => {
  const path = "/etc/serf/c.json";
  const token = "/srv/token";
  const keyring = "/var/lib/serf/keyring.json";
  const platform = new FakePlatform({
    files: {
      [path]: `{"rpc_auth_file":"${token}","keyring_file":"${keyring}"}`,
      [token]: "x",
      [keyring]: `["${KEY}"]`,
      "c.json": "{}",
      "/c": "{}",
    },
  });
  const { files } = platform;
  for (const each of [`read ${path}`, "enter /srv", `write ${keyring}`, "read /c"]) files.forbidden.add(each);
  const cures = async (paths: string[]) =>
    (await findFaults(paths, platform)).flatMap(({ file, text, isWarning }) => {
      const cure = /the user _serf cannot (.*)\. If .* run: (.*)$/.exec(text);
      return cure === null ? [] : [[file, cure[1], cure[2], isWarning]];
    }).toSorted();
  deepEqual(await cures([path, "/c"]), [
    [path, "read it", `chgrp _serf '${path}' && chmod g+r '${path}'`, true],
    [token, "enter its directory", "chgrp _serf '/srv' && chmod g+rx '/srv'", true],
    [keyring, "write it", `chown _serf '${keyring}' && chmod u+rw '${keyring}'`, true],
  ]);
  files.directory = "/etc/serf/";
  deepEqual(await cures(["c.json"]), [
    ["c.json", "read it", `chgrp _serf '${path}' && chmod g+r '${path}'`, true],
  ]);
});

Deno.test("checkFiles() says what to change so that HashiCorp's agent has the key and the token after a rollback", async () => {
  const write = (key: string) => `Before a rollback, set '${key}' in a .json file instead`;
  const refused = "HashiCorp's agent will not start with this setting.";
  const ignored =
    "HashiCorp's agent does not read .serf files in a directory, so it would start without this setting.";
  const secret = { "/key": KEY };
  const cases: readonly (readonly [file: string, json: string, finding: string])[] = [
    ["/c.json", '{"encrypt_key_file":"/key"}', `encrypt_key_file: ${refused} ${write("encrypt_key")}`],
    ["/c.json", '{"read_tokens":{"a":"b"}}', `read_tokens: ${refused} ${write("rpc_auth")}`],
    [
      "/c.json",
      '{"allowed_networks":["::/0"]}',
      `allowed_networks[0]: ${refused} Remove it before a rollback`,
    ],
    ["/c.json", '{"rpc_addr":"unix:///run/serf.sock"}', `rpc_addr: ${refused} Remove it before a rollback`],
    [
      "/c.json",
      '{"retry_join":["10.0.0.2","_serf._tcp.example.com"]}',
      "retry_join[1]: HashiCorp's agent cannot resolve this name. Replace it with addresses before a rollback",
    ],
    ["/c.serf", `{"encrypt_key":"${KEY}"}`, `encrypt_key: ${ignored} ${write("encrypt_key")}`],
    ["/c.serf", '{"rpc_auth":"x"}', `rpc_auth: ${ignored} ${write("rpc_auth")}`],
    ["/c.serf", '{"encrypt_key_file":"/key"}', `encrypt_key_file: ${ignored} ${write("encrypt_key")}`],
  ];
  for (const [file, json, finding] of cases) {
    deepEqual(await findings({ ...secret, [file]: json }, [], true), [`W 1 ${finding}`], json);
    const isLost = finding.includes(ignored);
    deepEqual(await findings({ ...secret, [file]: json }), isLost ? [`W 1 ${finding}`] : [], json);
  }
  deepEqual(await findings({ "/c.serf": '{"read_tokens":{"a":"b"}}', "/d/a.json": '{"rpc_auth":"x"}' }), []);
});

Deno.test("checkFiles() reports addresses that an agent can never join", async () => {
  const find = async (json: string) => {
    const platform = new FakePlatform({ files: { "/c.json": json } });
    platform.resolveHost = resolveHost;
    return (await findFaults(["/c.json"], platform)).map(({ key, text, isWarning }) =>
      `${isWarning ? "W" : "F"} ${key}: ${text}`
    );
  };
  const octal = "lookup 127.0.0.010: not an IP address. Did you mean 127.0.0.10?";
  const short = "lookup 10.0.5: not an IP address. An IPv4 address has four numbers from 0 to 255";
  deepEqual(await find('{"retry_join":["127.0.0.010"]}'), [`W retry_join[0]: ${octal}`]);
  deepEqual(await find('{"start_join":["10.0.5"]}'), [`F start_join[0]: ${short}`]);
  deepEqual(await find('{"start_join":["web1.example","10.0.5:7946"]}'), [`W start_join[1]: ${short}`]);
  deepEqual(await find('{"start_join":["10.0.0.1:99999"]}'), [
    'F start_join[0]: strconv.ParseUint: parsing "99999": value out of range',
  ]);
  deepEqual(await find('{"retry_join":["10.0.0.1, 10.0.0.2"]}'), [
    'W retry_join[0]: contains more than one address. Use a list: ["10.0.0.1", "10.0.0.2"]',
  ]);
  for (
    const text of ["provider=aws tag_key=serf", "label_selector=k8s.io/app provider=k8s", "provider=mdns"]
  ) {
    match(
      `${await find(JSON.stringify({ retry_join: [text] }))}`,
      /^W retry_join\[0\]: Consul's .* 'join_command'/,
    );
  }
  const valid = [
    "web1",
    "web1:7946",
    "1a.example.",
    "fd00::1",
    "[::1]:7946",
    "my node/10.0.0.1",
    "_serf._tcp.x",
    "127.1",
  ];
  const found = await find(JSON.stringify({ start_join: valid, retry_join: valid }));
  deepEqual(found, []);
});

Deno.test("checkFiles() reports a path through a link that an agent would not follow", async () => {
  const platform = new FakePlatform({ files: { "/c": '{"snapshot_path":"/s"}' } });
  platform.files.strayLinks.add("/s");
  const [finding] = await findFaults(["/c"], platform);
  deepEqual([finding?.key, finding?.text], [
    "snapshot_path",
    "open /s: the symbolic link belongs to another user",
  ]);
});

Deno.test("checkFiles() warns of world-readable secrets, corrected values, and settings that would break a rollback", async () => {
  const files = {
    "/c.json": `{"rpc_auth":"x","mdns":{"disable_ipv6":true},"event_handlers":["x",{"command":"x"}]}`,
    "/d/c.json": `{"keyring_file":"/k"}`,
    "/d/c.serf": `{"mdns":{"disable_ipv4":false},"retry_interval":"1ms"}`,
    "/k": `["${KEY}"]`,
  };
  deepEqual(await findings(files, ["/c.json", "/k"], true), [
    "W 1 rpc_auth: every user of this host can read the secret. Run: chmod o-r '/c.json'",
    "W 1 mdns.disable_ipv6: HashiCorp's agent before 0.10.2 will not start with this setting. " +
    "Remove it before a rollback",
    "W 1 event_handlers[1]: HashiCorp's agent will not start with this setting. Remove it before a rollback",
    "W 1 keyring_file: every user of this host can read the secrets in /k. Run: chmod o-r '/k'",
    "W 1 retry_interval: 'RetryInterval' is too low. Setting to 1s",
  ]);
  deepEqual(await findings('{"encrypt_key":""}', ["/c.json"]), [
    "W 1 encrypt_key: is empty, so it has no effect. Set it, or remove it",
  ]);
});

Deno.test("checkFiles() warns of fractional, negative and oversized numbers that are not used as written", async () => {
  const cases: readonly (readonly [json: string, finding: RegExp])[] = [
    ['{"gossip_nodes":2.5}', /^W 1 gossip_nodes: the fractional part of 2.5 .* the value is 2\./],
    ['{\n"Retry_Max_Attempts":15e-1}', /^W 2 Retry_Max_Attempts: the fractional part of 1.5 /],
    ['{"retry_max_attempts":-3}', /^W 1 retry_max_attempts: -3 is negative, so there is no limit/],
    ['{"suspicion_mult":-4}', /^W 1 suspicion_mult: -4 is negative, so it is ignored/],
    ['{"user_event_size_limit":-1}', /^W 1 user_event_size_limit: -1 is negative, so no message fits/],
    ['{"query_size_limit":61441}', /^W 1 query_size_limit: a size above 61440 bytes has no effect/],
    ['{"query_response_size_limit":1e6}', /^W 1 query_response_size_limit: a size above 65507 bytes/],
  ];
  for (const [json, finding] of cases) match((await findings(json)).join("\n"), finding);
  deepEqual(await findings('{"gossip_nodes":2.0,"query_size_limit":61440,"retry_max_attempts":1e2}'), []);
});

Deno.test("checkFiles() warns of rules for tags that look like a list or a pattern", async () => {
  const find = (rule: string) => findings(JSON.stringify({ reconnect_timeout_by_tag: { [rule]: "5m" } }));
  const lists = ["role=web,db", "role=web|db", "role=pod dc=east", "role=[a]", "a,b=c", "role='pod'"];
  for (const rule of [...lists, "role=pod-*", "role=^pod", "role=~pod", "role!=db", "role==pod"]) {
    match(
      (await find(rule)).join(),
      /^W 1 reconnect_timeout_by_tag: the rule .* is not read as a list or pattern/,
      rule,
    );
  }
  for (const rule of ["role=pod", "k8s.io/zone=eu-1.a", "role=", "os=Debian 12", "id=YQ=="]) {
    deepEqual(await find(rule), [], rule);
  }
});

Deno.test("checkFiles() warns of servers that other hosts could use without a token", async () => {
  const open = [["http_addr", "0.0.0.0:7380"], ["http_addr", "[::]:80"], ["http_addr", "10.0.0.1:80"], [
    "rpc_addr",
    ":7373",
  ]];
  for (const [key, address] of open) {
    const files = { "/d/1.json": `{"${key}":"${address}"}` };
    match((await findings(files)).join(), new RegExp(`^W 1 ${key}: these files set no token`));
    for (const later of ['{"read_tokens":{"a":"b"}}', '{"rpc_auth":"x"}', `{"${key}":"127.0.0.1:1"}`]) {
      deepEqual(await findings({ ...files, "/d/2.json": later }), [], later);
    }
  }
  deepEqual(await findings('{"http_addr":":7380","rpc_addr":"[::1]:7373"}'), []);
});

Deno.test("serf validate prints one line for each error, and fails if there is one", async () => {
  const run = async (json: string, args = ["-config-file=/c"]) => {
    const platform = new FakePlatform({ files: { "/c": json } });
    const code = await runCli(["validate", ...args], platform);
    return [code, platform.output];
  };
  deepEqual(await run("{}"), [0, "The configuration is valid.\n"]);
  deepEqual(await run('{"role":"x"}'), [
    0,
    "/c:1: warning: role: 'Role' has been replaced with 'Tags'\nThe configuration is valid.\n",
  ]);
  deepEqual(await run('{\n"bnd":1,\n"a\\u001b":2}'), [
    1,
    "/c:2: bnd: unknown key. Did you mean 'bind'?\n/c:3: a\\x1b: unknown key\n2 faults\n",
  ]);
  deepEqual(await run("{}", ["/c"]), [0, "The configuration is valid.\n"]);
  deepEqual((await run("[]", ["-config-dir=/none", "/c"]))[0], 1);
  deepEqual(await run("[]"), [
    1,
    "/c: '' expected a map, got 'slice'. Enclose the options in { and }\n1 fault\n",
  ]);
  equal((await run("{}", []))[0], 1);
  const platform = new FakePlatform({ files: { "/c.json": '{"label":"x"}' } });
  equal(await runCli(["validate", "-rollback", "/c.json"], platform), 0);
  match(platform.output, /^\/c.json:1: warning: label: HashiCorp's agent will not start/);
  const { files } = await checkFiles(["/none", "/c"], new FakePlatform({ files: { "/c": "{" } }));
  deepEqual(files, ["/c"], "the missing file is not counted");
});

Deno.test("checkFiles() gives one command for all state files that the service cannot write", async () => {
  const snapshot = "/var/lib/serf/snapshot";
  const platform = new FakePlatform({ files: { "/etc/serf/c.json": `{"snapshot_path":"${snapshot}"}` } });
  for (const suffix of [".events", ".extra", ".files"]) {
    platform.files.forbidden.add(`write ${snapshot}${suffix}`);
  }
  const paths = `'${snapshot}.events' '${snapshot}.extra' '${snapshot}.files'`;
  deepEqual((await findFaults(["/etc/serf/c.json"], platform)).map(({ text }) => text), [
    "the user _serf cannot write it or 2 other state files. If the service runs as this user, run: " +
    `chown _serf ${paths} && chmod u+rw ${paths} && chown -hR _serf '${snapshot}.files'`,
  ]);
});

Deno.test("checkFiles() finds the invalid items of a long list without validating each item separately", async () => {
  const networks = Array.from(
    { length: 2_000 },
    (_, i) => i % 1_000 === 7 ? "x" : `10.${i >> 8}.${i % 256}.0/24`,
  );
  const platform = new FakePlatform({ files: { "/c.json": JSON.stringify({ allowed_networks: networks }) } });
  let trials = 0;
  platform.hostname = () => `host${trials++}`;
  const keys = (await findFaults(["/c.json"], platform)).map(({ key }) => key);
  deepEqual(keys, ["allowed_networks[7]", "allowed_networks[1007]"]);
  equal(trials > 2 && trials < 60, true, `${trials} trials`);
});

Deno.test("checkFiles() limits the errors of a file and of a list, and says so", async () => {
  const words = Array.from({ length: 1_000 }, (_, i) => `word${i}`);
  const stray = await findings(JSON.stringify(Object.fromEntries(words.map((word) => [word, 1]))));
  deepEqual([stray.length, stray[0]], [51, "F undefined undefined: has 1000 errors, of which 50 are shown"]);
  const list = await findings(JSON.stringify({ allowed_networks: words }));
  equal(list.length, 51);
  match(list[50], /later items were not checked/);
});
