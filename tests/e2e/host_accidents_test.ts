/** Accidents on the host that must not stop or freeze an agent. */
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { equal, match } from "../support/assert.ts";
import { inFolder } from "../support/installation.ts";

testOurs(
  "e2e: a handler that names a FIFO or /dev/stdout fails, and the agent continues",
  (ours) =>
    inFolder((folder) =>
      withAgents(async (start) => {
        equal((await runCommand("/usr/bin/mkfifo", [`${folder}/fifo`])).code, 0);
        const args = [`-event-handler=user=${folder}/fifo`, "-event-handler=user=/dev/stdout"];
        const agent = await start({ binary: ours, name: "a", host: "127.0.172.1", args });
        await commandAt(ours, agent, "event", "-coalesce=false", "deploy");
        await eventually(
          "both fail",
          PATIENCE_MS,
          () => agent.output.match(/exit status 126/g)?.length === 2,
        );
        equal(await agent.signal("SIGINT"), 0);
      })
    ),
);

testOurs(
  "e2e: a reload with -iface fails while no file descriptor is free, and works afterwards",
  (ours) =>
    withAgents(async (start) => {
      const agent = await start({ binary: ours, name: "a", host: "127.0.0.1", args: ["-iface=lo"] });
      const limit = async (count: number) =>
        equal((await runCommand("/usr/bin/prlimit", [`--pid=${agent.pid}`, `--nofile=${count}:`])).code, 0);
      await limit(3);
      Deno.kill(agent.pid, "SIGHUP");
      await eventually(
        "the reload fails",
        PATIENCE_MS,
        () => agent.output.includes("keeps its old configuration"),
      );
      await limit(1024);
      match(agent.output, /too many open files/i);
      match(
        (await runCommand(ours, ["doctor", "-format=json", `-rpc-addr=${agent.rpc}`])).stdout,
        /"reload-failed"/,
      );
      await commandAt(ours, agent, "reload");
    }),
);

testOurs(
  "e2e: a reload mentions an edited tags file, but not the tags of a health check",
  (ours) =>
    inFolder((folder) =>
      withAgents(async (start) => {
        const config = { tags_file: `${folder}/tags`, checks: [{ tags: { web: "80" }, command: "true" }] };
        await Deno.writeTextFile(`${folder}/serf.json`, JSON.stringify(config));
        const agent = await start({
          binary: ours,
          name: "a",
          host: "127.0.172.2",
          args: [`-config-dir=${folder}`],
        });
        const notes = async () => (await runCommand(ours, ["reload", `-rpc-addr=${agent.rpc}`])).stderr;
        await commandAt(ours, agent, "tags", "-set", "role=app");
        await eventually(
          "the check passes",
          PATIENCE_MS,
          async () => (await membersOf(ours, agent.rpc))[0].tags.web,
        );
        equal(await notes(), "");
        await Deno.writeTextFile(config.tags_file, '{"role": "db"}');
        match(await notes(), /^The tags file .* differs from the agent's tags\. Restart the agent/);
      })
    ),
);
