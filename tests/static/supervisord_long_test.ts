/** supervisord starts `serf agent` and `serf join` together, as many images for HashiCorp's Serf do. */
import { eventually, membersOf, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { STATIC } from "../lab/binaries.ts";
import { ok } from "../support/assert.ts";
import { needing, program } from "../support/capabilities.ts";
import { inFolder } from "../support/installation.ts";
import { RunningChild } from "../support/running_child.ts";
import { STATIC_BUILD } from "./bare_root.ts";

const SEED = "127.17.5.1";
const RPC = "127.17.5.2:7373";

/** The agent needs 1.5 s, and supervisord counts a program as started after 1 s. */
const CONFIG = `[supervisord]
nodaemon=true
[program:agent]
command=/bin/sh -c "/bin/sleep 1.5; exec ${STATIC} agent -node=web -bind=127.17.5.2 -rpc-addr=${RPC}"
[program:join]
command=${STATIC} join -rpc-addr=${RPC} ${SEED}
autorestart=false
`;

for (const isSeedLate of [false, true]) {
  const name = `under supervisord, a slow agent joins a seed that ${
    isSeedLate ? "starts later" : "is running"
  }`;
  Deno.test(
    needing([STATIC_BUILD, program("supervisord")], name),
    () =>
      inFolder((folder) =>
        withAgents(async (start) => {
          const startSeed = () => start({ binary: STATIC!, name: "seed", host: SEED });
          if (!isSeedLate) await startSeed();
          await Deno.writeTextFile(`${folder}/supervisord.conf`, CONFIG);
          const supervisor = new RunningChild("/usr/bin/supervisord", ["-c", "supervisord.conf"], folder);
          try {
            if (isSeedLate) {
              await eventually(
                "the agent answers",
                PATIENCE_MS,
                () => membersOf(STATIC!, RPC).catch(() => false),
              );
              const monitor = new RunningChild(STATIC!, ["monitor", `-rpc-addr=${RPC}`], folder);
              await monitor.until("connection refused").finally(() => monitor.kill());
              await startSeed();
            }
            ok(await supervisor.until("exited: join"));
            ok(supervisor.stdout.includes("exited: join (exit status 0"), supervisor.stdout);
            ok((await membersOf(STATIC!, RPC)).some(({ name }) => name === "seed"));
          } finally {
            supervisor.signal("SIGTERM");
            await supervisor.ended();
          }
        })
      ),
  );
}
