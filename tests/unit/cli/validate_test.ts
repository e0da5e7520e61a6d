/** `serf validate` reads all files that the user names, and says how many it has read. */
import { deepEqual } from "../../support/assert.ts";
import { runCli } from "../../../lib/cli/all_commands.ts";
import { FakePlatform } from "../../support/fakes/platform.ts";

const FILES = {
  "/a.json": '{"node_name": "a"}',
  "/b.json": '{"log_levl": "info"}',
  "/only/serf.conf": '{"log_levl": "info"}',
  "/both/serf.conf": "{",
  "/both/serf.json": "{}",
};

async function validate(...args: string[]): Promise<[code: number, out: string, err: string]> {
  const platform = new FakePlatform({ files: FILES });
  const code = await runCli(["validate", ...args], platform);
  return [code, platform.output, platform.errors];
}

const FAULT = "/b.json:1: log_levl: unknown key. Did you mean 'log_level'?\n1 fault\n";

Deno.test("validate also reads files given as arguments, as when the shell expands -config-file *.json", async () => {
  for (const args of [["-config-file", "/a.json", "/b.json"], ["/b.json", "-config-file=/a.json"]]) {
    deepEqual(await validate(...args), [1, FAULT, "2 files read\n"], args.join(" "));
  }
});

Deno.test("validate warns if a directory has only files with other extensions, such as serf.conf", async () => {
  const warning = "/only: warning: has no *.json or *.serf file\nThe configuration is valid.\n";
  deepEqual(await validate("-config-dir=/only"), [0, warning, "0 files read\n"]);
  deepEqual(await validate("/only"), [0, warning, "0 files read\n"]);
  deepEqual(await validate("/both"), [0, "The configuration is valid.\n", "1 file read\n"]);
});
