/** The error messages are those of HashiCorp's agents 0.9.4 and 0.10.1 for the same files. */
import { deepEqual, equal, throws } from "../../../support/assert.ts";
import { checkFiles } from "../../../../lib/daemon/validate/config_faults.ts";
import { decodeConfig } from "../../../../lib/agent/config/config_decoder.ts";
import { readConfigFiles, readConfigPaths } from "../../../../lib/agent/config/config_file.ts";
import { FakeFiles, FakePlatform } from "../../../support/fakes/platform.ts";

const typed = (name: string, wanted: string, got: string, value: string) =>
  `* '${name}' expected type '${wanted}', got unconvertible type '${got}', value: '${value}'`;

/** Wrong types and keys: all errors of a file are reported together. */
const DECODING: readonly (readonly [json: string, complaints: readonly string[]])[] = [
  ['{"foo":1,"bar":2}', ["* '' has invalid keys: bar, foo"]],
  ['{"":1}', ["* '' has invalid keys: "]],
  ['{"Node_Name":"zz","node_name":"yy"}', ["* '' has invalid keys: Node_Name"]],
  ['{"protocol":"4"}', [typed("protocol", "int", "string", "4")]],
  ['{"protocol":true}', [typed("protocol", "int", "bool", "true")]],
  [
    '{"protocol":[1,"a",null,{"b":1.5}]}',
    [typed("protocol", "int", "[]interface {}", "[1 a <nil> map[b:1.5]]")],
  ],
  ['{"protocol":{"b":1.5,"a":"x"}}', [typed("protocol", "int", "map[string]interface {}", "map[a:x b:1.5]")]],
  ['{"role":true}', [typed("role", "string", "bool", "true")]],
  ['{"role":1.5}', [typed("role", "string", "float64", "1.5")]],
  ['{"role":1e21}', [typed("role", "string", "float64", "1e+21")]],
  ['{"role":123456789}', [typed("role", "string", "float64", "1.23456789e+08")]],
  ['{"role":123456}', [typed("role", "string", "float64", "123456")]],
  ['{"role":1000000}', [typed("role", "string", "float64", "1e+06")]],
  ['{"role":0.0001}', [typed("role", "string", "float64", "0.0001")]],
  ['{"role":1e-7}', [typed("role", "string", "float64", "1e-07")]],
  ['{"role":-0}', [typed("role", "string", "float64", "-0")]],
  ['{"role":[]}', [typed("role", "string", "[]interface {}", "[]")]],
  ['{"role":{}}', [typed("role", "string", "map[string]interface {}", "map[]")]],
  ['{"replay_on_join":"true"}', [typed("replay_on_join", "bool", "string", "true")]],
  ['{"replay_on_join":1}', [typed("replay_on_join", "bool", "float64", "1")]],
  ['{"disable_coordinates":1}', [typed("disable_coordinates", "bool", "float64", "1")]],
  ['{"retry_interval":5}', [typed("retry_interval", "string", "float64", "5")]],
  ['{"tags":[]}', ["* 'tags' expected a map, got 'slice'"]],
  ['{"tags":"x"}', ["* 'tags' expected a map, got 'string'"]],
  ['{"tags":true}', ["* 'tags' expected a map, got 'bool'"]],
  ['{"tags":3}', ["* 'tags' expected a map, got 'float64'"]],
  ['{"tags":{"b":2,"a":1,"c":{"d":1}}}', [
    typed("tags[a]", "string", "float64", "1"),
    typed("tags[b]", "string", "float64", "2"),
    typed("tags[c]", "string", "map[string]interface {}", "map[d:1]"),
  ]],
  ['{"event_handlers":"x"}', ["* 'event_handlers': source data must be an array or slice, got string"]],
  ['{"event_handlers":[{"x":1}],"start_join":[{"x":1}]}', [
    typed("start_join[0]", "string", "map[string]interface {}", "map[x:1]"),
  ]],
  ['{"start_join":{}}', ["* 'start_join': source data must be an array or slice, got map"]],
  ['{"join_command":["aws","s3cret"]}', [
    "* 'join_command' expected type 'string', got unconvertible type '[]interface {}', value: '(secret)'",
  ]],
  ['{"retry_join":3}', ["* 'retry_join': source data must be an array or slice, got float64"]],
  ['{"event_handlers":[1,true]}', [
    typed("event_handlers[0]", "string", "float64", "1"),
    typed("event_handlers[1]", "string", "bool", "true"),
  ]],
  ['{"protocol":"4","role":3,"zzz":1}', [
    "* '' has invalid keys: zzz",
    typed("protocol", "int", "string", "4"),
    typed("role", "string", "float64", "3"),
  ]],
  // HashiCorp's agents accept these values, and convert them to other numbers.
  ['{"protocol":99999999999999999999,"retry_max_attempts":-1e19}', [
    "* 'protocol' is out of range: 1e+20",
    "* 'retry_max_attempts' is out of range: -1e+19",
  ]],
  // 0.10.2 introduced these keys. The messages are worded as in 0.10.1.
  ['{"mdns":[]}', ["* 'mdns' expected a map, got 'slice'"]],
  ['{"mdns":{"interface":1,"x":2}}', [
    "* 'mdns' has invalid keys: x",
    typed("mdns.interface", "string", "float64", "1"),
  ]],
];

/** Other errors: only the first one is reported. */
const OTHER_FAULTS: readonly (readonly [json: string, message: string])[] = [
  ["", "EOF"],
  ["{", "unexpected EOF"],
  ["[]", "'' expected a map, got 'slice'"],
  ['"x"', "'' expected a map, got 'string'"],
  ["3", "'' expected a map, got 'float64'"],
  ["true", "'' expected a map, got 'bool'"],
  ['{"retry_interval":"abc"}', 'time: invalid duration "abc"'],
  ['{"retry_interval":"5"}', 'time: missing unit in duration "5"'],
  ['{"tombstone_timeout":"1x"}', 'time: unknown unit "x" in duration "1x"'],
];

Deno.test("decodeConfig() reports wrong keys and types as HashiCorp's agent does", () => {
  for (const [json, complaints] of DECODING) {
    const message = `${complaints.length} error(s) decoding:\n\n${complaints.join("\n")}`;
    throws(() => decodeConfig(json), { message }, json);
  }
});

Deno.test("decodeConfig() reports a value of the wrong type, however deeply it is nested", () => {
  const depth = 9_000;
  const lists = "[".repeat(depth) + "]".repeat(depth);
  const maps = '{"a":'.repeat(depth) + "1" + "}".repeat(depth);
  const shownMaps = "map[a:".repeat(depth) + "1" + "]".repeat(depth);
  const message = (type: string, value: string) =>
    `1 error(s) decoding:\n\n${typed("role", "string", type, value)}`;
  throws(() => decodeConfig(`{"role":${lists}}`), { message: message("[]interface {}", lists) });
  throws(() => decodeConfig(`{"role":${maps}}`), { message: message("map[string]interface {}", shownMaps) });
});

Deno.test("decodeConfig() reports other errors one at a time", () => {
  for (const [json, message] of OTHER_FAULTS) throws(() => decodeConfig(json), { message }, json);
});

Deno.test("decodeConfig() reads every type of option", () => {
  deepEqual(
    decodeConfig(JSON.stringify({
      node_name: "a",
      tags: { dc: "east", empty: null },
      protocol: 4.7,
      leave_on_terminate: true,
      start_join: ["x", null],
      event_handlers: ["x", { command: "y" }],
      retry_interval: "1m30s",
      broadcast_timeout: "",
    })),
    {
      nodeName: "a",
      tags: new Map([["dc", "east"], ["empty", ""]]),
      protocol: 4,
      leaveOnTerminate: true,
      startJoin: ["x", ""],
      eventHandlers: ["x", { command: "y" }],
      retryIntervalMs: 90_000,
      broadcastTimeoutMs: 0,
    },
  );
});

Deno.test("decodeConfig() accepts keys in any case, null for unset, and keys without effect", () => {
  deepEqual(decodeConfig('{"NODE_NAME":"a","Mdns":{"DISABLE_IPV4":true}}'), {
    nodeName: "a",
    mdnsDisableIpv4: true,
  });
  deepEqual(decodeConfig('{"protocol":null,"tags":null,"mdns":null,"validate_node_names":null}'), {});
  deepEqual(decodeConfig("null"), {});
  deepEqual(
    decodeConfig(
      '{"disable_coordinates":true,"enable_compression":false,"validate_node_names":true,"MsgpackUseNewTimeFormat":true}',
    ),
    { disableCoordinates: true, enableCompression: false, validateNodeNames: true, msgpackNewTime: true },
  );
});

Deno.test("readConfigPaths() reads files and directories in the order given", () => {
  const files = new FakeFiles({
    "/first.json": '{"node_name":"first","start_join":["1"]}',
    "/d/b.json": '{"node_name":"b","start_join":["3"]}',
    "/d/B.json": '{"node_name":"B","start_join":["2"]}',
    "/d/c.serf": '{"node_name":"c"}',
    "/d/x.txt": "garbage",
    "/d/sub.json/z.json": "garbage",
  });
  const notices: string[] = [];
  deepEqual(readConfigPaths(["/first.json", "/d/"], files, (text) => notices.push(text)), {
    nodeName: "c",
    startJoin: ["1", "2", "3"],
  });
  deepEqual(notices, ["Using the configuration file '/d/c.serf'"]);
  equal(readConfigPaths(["/d", "/first.json"], files, () => {}).nodeName, "first");
});

Deno.test("readConfigPaths() reports the file that cannot be read or decoded", () => {
  const files = new FakeFiles({ "/d/l.json": '{"q":1}', "/e/sub/x": "" });
  const cases: readonly (readonly [path: string, message: string])[] = [
    ["/none", "Error reading '/none': open /none: no such file or directory"],
    ["", "Error reading '': open : no such file or directory"],
    ["/d", "Error decoding '/d/l.json': 1 error(s) decoding:\n\n* '' has invalid keys: q"],
    ["/d/", "Error decoding '/d/l.json': 1 error(s) decoding:\n\n* '' has invalid keys: q"],
  ];
  for (const [path, message] of cases) throws(() => readConfigPaths([path], files, noWarning), { message });
  deepEqual(readConfigPaths(["/e"], files, () => {}), {}, "directories inside are not looked at");
});

Deno.test("readConfigPaths() does not read files of other programs in a directory", () => {
  const files = new FakeFiles({
    "/d/._a.json": "\0\x05\x16\x07",
    "/d/.#a.json": "somebody@host.123",
    "/d/.hidden.json": '{"node_name":"hidden"}',
    "/d/local.serf": "alive: web1 10.0.0.1:7946\nclock: 4\n",
    "/d/left.serf": "leave\n",
    "/d/history.json": 'serf-history 1\n[1,"started",""]\n',
    "/d/history.serf": "serf-history 1\n",
    "/d/new.serf": "",
    "/d/lost.serf": "\0\0\n",
  });
  deepEqual(readConfigPaths(["/d"], files, noWarning), { nodeName: "hidden" });
  const skipped = readConfigFiles("/d", files).filter((found) => "skipped" in found);
  deepEqual(skipped.map(({ file, skipped }) => `${file}: ${skipped}`), [
    "/d/.#a.json: not read, because it belongs to another program",
    "/d/._a.json: not read, because it belongs to another program",
    "/d/history.json: not read, because it is a history file",
    "/d/history.serf: not read, because it is a history file",
    "/d/left.serf: not read, because it is a snapshot",
    "/d/local.serf: not read, because it is a snapshot",
    "/d/lost.serf: not read, because it is empty",
    "/d/new.serf: not read, because it is empty",
  ]);
  files.set("/d/\udce9.json", '{"encrypt_key":"x"}');
  throws(() => readConfigPaths(["/d"], files, noWarning), {
    message: "Error reading '/d/\udce9.json': its name is not UTF-8. Rename the file",
  });
});

Deno.test("readConfigPaths() and 'serf validate' give the same warning when a config file is skipped because of its name", async () => {
  const rename = "not read, because its name must end in .json or .serf, in lowercase. Rename the file";
  const cases: readonly (readonly [files: Record<string, string>, warnings: string[]])[] = [
    [{ "/d/serf.conf": "{}" }, ["/d: has no *.json or *.serf file"]],
    [{ "/d/KEY.JSON": "{}", "/d/a.json": "{}" }, [`/d/KEY.JSON: ${rename}`]],
    [{ "/d/a.json.txt": "{}" }, [`/d/a.json.txt: ${rename}`]],
    [{ "/d/a.json": "{}", "/d/a.json.dpkg-old": "{}", "/d/README.txt": "" }, []],
  ];
  for (const [contents, warnings] of cases) {
    const notices: string[] = [];
    const platform = new FakePlatform({ files: contents });
    readConfigPaths(["/d"], platform.files, (text) => notices.push(text));
    deepEqual(notices, warnings.map((text) => `Warning: ${text}`));
    const findings = (await checkFiles(["/d"], platform)).findings.map(({ file, text }) =>
      `${file}: ${text}`
    );
    deepEqual(findings, warnings);
  }
});

Deno.test("readConfigPaths() does not warn of a directory that has only the package's example, or a snapshot", () => {
  for (const [path, text] of [["/d/serf.json.example", "{}"], ["/d/local.serf", "clock: 4\n"]] as const) {
    readConfigPaths(["/d"], new FakeFiles({ [path]: text }), noWarning);
  }
});

Deno.test("readConfigPaths() reads each file once, because it can be a pipe", () => {
  const files = new FakeFiles({ "/d/a.serf": '{"node_name":"a"}', "/d/b.json": "{}", "/c": "{}" });
  const read: string[] = [];
  const readText = files.readText.bind(files);
  files.readText = (path) => {
    read.push(path);
    return readText(path);
  };
  readConfigPaths(["/d", "/c"], files, () => {});
  deepEqual(read, ["/d/a.serf", "/d/b.json", "/c"]);
});

const REMEDY = "Remove this text, or move it into the object";

Deno.test("readConfigPaths() rejects a file in which a key or token setting would be ignored", () => {
  const cases: readonly (readonly [json: string, refusal: string])[] = [
    [
      '{"node_name":"a"},"encrypt_key":"SECRET"}',
      `/c:1: the text starting at line 1, column 18 has no effect, because the JSON object ends before it: 'encrypt_key'. ${REMEDY}`,
    ],
    [
      '{"node_name":"a"}\n{"Keyring_File":"/k"}\n',
      `/c:2: the text starting at line 2, column 1 has no effect, because the JSON object ends before it: 'keyring_file'. ${REMEDY}`,
    ],
    ...[
      "{'encrypt_key':'SECRET'}",
      '{encrypt_key:"SECRET"}',
      '{"encrypt":"SECRET"}',
      '{"encryptKey":"SECRET"}',
      "encrypt_key = SECRET",
      "encrypt_key = //SECRET",
      '# the key:\n{"encrypt_key":"//SECRET"}',
      "{\u201cencrypt_key\u201d: \u201cSECRET\u201d}",
    ].map((rest): [json: string, refusal: string] => [
      `{"log_level":"info"}\n${rest}`,
      `/c:2: the text starting at line 2, column 1 has no effect, because the JSON object ends before it: 'encrypt_key'. ${REMEDY}`,
    ]),
    ['{"rpc_auth":"SECRET",\n"rpc_auth":""}', "/c:1: rpc_auth: has no effect, because line 2 sets it again"],
    [
      '{"read_tokens":{"a":"SECRET"},\n"read_tokens":{}}',
      "/c:1: read_tokens: has no effect, because line 2 sets it again",
    ],
  ];
  for (const [json, message] of cases) {
    throws(() => readConfigPaths(["/c"], new FakeFiles({ "/c": json }), noWarning), { message }, json);
  }
});

Deno.test("readConfigPaths() stops after 50 warnings, and still refuses a secret that is lost after them", () => {
  const repeated = '"log_level":"info",\n'.repeat(1_001);
  const notices: string[] = [];
  const read = (rest: string) =>
    readConfigPaths(["/c"], new FakeFiles({ "/c": `{${repeated}${rest}}` }), (text) => notices.push(text));
  read('"encrypt_key":""');
  equal(notices.length, 51);
  equal(notices[0], "Warning: /c:1002: encrypt_key: is empty, so it has no effect. Set it, or remove it");
  equal(notices[50], "Warning: /c:50: 1001 parts of this file have no effect, of which 50 are shown");
  throws(() => read('"rpc_auth":"SECRET",\n"rpc_auth":""'), { message: /1002: rpc_auth: has no effect/ });
});

Deno.test("readConfigPaths() only warns about ignored text if no key or token is lost", () => {
  const cases: readonly (readonly [json: string, warning: string])[] = [
    [
      '{"node_name":"a"}}',
      `/c:1: the text starting at line 1, column 18 has no effect, because the JSON object ends before it. ${REMEDY}`,
    ],
    [
      '{"encrypt_key":"x"}\n{\'encrypt_key\':\'x\', "encrypt_key_file": ""}',
      `/c:2: the text starting at line 2, column 1 has no effect, because the JSON object ends before it. ${REMEDY}`,
    ],
    ...[
      "# encrypt: the key comes from the vault",
      "// rpc_auth: none",
      "/* keyring-file: not used,\nencrypt_key: neither */",
      "}, # encrypt_key: none",
    ].map((comment): [json: string, warning: string] => [
      `{"node_name":"a"}\n${comment}\n`,
      `/c:2: the text starting at line 2, column 1 has no effect, because the JSON object ends before it. ${REMEDY}`,
    ]),
    ...['"encrypt_key":""', '"rpc_auth":""', '"Keyring_File":null', '"read_tokens":{ }'].map((
      pair,
    ): [json: string, warning: string] => [
      `{"tags":{"rpc_auth":""},\n${pair}}`,
      `/c:2: ${pair.split('"')[1]}: is empty, so it has no effect. Set it, or remove it`,
    ]),
    ['{"tags":{"a":"1",\n"a":"2"}}', "/c:1: tags.a: has no effect, because line 2 sets it again"],
    [
      '{"encrypt_key":"x",\n"encrypt_key":"x"}',
      "/c:1: encrypt_key: has no effect, because line 2 sets it again",
    ],
  ];
  for (const [json, warning] of cases) {
    const notices: string[] = [];
    readConfigPaths(["/c"], new FakeFiles({ "/c": json }), (text) => notices.push(text));
    deepEqual(notices, [`Warning: ${warning}`], json);
  }
  readConfigPaths(
    ["/c"],
    new FakeFiles({ "/c": '{"tags":{"a":"1"},"mdns":{"interface":"a"}}\n\n' }),
    noWarning,
  );
});

Deno.test("decodeConfig() keeps tags of any name", () => {
  const { tags } = decodeConfig('{"tags":{"constructor":"a","prototype":"b","__proto__":"c","":"d"}}');
  deepEqual([...tags!], [["constructor", "a"], ["prototype", "b"], ["__proto__", "c"], ["", "d"]]);
});

function noWarning(path: string): never {
  throw new Error(`a warning about ${path}`);
}
