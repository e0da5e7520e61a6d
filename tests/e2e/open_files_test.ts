/** Agents with few open files. `ulimit -n` is 1024 by default on most systems. */
import {
  eventually,
  membersOf,
  PATIENCE_MS,
  runCommand,
  type RunningAgent,
  withAgents,
} from "../lab/agents.ts";
import { deepEqual, equal } from "../support/assert.ts";
import { isScript, testOurs } from "../lab/binaries.ts";
import { close } from "../support/hostile_client.ts";
import { allowOpenFiles } from "../support/process_facts.ts";
import { command, HANDSHAKE } from "../support/rpc_conversation.ts";
import { concat } from "../support/fakes/rpc_stream.ts";

const RPC = 7373;
const SUBSCRIBERS = 600;

/** Reads what the agent sends to a subscriber, until it contains `text`. */
async function readUntil(conn: Deno.Conn, text: string): Promise<void> {
  const buffer = new Uint8Array(4096);
  for (let read = ""; !read.includes(text);) {
    const count = await conn.read(buffer);
    if (count === null) throw new Error(`the agent closed the stream before ${text}`);
    read += new TextDecoder().decode(buffer.subarray(0, count));
  }
}

/** Opens streams of events, and checks that each gets an event that `serf event` sends afterwards. */
async function subscribeAll(ours: string, { spec: { host }, rpc }: RunningAgent): Promise<void> {
  const opening = concat([HANDSHAKE, command("stream", 2, { types: "user" })]);
  const conns: Deno.Conn[] = [];
  try {
    for (let i = 0; i < SUBSCRIBERS; i++) {
      const conn = await Deno.connect({ hostname: host, port: RPC });
      conns.push(conn);
      await conn.write(opening);
    }
    equal((await runCommand(ours, ["event", `-rpc-addr=${rpc}`, "deploy"])).code, 0);
    await Promise.all(conns.map((conn) => readUntil(conn, "deploy")));
  } finally {
    conns.forEach(close);
  }
}

/** Runs `body` with an agent whose limits are set by a shell command. */
async function withLimits(
  ours: string,
  ulimit: string,
  host: string,
  body: (agent: RunningAgent) => Promise<void>,
): Promise<void> {
  await allowOpenFiles(Deno.pid, 4096);
  const binary = await Deno.makeTempFile({ prefix: "serf-limited-" });
  try {
    await Deno.writeTextFile(binary, `#!/bin/sh\n${ulimit}\nexec '${ours}' "$@"\n`);
    await Deno.chmod(binary, 0o755);
    await withAgents(async (start) => {
      const args = ["-event-handler=user:limits=ulimit -S -n; ulimit -H -n", "-log-level=debug"];
      await body(await start({ binary, name: "limited", host, args }));
    });
  } finally {
    await Deno.remove(binary);
  }
}

testOurs(
  "e2e: with ulimit -n 1024, an agent serves 600 subscribers of events, and commands",
  (ours) =>
    withLimits(ours, "ulimit -n 1024", "127.15.71.1", async (agent) => {
      await subscribeAll(ours, agent);
      deepEqual((await membersOf(ours, agent.rpc)).map(({ status }) => status), ["alive"]);
    }),
);

testOurs(
  "e2e: an agent raises its soft limit on open files, but its handlers keep the original limit",
  (ours) =>
    withLimits(ours, "ulimit -S -n 200; ulimit -H -n 2000", "127.15.71.2", async (agent) => {
      await subscribeAll(ours, agent);
      await runCommand(ours, ["event", `-rpc-addr=${agent.rpc}`, "limits"]);
      // `deno run` raises the limit before the program can read the old one.
      const limits = isScript(ours) ? /2000\s+2000/ : /200\s+2000/;
      await eventually("the handler prints its limits", PATIENCE_MS, () => limits.test(agent.output));
    }),
);
