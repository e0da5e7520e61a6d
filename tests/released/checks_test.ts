/** Version 1.1.0 has no checks, but opens the files of an agent that had some. */
import { commandAt, runCommand, withAgents } from "../../lab/agents.ts";
import { match, ok } from "../support/assert.ts";
import { testReleased, UNMARKED_COMMIT } from "./released.ts";

testReleased(
  "version 1.1.0 opens the files of a drained agent, and leaves the drain as it is",
  ({ ours, theirs }) =>
    withAgents(async (start) => {
      const directory = await Deno.makeTempDir(), config = `-config-file=${directory}/a.json`;
      const checks = [{ tags: { web: "80" }, command: "false" }];
      await Deno.writeTextFile(`${directory}/a.json`, JSON.stringify({ checks }));
      const files = [`-snapshot=${directory}/snapshot`, `-history=${directory}/history`];
      const begin = (binary: string, ...more: string[]) =>
        start({ binary, name: "a", host: "127.0.50.91", args: [...files, ...more] });
      const first = await begin(ours, config);
      await commandAt(ours, first, "drain");
      for (const command of ["status", "history"]) {
        ok(!(await commandAt(theirs, first, command)).includes("undefined"), command);
      }
      await first.signal("SIGTERM");

      const old = await begin(theirs);
      match(await commandAt(ours, old, "history"), /The agent on a restarted/);
      const refused = await runCommand(ours, ["drain", `-rpc-addr=${old.rpc}`]);
      match(
        refused.stdout + refused.stderr,
        /^Error draining: this agent has neither checks nor this command/,
      );
      await old.signal("SIGTERM");
      ok(!old.output.includes(directory), `no warning names a file: ${old.output}`);
      match(await commandAt(ours, await begin(ours, config), "status"), /a has been drained for /);
      await Deno.remove(directory, { recursive: true });
    }),
  UNMARKED_COMMIT,
);
