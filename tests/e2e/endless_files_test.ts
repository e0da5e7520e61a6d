/** Each file that a user can name has a limit, and the refusal names the file. */
import { equal, match, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";

const HOST = "127.0.95.1";

testOurs("e2e: an endless input file is rejected with an error that names it", async (ours) => {
  const directory = await Deno.makeTempDir();
  const agent = (flag: string) => ["agent", `-bind=${HOST}`, `-rpc-addr=${HOST}:7373`, flag];
  const withKey = async (key: string) => {
    await Deno.writeTextFile(`${directory}/${key}.json`, JSON.stringify({ [key]: "/dev/zero" }));
    return agent(`-config-file=${directory}/${key}.json`);
  };
  const commands: (readonly [args: string[], env?: Record<string, string>])[] = [
    ...["config", "tags", "keyring"].map((kind) => [agent(`-${kind}-file=/dev/zero`)] as const),
    [await withKey("encrypt_key_file")],
    [await withKey("rpc_auth_file")],
    [["members", `-rpc-addr=${HOST}:7373`], { SERF_RPC_AUTH_FILE: "/dev/zero" }],
    [["event", `-rpc-addr=${HOST}:7373`, "-payload-file=/dev/zero", "deploy"]],
  ];
  try {
    for (const [args, env = {}] of commands) {
      const { code, stdout, stderr } = await runCommand(ours, args, { env });
      match(stdout + stderr, /\/dev\/zero (is too long: the limit is 8 MiB|has more than 65536 bytes)/);
      equal(code, 1);
    }
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});

testOurs(
  "e2e: an agent starts despite snapshot and history files of 64 GiB, and does not truncate them",
  (ours) =>
    withAgents(async (start) => {
      const dir = await Deno.makeTempDir();
      const files = [await Deno.makeTempFile({ dir }), await Deno.makeTempFile({ dir })];
      try {
        for (const file of files) await Deno.truncate(file, 2 ** 36);
        const args = [`-snapshot=${files[0]}`, `-history=${files[1]}`];
        const agent = await start({ binary: ours, name: "a", host: HOST, args });
        await eventually("the log names both files and their limits", PATIENCE_MS, () =>
          files.every((file) =>
            new RegExp(`${file}.*the limit is \\d+ M`).test(agent.output)
          ));
        await agent.signal("SIGINT");
        for (const file of files) {
          ok((await Deno.stat(file)).size === 2 ** 36);
        }
      } finally {
        await Deno.remove(dir, { recursive: true });
      }
    }),
);
