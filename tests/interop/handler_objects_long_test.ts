/** Handlers that are objects in the configuration. HashiCorp's agents do not support them. */
import { deepEqual, equal, ok } from "../support/assert.ts";
import { commandAt, eventually, PATIENCE_MS, sleep, withAgents } from "../lab/agents.ts";
import { existing, testOurs } from "../lab/binaries.ts";

const NET = "127.0.82";
const PATH = "/usr/local/bin:/usr/bin:/bin";

async function configure(file: string, ...handlers: unknown[]): Promise<void> {
  await Deno.writeTextFile(file, JSON.stringify({ event_handlers: handlers }));
}

/** The lines of a file, sorted. */
async function linesOf(file: string): Promise<string[]> {
  const text = await Deno.readTextFile(file).catch(() => "");
  return text.split("\n").filter((line) => line !== "").sort();
}

testOurs("handlers: with `once`, one member handles each join, each event and each failure", async (ours) => {
  const directory = await Deno.makeTempDir();
  const config = `${directory}/c.json`;
  const log = `${directory}/log`;
  const record = (line: string) => `while read -r name rest; do echo "${line}" >> ${log}; done`;
  await configure(
    config,
    { command: record("$SERF_EVENT $name"), events: ["member-join", "member-failed"], once: true },
    {
      command: record("$SERF_USER_EVENT $name $SERF_SELF_NAME"),
      events: ["user"],
      tags: { role: "worker" },
      once: true,
    },
  );
  await withAgents(async (start) => {
    const join = async (name: string, index: number, role: string) => {
      const args = [`-config-file=${config}`, "-profile=local", `-tag=role=${role}`];
      if (index > 1) args.push(`-join=${NET}.1`);
      const agent = await start({ binary: ours, name, host: `${NET}.${index}`, args, env: { PATH } });
      await eventually(`the join of ${name} is handled`, PATIENCE_MS, async () => {
        return (await linesOf(log)).includes(`member-join ${name}`);
      });
      return agent;
    };
    const first = await join("a", 1, "other");
    await join("b", 2, "worker");
    await join("c", 3, "worker");
    const last = await join("d", 4, "worker");
    // If a second member also ran the handler, it would do so within this time.
    await sleep(4_000);
    deepEqual(await linesOf(log), ["a", "b", "c", "d"].map((name) => `member-join ${name}`));

    await Deno.remove(log);
    for (let i = 10; i < 30; i++) await commandAt(ours, first, "event", "-coalesce=false", "e", String(i));
    await eventually("all events are handled", PATIENCE_MS, async () => (await linesOf(log)).length >= 20);
    await sleep(1_000);
    const runs = (await linesOf(log)).map((line) => line.split(" "));
    deepEqual(runs.map(([, payload]) => payload), Array.from({ length: 20 }, (_, i) => String(i + 10)));
    const members = new Set(runs.map(([, , member]) => member));
    ok(!members.has("a") && members.size > 1, [...members].join());

    await Deno.remove(log);
    await last.kill();
    await eventually("the failure is handled", PATIENCE_MS, async () => (await linesOf(log)).length > 0);
    await sleep(4_000);
    deepEqual(await linesOf(log), ["member-failed d"]);
  });
  await Deno.remove(directory, { recursive: true });
});

testOurs("handlers: a timeout that was set by a reload kills all of a handler's processes", async (ours) => {
  const directory = await Deno.makeTempDir();
  const config = `${directory}/c.json`;
  const log = `${directory}/log`;
  // While the background process runs, it creates its file again if the test removes the file.
  const command = `echo $$ >> ${log}; (while touch ${directory}/$$; do sleep 0.1; done) & sleep 30; true`;
  await configure(config, { command, events: ["user"], parallel: 2 });
  await withAgents(async (start) => {
    const args = [`-config-file=${config}`];
    const agent = await start({ binary: ours, name: "a", host: `${NET}.11`, args, env: { PATH } });
    for (let i = 0; i < 3; i++) await commandAt(ours, agent, "event", "-coalesce=false", "e");
    const runs = (count: number) =>
      eventually(`${count} runs`, PATIENCE_MS, async () => {
        const pids = await linesOf(log);
        return pids.length === count && pids;
      });
    const unlimited = await runs(2);
    await configure(config, { command, events: ["user"], parallel: 3, timeout: "500ms" });
    Deno.kill(agent.pid, "SIGHUP");
    const limited = (await runs(3)).find((pid) => !unlimited.includes(pid))!;
    const line = `[ERR] agent: Error invoking script '${command}': ended after its timeout of 500ms\n`;
    await eventually("the timeout", PATIENCE_MS, () => agent.output.includes(line));
    const hasFile = (pid: string) => existing(`${directory}/${pid}`) !== undefined;
    // Two rounds: in the first one, a process can still be creating its file while it is ended.
    for (let round = 0; round < 2; round++) {
      for (const pid of [limited, ...unlimited].filter(hasFile)) await Deno.remove(`${directory}/${pid}`);
      await eventually("the other two still run", PATIENCE_MS, () => unlimited.every(hasFile));
    }
    equal(hasFile(limited), false);
    ok((await commandAt(ours, agent, "info")).includes(`\tuser: = ${command}\n`));
    await configure(config, { command, event: ["user"] });
    Deno.kill(agent.pid, "SIGHUP");
    const refusal = `Invalid event handler '${command}': unknown key 'event'. Did you mean 'events'?\n`;
    await eventually("the misspelt key", PATIENCE_MS, () => agent.output.includes(refusal));
  });
  // The background processes write into the directory until it is gone.
  await eventually("the directory is removed", PATIENCE_MS, () => {
    return Deno.remove(directory, { recursive: true }).then(() => true, () => false);
  });
});
