/** The recipe of docs/handler-recipes.md for a job on one host of several. */
import { OURS } from "../lab/binaries.ts";
import { equal, ok } from "../support/assert.ts";
import { quoted } from "../support/bridged_hosts.ts";
import { codeBlocks, readDocument } from "../support/documents.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

Deno.test({
  name: "e2e: the same crontab on three hosts runs a job once, even after the first host has left",
  ignore: OURS === undefined || !CAN_SANDBOX,
  fn: async () => {
    const { text } = codeBlocks(await readDocument("docs/handler-recipes.md")).find(({ text }) =>
      text.startsWith("first=")
    )!;
    await using sandbox = await Sandbox.create(OURS!);
    const run = async (commands: string) => {
      const child = sandbox.run(commands);
      equal(await child.ended(), 0, child.stdout);
      return child.stdout;
    };
    for (const host of [1, 2, 3]) {
      const flags = `-node=db${host} -bind=127.0.0.${host} -rpc-addr=127.0.0.${host}:7373 -tag role=db`;
      ok(await sandbox.run(`serf agent ${flags} -join=127.0.0.1`).until("Log data will now stream in"));
    }
    const cron = (host: number) =>
      `SERF_RPC_ADDR=127.0.0.${host}:7373 unshare --uts sh -c ${quoted(`hostname db${host}; ${text}`)}\n`;
    await run("echo hostname >backup.sh; chmod +x backup.sh");
    equal(await run([1, 2, 3].map(cron).join("")), "db1\n");
    await run("serf leave");
    equal(await run([2, 3].map(cron).join("")), "db2\n");
  },
});
