/** Version 1.1.0 has no checks, but opens the files of an agent that had some. */
import { commandAt, eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { releasedSources } from "../../scripts/check/released.ts";
import { run } from "../packages/project.ts";
import { equal, match, ok } from "../support/assert.ts";
import { inFolder } from "../support/installation.ts";
import { testReleased, UNMARKED_COMMIT } from "./released.ts";

testReleased(
  "version 1.1.0 opens the files of a drained agent, and leaves the drain as it is",
  ({ ours, theirs }) =>
    withAgents(async (start) => {
      const directory = await Deno.makeTempDir();
      const config = `-config-file=${directory}/a.json`;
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
        /^Error draining: this agent does not support health checks or draining/,
      );
      await old.signal("SIGTERM");
      ok(!old.output.includes(directory), `no warning names a file: ${old.output}`);
      match(await commandAt(ours, await begin(ours, config), "status"), /a has been drained for /);
      await Deno.remove(directory, { recursive: true });
    }),
  UNMARKED_COMMIT,
);

testReleased(
  "setTags() in the 1.1.0 library changes nothing on an agent with checks, as the changelog says",
  ({ ours }) =>
    withAgents((start) =>
      inFolder(async (folder) => {
        const config = { tags: { role: "old" }, checks: [{ tags: { web: "80" }, command: "true" }] };
        await Deno.writeTextFile(`${folder}/a.json`, JSON.stringify(config));
        const args = [`-config-file=${folder}/a.json`];
        const agent = await start({ binary: ours, name: "a", host: "127.0.50.92", args });
        const tags = async () =>
          /alive +(.*)/.exec(await commandAt(ours, agent, "members"))![1]!.split(",").sort().join();
        await eventually("the check passes", PATIENCE_MS, async () => await tags() === "role=old,web=80");
        const setTags = (sources: string) => {
          const program = `import { Client } from "file://${sources}/mod.ts";
            const client = await Client.connect({ address: "${agent.rpc}" });
            await client.setTags({ role: "new" }).then(() => console.log("set"), ({ message }) => console.log(message));
            client.close();`;
          return run(folder, Deno.execPath(), "eval", "--no-config", program);
        };
        match(await setTags(releasedSources(UNMARKED_COMMIT)), /The tag 'web' belongs to the check/);
        equal(await tags(), "role=old,web=80");
        equal(await setTags(releasedSources()), "set\n");
        equal(await tags(), "role=new,web=80");
      })
    ),
  UNMARKED_COMMIT,
);
