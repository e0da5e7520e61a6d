/** The commands that `serf doctor` and `serf validate` suggest, pasted into a shell. */
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, ok } from "../support/assert.ts";
import { Forger } from "../support/forger.ts";

const HOST = "127.18.2.1";
const NAMES = ["x$(touch ran) 1", "-prune", "a`touch ran`'\u202e\x1b[2K\nb"];

// deno-lint-ignore no-control-regex
const CONTROL = /[\x00-\x09\x0b-\x1f\x7f-\x9f\u202a-\u202e]|^b\b/m;

/** Runs commands in `directory`. `serf` is the program under test. */
async function paste(ours: string, directory: string, commands: readonly string[], rpc = ""): Promise<void> {
  const script = ['cd "$DIRECTORY"', 'serf() { "$OURS" "$@"; }', ...commands].join("\n");
  const env = { DIRECTORY: directory, OURS: ours, SERF_RPC_ADDR: rpc, PATH: Deno.env.get("PATH") ?? "" };
  const { code, stdout, stderr } = await runCommand("/bin/sh", ["-ec", script], { env });
  equal(code, 0, script + stdout + stderr);
  ok(![...Deno.readDirSync(directory)].some(({ name }) => name === "ran"), script);
}

testOurs(
  "e2e: the commands that serf doctor suggests remove members with any name, and run nothing else",
  (ours) =>
    withAgents(async (start) => {
      const agent = await start({ binary: ours, name: "one", host: HOST });
      await start({ binary: ours, name: "two", host: "127.18.2.2", args: [`-join=${HOST}`] });
      const statuses = async () =>
        (await membersOf(ours, agent.rpc)).filter(({ name }) => NAMES.includes(name)).map(({ status }) =>
          status
        ).join();
      const forger = new Forger(HOST);
      for (const [index, name] of NAMES.entries()) {
        await forger.alive(name, new Map(), Uint8Array.of(127, 18, 2, 10 + index));
        await forger.dead(name, "two");
      }
      forger.close();
      await eventually(
        "all have failed",
        PATIENCE_MS,
        async () => await statuses() === "failed,failed,failed",
      );

      const { stdout: doctor } = await runCommand(ours, ["doctor", "-all", `-rpc-addr=${agent.rpc}`]);
      const screens = [await commandAt(ours, agent, "status"), await commandAt(ours, agent, "history")];
      for (const text of [doctor, ...screens, agent.output]) ok(!CONTROL.test(text), JSON.stringify(text));
      const commands = Array.from(doctor.matchAll(/remove it: `(.*)`/g), ([, command]) => command!);
      equal(commands.length, NAMES.length, doctor);
      const directory = await Deno.makeTempDir();
      await paste(ours, directory, commands, agent.rpc).finally(() =>
        Deno.remove(directory, { recursive: true })
      );
      equal(await statuses(), "left,left,left");
    }),
);

testOurs("e2e: the commands that serf validate suggests fix files with any name", async (ours) => {
  const directory = await Deno.makeTempDir();
  try {
    const script = `${directory}/run.sh`;
    const file = `${directory}/a'$(touch ran)'.json`;
    await Deno.writeTextFile(script, "#!/bin/sh\r\n");
    await Deno.writeTextFile(file, JSON.stringify({ rpc_auth: "x", event_handlers: [script] }));
    await Deno.chmod(file, 0o644);
    const programs: string[][] = [];
    for (let round = 0; round < 3; round++) {
      const { stdout } = await runCommand(ours, ["validate", `-config-file=${file}`]);
      const commands = Array.from(stdout.matchAll(/Run: (.*)/g), ([, command]) => command!);
      programs.push(commands.map((command) => command.split(" ", 2).join(" ")).sort());
      await paste(ours, directory, commands);
    }
    deepEqual(programs, [["chmod +x", "chmod o-r"], ["sed -i"], []]);
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
