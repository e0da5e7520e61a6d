/** The agent and `serf validate` agree on which empty security options are errors. */
import { readSettings } from "../../../../lib/agent/config/config_validate.ts";
import { checkFiles, findingText } from "../../../../lib/daemon/validate/config_faults.ts";
import { deepEqual, equal, match } from "../../../support/assert.ts";
import { FakePlatform } from "../../../support/fakes/platform.ts";

const KEY = btoa("0123456789abcdef");

/** Returns the agent's error, or "". @param other a second config file, which is read later. */
async function errorOf(config: object, other = {}, flags = {}, env = {}): Promise<string> {
  const files = {
    "/a.serf": JSON.stringify(config),
    "/b.serf": JSON.stringify(other),
    "/secrets/encrypt_key": KEY,
    "/secrets/rpc_auth": "secret",
    "/keyring": JSON.stringify([KEY]),
  };
  const [platform, configPaths] = [new FakePlatform({ files, env }), ["/a.serf", "/b.serf"]];
  const errors: string[] = [];
  try {
    readSettings({ configPaths, ...flags }, platform, () => {});
  } catch (error) {
    errors.push(error.message);
  }
  const { findings } = await checkFiles(configPaths, platform, undefined, flags);
  deepEqual(findings.filter(({ isWarning }) => !isWarning).map(findingText), errors);
  return errors.join();
}

Deno.test("an empty security option is an error if nothing else gives its protection", async () => {
  const cases = [
    [{ encrypt_key_file: "" }, { rpc_auth: "secret" }, "gossip would not be encrypted"],
    [{ Encrypt_Key_File: null }, { encrypt_key: "" }, "gossip would not be encrypted"],
    [{ token_dir: "" }, { encrypt_key: KEY }, "could control the agent"],
    [{ read_tokens: {} }, {}, "could control the agent"],
    [{ write_tokens: null }, {}, "could control the agent"],
    [{ admin_tokens: {} }, {}, "could control the agent"],
    [{ rpc_auth_file: "" }, { token_dir: "/run/serf" }, "would not need a token"],
    [{ allowed_networks: [] }, { encrypt_key: KEY }, "every network would be allowed"],
  ];
  for (const [config, other, risk] of cases) {
    const expected = `^/a.serf:1: ${Object.keys(config)}: is empty, so .*${risk}\\. Set it, or remove it$`;
    match(await errorOf(config, other), new RegExp(expected));
  }
});

Deno.test("an empty security option is accepted if a file, a flag or a credential gives its protection", async () => {
  const credentials = { CREDENTIALS_DIRECTORY: "/secrets" };
  const cases = [
    [{ encrypt_key_file: "", encrypt_key: KEY }],
    [{ encrypt_key_file: "" }, { encrypt_key_file: "/secrets/encrypt_key" }],
    [{ encrypt_key_file: "/secrets/encrypt_key" }, { encrypt_key_file: "" }],
    [{ encrypt_key_file: "" }, {}, { keyringFile: "/keyring" }],
    [{ encrypt_key_file: "", rpc_auth_file: "", token_dir: "" }, {}, {}, credentials],
    [{ token_dir: "" }, {}, { tokenDir: "/run/serf" }],
    [{ token_dir: "", rpc_auth_file: "", read_tokens: {} }, { admin_tokens: { alice: "secret" } }],
    [{ write_tokens: {}, token_dir: "/run/serf" }],
    [{ allowed_networks: [] }, { allowed_networks: ["10.0.0.0/8"] }],
  ];
  for (const args of cases) equal(await errorOf(...args), "", JSON.stringify(args));
});

Deno.test("HashiCorp's options may be empty, and so may options whose default protects the agent", async () => {
  const config = {
    encrypt_key: "",
    keyring_file: "",
    rpc_auth: "",
    rpc_socket_mode: "",
    encrypt_verify_incoming: null,
  };
  equal(await errorOf(config), "");
  const platform = new FakePlatform({ files: { "/c": JSON.stringify(config) } });
  const { rpcSocketMode, encryptVerifyIncoming } = readSettings({ configPaths: ["/c"] }, platform, () => {});
  deepEqual([rpcSocketMode, encryptVerifyIncoming], ["0660", true]);
});
