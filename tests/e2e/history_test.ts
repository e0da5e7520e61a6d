/** `serf history` and the file of the option `-history`. */
import { equal, match, ok } from "../support/assert.ts";
import { type AgentSpec, commandAt, eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";

testOurs("e2e: after a restart of all agents, serf history shows what happened before", async (ours) => {
  const directory = await Deno.makeTempDir();
  const specs = [1, 2, 3].map((i): AgentSpec => ({
    binary: ours,
    name: `web${i}`,
    host: `127.0.84.${i}`,
    args: [
      "-profile=local",
      `-history=${directory}/web${i}`,
      "-retry-join=127.0.84.1",
      "-retry-join=127.0.84.2",
    ],
  }));
  const historyOf = async (host: string, ...args: string[]) =>
    (await runCommand(ours, ["history", `-rpc-addr=${host}:7373`, ...args])).stdout;
  const tells = (host: string, what: RegExp) =>
    eventually(`${what}`, PATIENCE_MS, async () => what.test(await historyOf(host)));
  await withAgents(async (start) => {
    const [first, second, third] = await Promise.all(specs.map(start));
    await tells("127.0.84.1", /web1, web2 and web3 joined the cluster\./);
    await third!.kill();
    await tells("127.0.84.1", / web3 failed\.\n +Reason: \w.*\.\n/);
    await Promise.all([first!.signal("SIGTERM"), second!.signal("SIGTERM")]);

    await Promise.all(specs.map(start));
    // The wording depends on whether it starts within a second of the report of its failure.
    await tells(
      "127.0.84.3",
      /as web1, web2 and web3 saw it:\n[^]* The agent on web3 (exited unexpectedly, and started again|started again after exiting unexpectedly)/,
    );
    match(await historyOf("127.0.84.3"), /The agents on web1 and web2 restarted, from [\d:]+ until /);
    const found = JSON.parse(await historyOf("127.0.84.2", "-format=json", "-member=web3"));
    ok(
      found.incidents.some(({ kind, about }: Record<string, unknown>) =>
        kind === "failed" && about === "web3"
      ),
    );
  });
  await Deno.remove(directory, { recursive: true });
});

testOurs(
  "e2e: a history file in the config directory keeps user events and a failed reload across a restart",
  async (ours) => {
    const directory = await Deno.makeTempDir();
    const history = `-history=${directory}/history.json`;
    const spec = {
      binary: ours,
      name: "web1",
      host: "127.0.84.11",
      args: [`-config-dir=${directory}`, history],
    };
    await Deno.writeTextFile(`${directory}/a.json`, "{}");
    await withAgents(async (start) => {
      const first = await start(spec);
      for (const version of ["1", "2"]) await commandAt(ours, first, "event", "deploy", version);
      await Deno.writeTextFile(`${directory}/a.json`, '{"retry_jion": []}');
      equal((await runCommand(ours, ["reload", `-rpc-addr=${first.rpc}`])).code, 1);
      await Deno.writeTextFile(`${directory}/a.json`, "{}");
      await first.signal("SIGTERM");

      const second = await start(spec);
      const told = await commandAt(ours, second, "history", "-since=5min");
      match(told, /The user event `deploy` arrived 2 times \(last at /);
      match(told, /A reload of the configuration failed on web1: \S+a\.json:1: retry_jion: unknown key/);
      match(told, /The agent on web1 restarted, which took /);
      match(await commandAt(ours, second, "history", "-member=wbe1"), /^No such member: /);

      // Where the runtime has locks for files, the lock refuses the second agent before the name does.
      const other = await start({ ...spec, name: "web2", host: "127.0.84.12" });
      ok(!(await commandAt(ours, other, "history")).includes("unexpectedly"));
      await eventually(
        "the warning",
        PATIENCE_MS,
        () => Promise.resolve(other.output.includes("kept in memory only")),
      );
    });
    await Deno.remove(directory, { recursive: true });
  },
);

testOurs(
  "e2e: a history file that is emptied while the agent runs is still saved after a restart",
  async (ours) => {
    const path = await Deno.makeTempFile();
    const spec = { binary: ours, name: "web1", host: "127.0.84.21", args: [`-history=${path}`] };
    await withAgents(async (start) => {
      const first = await start(spec);
      await eventually("the file is written", PATIENCE_MS, () => Deno.statSync(path).size > 0);
      await Deno.truncate(path);
      await commandAt(ours, first, "event", "before-restart");
      await first.signal("SIGINT");
      const second = await start(spec);
      await commandAt(ours, second, "event", "after-restart");
      await second.signal("SIGINT");
    });
    match(await Deno.readTextFile(path), /^serf-history 1\n[^]*before-restart[^]*after-restart/);
    await Deno.remove(path);
  },
);
