/** Tests `serf validate -stdin-unit` with secret files that may exist only while the unit is running. */
import { runCli } from "../../../lib/cli/all_commands.ts";
import { deepEqual, equal, match } from "../../support/assert.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

const SECRET_OPTIONS = ["keyring_file", "encrypt_key_file", "rpc_auth_file"];

async function validate(path: string, config: object, ...flags: string[]) {
  const keys = JSON.stringify([btoa("k".repeat(32))]);
  const platform = new FakePlatform({
    files: {
      "/etc/serf/empty.json": "{}",
      "/usr/bin/serf": "\x7fELF",
      "/keys": keys,
      [path]: JSON.stringify(config),
    },
  });
  const command = [`/usr/bin/serf agent -config-file=${path}`, ...flags].join(" ");
  const unit =
    `ExecStart={ path=/usr/bin/serf ; argv[]=${command} ; ignore_errors=no ; pid=0 }\n\0[Service]\nExecStart=${command}\n\0\0`;
  platform.readPayload = () => Promise.resolve(new TextEncoder().encode(unit));
  const code = await runCli(["validate", "-stdin-unit", "-config-dir=/etc/serf/"], platform);
  return { code, out: platform.output, err: platform.errors };
}

Deno.test("validate only warns if a unit's own config file names a secret file that does not exist yet", async () => {
  for (const option of SECRET_OPTIONS) {
    const { code, out, err } = await validate("/own.conf", { [option]: "/run/secret" });
    equal(code, 0, out);
    match(err, /^Warning: .*\/run\/secret does not exist/);
  }
});

Deno.test("validate rejects a missing secret file that the default config directory names", async () => {
  for (const option of SECRET_OPTIONS) {
    const { code, out } = await validate("/etc/serf/a.json", { [option]: "/run/secret" });
    equal(code, 1);
    match(out, /\/run\/secret: no such file/);
  }
});

Deno.test("validate checks a unit's own config file if a flag overrides its missing keyring", async () => {
  const config = { keyring_file: "/run/secret", profile: "moon" };
  const { code, out, err } = await validate("/own.conf", config, "-keyring-file=/keys");
  deepEqual([code, err], [1, "1 file read\n"]);
  match(out, /moon/);
});

Deno.test("validate reports an unknown option in a unit's own config file, even if a secret file is missing", async () => {
  const { code, out } = await validate("/own.conf", { keyring_file: "/run/secret", colour: "red" });
  equal(code, 1);
  match(out, /own.conf:1: colour/);
});
