import { deepEqual, equal, throws } from "../../../support/assert.ts";
import { decodeConfig } from "../../../../lib/agent/config/config_decoder.ts";
import { readSettings } from "../../../../lib/agent/config/config_validate.ts";
import { FakePlatform, type FakeWorld } from "../../../support/fakes/platform.ts";

/** Reads a configuration file `/c`. @param readable the files that every user can read. */
function read(config: Record<string, unknown>, world: FakeWorld = {}, readable: readonly string[] = []) {
  const platform = new FakePlatform({ ...world, files: { "/c": JSON.stringify(config), ...world.files } });
  for (const path of readable) platform.files.worldReadable.add(path);
  const notices: string[] = [];
  const settings = readSettings({ configPaths: ["/c"] }, platform, (line) => notices.push(line));
  return { settings, notices };
}

Deno.test("readSettings() reads the key and the token from files, without the line end", () => {
  const files = { "/key": "a2V5\n", "/token": "\tsekret\r\n" };
  const { settings, notices } = read({ encrypt_key_file: "/key", rpc_auth_file: "/token" }, { files });
  equal(settings.encryptKey, "a2V5");
  equal(settings.access.find("sekret")?.name, "rpc_auth");
  deepEqual(notices, []);
});

Deno.test("readSettings() uses systemd's credentials, unless the configuration has a value", () => {
  const world = {
    env: { CREDENTIALS_DIRECTORY: "/run/credentials/serf.service" },
    files: {
      "/run/credentials/serf.service/encrypt_key": "a2V5",
      "/run/credentials/serf.service/rpc_auth": "sekret",
    },
  };
  const { settings } = read({}, world);
  equal(settings.encryptKey, "a2V5");
  equal(settings.access.find("sekret")?.role, "admin");
  deepEqual(settings.credentials, ["encrypt_key", "rpc_auth"]);
  const other = read({ encrypt_key: "b3RoZXI=" }, world).settings;
  equal(other.encryptKey, "b3RoZXI=");
  deepEqual(read({}, { env: { CREDENTIALS_DIRECTORY: "/empty" } }).settings.credentials, []);
  equal(read({}, { env: { CREDENTIALS_DIRECTORY: "/empty" } }).settings.encryptKey, "");
});

Deno.test("readSettings() gives each named token its role", () => {
  const { access } = read({
    rpc_auth: "all",
    read_tokens: { grafana: "g" },
    write_tokens: { deploy: "d" },
    admin_tokens: { alice: "a", bob: "b" },
  }).settings;
  const roles = ["all", "g", "d", "a", "b"].map((token) => {
    const { name, role } = access.find(token)!;
    return [name, role];
  });
  deepEqual(roles, [
    ["rpc_auth", "admin"],
    ["grafana", "read"],
    ["deploy", "write"],
    ["alice", "admin"],
    ["bob", "admin"],
  ]);
  equal(access.initial, undefined);
  equal(read({ read_tokens: { grafana: "g" } }).settings.access.initial, undefined, "rpc_auth is not needed");
});

Deno.test("readSettings() refuses ambiguous and missing secrets, and shows none of them", () => {
  const cases: readonly (readonly [config: Record<string, unknown>, message: string])[] = [
    [{ rpc_auth: "x", rpc_auth_file: "/c" }, "Set 'rpc_auth' or 'rpc_auth_file', not both"],
    [{ encrypt_key: "x", encrypt_key_file: "/c" }, "Set 'encrypt_key' or 'encrypt_key_file', not both"],
    [
      { encrypt_key_file: "/none" },
      "Error reading 'encrypt_key_file': open /none: no such file or directory",
    ],
    [{ rpc_auth_file: "/blank" }, "Error reading 'rpc_auth_file': /blank is empty"],
    [{ read_tokens: { a: "" } }, "The token 'a' is empty"],
    [{ read_tokens: { a: "x" }, admin_tokens: { a: "y" } }, "Two tokens have the name 'a'"],
    [{ read_tokens: { a: "x" }, write_tokens: { b: "x" } }, "The tokens 'a' and 'b' have the same value"],
    [{ rpc_auth: "x", write_tokens: { b: "x" } }, "The tokens 'rpc_auth' and 'b' have the same value"],
  ];
  for (const [config, message] of cases) {
    throws(() => read(config, { files: { "/blank": " \n" } }), { name: "ConfigError", message });
  }
});

Deno.test("decodeConfig() does not show a secret of a wrong type", () => {
  const cases: readonly (readonly [json: string, name: string])[] = [
    ['{"rpc_auth": 12345}', "rpc_auth"],
    ['{"encrypt_key": 12345}', "encrypt_key"],
    ['{"read_tokens": {"a[b]": 12345}}', "read_tokens[a[b]]"],
  ];
  for (const [json, name] of cases) {
    throws(() => decodeConfig(json), {
      message:
        `1 error(s) decoding:\n\n* '${name}' expected type 'string', got unconvertible type 'float64', ` +
        "value: '(secret)'",
    });
  }
});

Deno.test("readSettings() warns of files with secrets that every user can read", () => {
  const files = { "/key": "a2V5", "/keyring": "[]", "/token": "x" };
  const all = ["/c", ...Object.keys(files)];
  const warnings = (config: Record<string, unknown>) =>
    read(config, { files }, all).notices.map((line) =>
      /^Warning: .* can read .* in (\S+)\. Run: /.exec(line)?.[1]
    );
  deepEqual(warnings({ encrypt_key: "a2V5" }), ["/c"]);
  deepEqual(warnings({ write_tokens: { a: "x" } }), ["/c"]);
  deepEqual(warnings({ encrypt_key_file: "/key", rpc_auth_file: "/token" }), ["/key", "/token"]);
  deepEqual(warnings({ keyring_file: "/keyring" }), ["/keyring"]);
  deepEqual(warnings({ tags: { a: "b" } }), [], "a file without secrets");
});

Deno.test("readSettings() reports a credential that the agent's user cannot read", () => {
  const platform = new FakePlatform({ env: { CREDENTIALS_DIRECTORY: "/run/credentials/other.service" } });
  platform.files.stat = (path) => {
    throw new Error(`stat ${path}: permission denied`);
  };
  throws(() => readSettings({}, platform, () => {}), {
    name: "ConfigError",
    message:
      "Error reading 'encrypt_key_file': stat /run/credentials/other.service/encrypt_key: permission denied",
  });
});
