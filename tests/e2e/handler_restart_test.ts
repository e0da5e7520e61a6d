/** Events that wait for a slow handler while its agent ends. */
import { equal, match } from "../support/assert.ts";
import { commandAt, eventually, membersOf, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";

const NET = "127.0.171";

/** The lines of a file, with spaces between them. */
async function linesOf(path: string): Promise<string> {
  return (await Deno.readTextFile(path).catch(() => "")).trim().replaceAll("\n", " ");
}

/**
 * Sends ten events to an agent whose handler blocks at the first one. Ends this agent, sends one more event, and starts
 * the agent again.
 * @returns the payloads that the handler has got, and the output of the agent that has ended.
 */
async function restart(binary: string, signal: Deno.Signal, hasSnapshot: boolean): Promise<[string, string]> {
  const directory = await Deno.makeTempDir();
  await Deno.writeTextFile(`${directory}/block`, "");
  const args = [
    `-join=${NET}.1`,
    `-event-handler=user=cd ${directory}; cat >> ran; while [ -e block ]; do sleep 0.1; done`,
    `-event-handler=user=cat >> ${directory}/seen`,
    ...hasSnapshot ? [`-snapshot=${directory}/snapshot`] : [],
  ];
  const spec = { binary, name: "web", host: `${NET}.2`, args, env: { PATH: "/usr/bin:/bin" } };
  const reaches = (file: string, last: string) =>
    eventually(
      `${last} in ${file}`,
      PATIENCE_MS,
      async () => (await linesOf(`${directory}/${file}`)).endsWith(last),
    );
  let output = "";
  try {
    await withAgents(async (start) => {
      const sender = await start({ binary, name: "sender", host: `${NET}.1` });
      const web = await start(spec);
      const send = (payload: string) =>
        commandAt(binary, sender, "event", "-coalesce=false", "deploy", payload);
      await eventually(
        "web is a member",
        PATIENCE_MS,
        async () => (await membersOf(binary, sender.rpc)).length === 2,
      );
      for (let i = 0; i < 10; i++) await send(`v${i}`);
      // The quick handler has started for the last event, so all events are on the disk.
      await Promise.all([reaches("seen", "v9"), reaches("ran", "v0")]);
      await web.signal(signal);
      output = web.output;
      await Deno.remove(`${directory}/block`);
      if (!hasSnapshot) return;
      await send("v10");
      await start(spec);
      await reaches("ran", "v10");
    });
    return [await linesOf(`${directory}/ran`), output];
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

for (const signal of ["SIGTERM", "SIGKILL"] as const) {
  testOurs(`e2e: after ${signal}, each event that waited for a handler runs once, in order`, async (ours) => {
    const [ran] = await restart(ours, signal, true);
    equal(ran, "v0 v1 v2 v3 v4 v5 v6 v7 v8 v9 v10");
  });
}

testOurs("e2e: an agent without a snapshot logs the runs that it drops when it shuts down", async (ours) => {
  const [ran, output] = await restart(ours, "SIGTERM", false);
  equal(ran, "v0");
  match(output, /\[WARN\] agent: Dropped 9 runs of 'cd' for events from sender: the agent is shutting down/);
});
