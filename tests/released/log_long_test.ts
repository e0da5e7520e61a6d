/** The agent's log has the same lines about members, joins, events and handlers as that of the released version. */
import { deepEqual, ok } from "../support/assert.ts";
import { commandAt, eventually, PATIENCE_MS, withAgents } from "../lab/agents.ts";
import { undone } from "../interop/parity/differences.ts";
import { testReleased } from "./released.ts";

/** Scripts that fail, print something, or need more than a second. */
const HANDLERS = ["user:bad=exit 3", "user:good=echo done", "user:slow=sleep 1.5"];
/** Lines that the scenario must cause in the released version (interfaces.md 7). */
const EXPECTED = [
  "agent: Error invoking script",
  "agent: Event 'user' script output: done",
  "agent: Script 'sleep 1.5' slow",
  "agent.ipc: Accepted client",
  "serf: EventMemberUpdate: b",
  "serf: EventMemberLeave: c",
  "serf: EventMemberFailed: b",
  "agent: Received event: member-failed",
  "serf: attempting reconnect to b",
  "memberlist: Suspect b has failed",
  "memberlist: Marking b as failed",
];

testReleased("the log has the same lines", async ({ ours, theirs, differences }) => {
  const scenario = async (binary: string, net: string) => {
    const lines = new Set<string>();
    // An agent logs the leftovers that it deletes from this directory, so it must not share it with other tests.
    const temporary = await Deno.makeTempDir();
    await withAgents(async (start) => {
      const config = await Deno.makeTempFile({ suffix: ".json" });
      await Deno.writeTextFile(config, '{"reconnect_interval": "1s"}');
      const args = ["-profile=local", "-log-level=debug", `-config-file=${config}`];
      const a = await start({
        binary,
        name: "a",
        host: `${net}.1`,
        env: { TMPDIR: temporary },
        args: [...args, ...HANDLERS.map((each) => `-event-handler=${each}`)],
      });
      await Deno.remove(config);
      const [b, c] = await Promise.all(
        [["b", 2], ["c", 3]].map(([name, host]) =>
          start({
            binary: theirs,
            name: `${name}`,
            host: `${net}.${host}`,
            args: ["-profile=local", `-join=${net}.1`],
          })
        ),
      );
      const logged = (text: string) =>
        eventually(`the log has: ${text}`, PATIENCE_MS, () => a.output.includes(text));
      // Changes of a member within a second become one event, so the joins must be reported before the update.
      await eventually("the joins are reported", PATIENCE_MS, () => {
        return a.output.lastIndexOf("Received event: member-join") > a.output.lastIndexOf("EventMemberJoin:");
      });
      for (const event of ["bad", "good", "slow"]) await commandAt(theirs, a, "event", event);
      await commandAt(theirs, b!, "tags", "-set", "x=1");
      await logged("Received event: member-update");
      await commandAt(theirs, c!, "leave");
      await logged("EventMemberLeave: c");
      await b!.kill();
      for (const text of EXPECTED) await logged(text);
      for (const line of undone(a.output, differences.starts).split("\n")) {
        lines.add(line.trim().replaceAll(net, "NET").replaceAll(/\d+/g, "N"));
      }
    }).finally(() => Deno.remove(temporary, { recursive: true }));
    return lines;
  };
  const before = await scenario(theirs, "127.0.51");
  const after = await scenario(ours, "127.0.52");
  // Whether a push/pull falls into the time in which b is dead but not yet failed is a matter of chance.
  const lost = [...before].filter((line) =>
    !after.has(line) && !/\[(DEBUG|TRACE)\] (?!agent: Event)|Push\/Pull with b failed/.test(line)
  );
  deepEqual(lost, []);
  ok(before.size > EXPECTED.length);
});
