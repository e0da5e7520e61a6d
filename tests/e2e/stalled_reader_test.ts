/** Tests an agent after the reader of its output has stopped, as in `serf agent | less`. */
import { equal, ok } from "../support/assert.ts";
import { eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { createPlatform } from "../../lib/platform/deno_platform.ts";
import { RpcClient } from "../../lib/rpc/rpc_client.ts";

const RPC = "127.0.78.1:7373";
/** Each event causes a log line of more than 400 bytes. The pipe and the agent's queue are too small for all lines. */
const EVENTS = 8_000;
/** So many are sent at once, because a busy machine delays each round trip. */
const BATCH = 100;

testOurs(
  "e2e: an agent continues while nobody reads its log, and later reports the dropped lines",
  (ours) =>
    withAgents(async (start) => {
      const child = new Deno.Command(ours, {
        args: [
          "agent",
          "-node=stalled",
          "-bind=127.0.78.1",
          `-rpc-addr=${RPC}`,
          "-profile=local",
          "-log-level=debug",
        ],
        cwd: "/tmp",
        clearEnv: true,
        stdin: "null",
        stdout: "piped",
        stderr: "null",
      }).spawn();
      // If the agent hangs, the timer kills it, and the test fails.
      const guard = setTimeout(() => child.kill("SIGKILL"), 3 * PATIENCE_MS);
      try {
        await eventually("it answers", PATIENCE_MS, async () => {
          return (await runCommand(ours, ["members", `-rpc-addr=${RPC}`])).code === 0;
        });
        const client = await RpcClient.connect(createPlatform(), RPC, "");
        const send = (i: number) =>
          client.event({ name: `${i}-${"x".repeat(400)}`, payload: new Uint8Array(0), coalesce: false });
        for (let first = 0; first < EVENTS; first += BATCH) {
          await Promise.all(Array.from({ length: BATCH }, (_, i) => send(first + i)));
        }
        const other = await start({
          binary: ours,
          name: "other",
          host: "127.0.78.2",
          args: ["-profile=local", "-join=127.0.78.1"],
        });
        // A coordinate comes only with the ack of a probe.
        await eventually("it answers probes", PATIENCE_MS, async () => {
          return (await runCommand(ours, ["rtt", `-rpc-addr=${other.rpc}`, "stalled"])).code === 0;
        });
        equal((await client.members()).length, 2);
        child.kill("SIGINT");
        const log = await new Response(child.stdout).text();
        const expected = [
          /^==> [0-9]+ lines were dropped: the output was read too slowly$/m,
          /Requesting user event send: 0-x+/,
          /agent: shutdown complete\n$/,
        ];
        for (const part of expected) ok(part.test(log), `${part}: ${log.slice(-2_000)}`);
        equal((await child.status).code, 0);
        await client.closed;
      } finally {
        clearTimeout(guard);
        try {
          child.kill("SIGKILL");
        } catch {
          // The process has ended.
        }
        await child.status;
      }
    }),
);
