/** A real agent stays closed when its configuration disappears, and says when its encryption leaves it open. */
import { commandAt, eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";

const ONE = "127.0.86.1";
const TWO = "127.0.86.2";
const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";

async function withDirectory(use: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.makeTempDir();
  await use(directory).finally(() => Deno.remove(directory, { recursive: true }));
}

async function get(host: string, path: string): Promise<{ status: number; text: string }> {
  const response = await fetch(`http://${host}:7380${path}`);
  return { status: response.status, text: await response.text() };
}

testOurs(
  "e2e: a reload keeps the token and the handlers if their config file was deleted",
  (ours) =>
    withDirectory((directory) =>
      withAgents(async (start) => {
        const file = `${directory}/a.json`;
        await Deno.writeTextFile(file, '{"rpc_auth":"secret","event_handlers":["user=true"]}');
        await Deno.writeTextFile(`${directory}/b.json`, `{"http_addr":"${ONE}:7380"}`);
        const agent = await start({
          binary: ours,
          name: "one",
          host: ONE,
          args: [`-config-dir=${directory}`],
        });
        for (
          const [gone, reason] of [[file, "the last token"], [`${directory}/b.json`, "no configuration file"]]
        ) {
          await Deno.remove(gone!);
          Deno.kill(agent.pid, "SIGHUP");
          await eventually(reason!, PATIENCE_MS, () => agent.output.includes(reason!));
          equal((await runCommand(ours, ["members", `-rpc-addr=${agent.rpc}`])).code, 1);
          equal((await get(ONE, "/v1/members")).status, 401);
          match(await commandAt(ours, agent, "info", "-rpc-auth=secret"), /user: = true/);
        }
      })
    ),
);

testOurs(
  "e2e: status, doctor and the metrics show when encryption is not enforced",
  (ours) =>
    withDirectory((directory) =>
      withAgents(async (start) => {
        const file = `${directory}/a.json`;
        await Deno.writeTextFile(file, JSON.stringify({ encrypt_verify_incoming: false }));
        const args = [`-encrypt=${KEY}`, `-config-file=${file}`, `-http-addr=${ONE}:7380`];
        const one = await start({ binary: ours, name: "one", host: ONE, args });
        const two = await start({ binary: ours, name: "two", host: TWO, args: [args[0]!, `-join=${ONE}`] });
        match(await commandAt(ours, one, "status"), / Encryption is not enforced\. /);
        match((await get(ONE, "/metrics")).text, /^serf_encryption\{state="not_enforced"\} 1$/m);
        const doctor = async () => (await runCommand(ours, ["doctor", `-rpc-addr=${two.rpc}`])).stdout;
        match(await doctor(), /^WARNING: Encryption is not enforced on one: /m);

        await Deno.writeTextFile(file, "{}");
        Deno.kill(one.pid, "SIGHUP");
        await eventually(
          "encrypted",
          PATIENCE_MS,
          async () => / Encrypted\. /.test(await commandAt(ours, one, "status")),
        );
        equal((await doctor()).includes("ncryption"), false);
      })
    ),
);
