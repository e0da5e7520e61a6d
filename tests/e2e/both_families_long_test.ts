/** A wildcard address means IPv4 and IPv6, also where one socket cannot have both. */
import { eventually, PATIENCE_MS } from "../lab/agents.ts";
import { OURS } from "../lab/binaries.ts";
import { equal, ok } from "../support/assert.ts";
import { MemberProgram, type Runtime, RUNTIMES } from "../support/member_runtimes.ts";
import { CAN_SANDBOX, Sandbox } from "../support/sandbox.ts";

for (const setting of [0, 1]) {
  Deno.test({
    name:
      `e2e: with bindv6only=${setting}, agents and members bound to a wildcard address use both IPv4 and IPv6`,
    ignore: OURS === undefined || !CAN_SANDBOX,
    async fn() {
      await using sandbox = await Sandbox.create(OURS!);
      await using program = await MemberProgram.bundle();
      equal(await sandbox.run(`sysctl net.ipv6.bindv6only=${setting}`).ended(), 0);
      const addresses: string[] = [];
      for (const [wildcard, host] of [["0.0.0.0", "[::1]"], ["[::]", "127.0.0.1"]]) {
        for (const kind of ["agent", ...Object.keys(RUNTIMES)]) {
          const port = 7000 + addresses.length;
          const options = {
            name: `${kind}${port}`,
            bind: `${wildcard}:${port}`,
            advertise: `${host}:${port}`,
          };
          addresses.push(options.advertise);
          if (kind === "agent") await startAgent(sandbox, options, port + 373);
          else await program.start(kind as Runtime, options, sandbox.inNetwork);
        }
      }
      // A join needs TCP, and the acks need UDP.
      const join = sandbox.run(`set -f; serf join ${addresses.slice(1).join(" ")}`);
      ok(await join.until("contacting 7 nodes"), join.stdout);
      for (const port of [7373, 7377]) {
        await eventually("all members acknowledge a query", PATIENCE_MS, () => {
          return sandbox.run(`serf query -rpc-addr=127.0.0.1:${port} alive`).until("Total Acks: 8");
        });
      }
    },
  });
}

async function startAgent(
  sandbox: Sandbox,
  { name, bind, advertise }: Record<string, string>,
  rpcPort: number,
): Promise<void> {
  const agent = sandbox.run(
    `exec serf agent -node=${name} -bind='${bind}' -advertise='${advertise}' -rpc-addr=127.0.0.1:${rpcPort}`,
  );
  ok(await agent.until("Log data will now stream in"), agent.stdout);
}
