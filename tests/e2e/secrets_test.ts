/** Places where a secret must not show up: a handler's environment, open files, and error messages. */
import { commandAt, eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok } from "../support/assert.ts";

const KEY = "U3Wk7CrclDDucRaDMtS6dqyMfEy1oD/9rz7ZQaRgj78=";

async function inDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const directory = await Deno.realPath(await Deno.makeTempDir());
  await run(directory).finally(() => Deno.remove(directory, { recursive: true }));
}

testOurs(
  "e2e: after a plain init, commands need the tokens, and handlers get only their directory",
  (ours) =>
    inDirectory((directory) =>
      withAgents(async (start) => {
        const init = await runCommand(ours, [
          "init",
          `-dir=${directory}`,
          "-node=a",
          "-advertise=127.0.182.4",
        ]);
        const variable = `SERF_TOKEN_DIR=${directory}/run`;
        ok(init.stdout.includes(variable), init.stdout);
        const handler = `query:env=env; ${ours} tags -rpc-addr=127.0.182.4:7373 -set own=yes`;
        const args = [`-config-dir=${directory}`, `-event-handler=${handler}`];
        const a = await start({
          binary: ours,
          name: "a",
          host: "127.0.182.4",
          args,
          env: { PATH: Deno.env.get("PATH") },
        });
        for (const command of [["keys", "-list"], ["init", "-print"], ["event", "deploy"]]) {
          const { code, stdout } = await runCommand(ours, [
            command[0],
            `-rpc-addr=${a.rpc}`,
            ...command.slice(1),
          ]);
          deepEqual([code, stdout.includes(`set ${variable}`)], [1, true], stdout);
        }
        const env = { SERF_TOKEN_DIR: `${directory}/run` };
        const { stdout } = await runCommand(ours, ["query", `-rpc-addr=${a.rpc}`, "-timeout=60s", "env"], {
          env,
        });
        deepEqual([stdout.includes(variable), stdout.includes("serf-token-")], [true, false], stdout);
        match(await commandAt(ours, a, "members"), /own=yes/);
      })
    ),
);

testOurs(
  "e2e: an agent closes each of its files that shows more than its commands do",
  (ours) =>
    inDirectory((directory) =>
      withAgents(async (start) => {
        const names = ["history", "snapshot", "snapshot.events", "keyring", "tags"];
        await Deno.writeTextFile(`${directory}/keyring`, JSON.stringify([KEY]));
        await Deno.writeTextFile(`${directory}/tags`, "{}");
        const flags = ["history", "snapshot", "keyring-file", "tags-file"];
        const openAfter = async (config: object) => {
          await Deno.writeTextFile(`${directory}/c.json`, JSON.stringify(config));
          const args = flags.map((flag) => `-${flag}=${directory}/${flag.replace("-file", "")}`);
          const a = await start({
            binary: ours,
            name: "a",
            host: "127.0.182.5",
            args: [...args, `-config-file=${directory}/c.json`],
          });
          await a.signal("SIGTERM");
          const open = names.filter((name) => Deno.statSync(`${directory}/${name}`).mode & 0o077);
          for (const name of names) await Deno.chmod(`${directory}/${name}`, 0o644);
          return open;
        };
        ok(!(await openAfter({})).includes("history"));
        deepEqual(await openAfter({}), ["snapshot", "keyring", "tags"]);
        deepEqual(await openAfter({ token_dir: `${directory}/run` }), ["snapshot", "tags"]);
        deepEqual(await openAfter({ rpc_auth: "x" }), []);
      })
    ),
);

testOurs(
  "e2e: no error repeats a secret that was given as a path",
  (ours) =>
    inDirectory(async (directory) => {
      const outputOf = async (command: string, config: object) => {
        await Deno.writeTextFile(`${directory}/c.json`, JSON.stringify(config));
        const args = {
          agent: [`-config-dir=${directory}`],
          validate: [directory],
          init: [`-dir=${directory}`],
        }[command];
        const { code, stdout, stderr } = await runCommand(ours, [command, ...args]);
        equal(code, 1, stdout);
        return stdout + stderr;
      };
      const rightOptions = {
        encrypt_key_file: "encrypt_key",
        keyring_file: "encrypt_key",
        rpc_auth_file: "rpc_auth",
      };
      for (const [option, right] of Object.entries(rightOptions)) {
        for (const command of ["agent", "validate", "init"]) {
          const output = await outputOf(command, { [option]: KEY });
          ok(
            output.includes(option) && output.includes(`'${right}'`) && !output.includes(KEY.slice(0, 9)),
            output,
          );
        }
        match(await outputOf("agent", { [option]: "/no/such" }), /\/no\/such: no such file/);
      }
      const { stdout } = await runCommand(ours, ["members"], { env: { SERF_RPC_AUTH_FILE: KEY } });
      ok(stdout.includes("Put the token in SERF_RPC_AUTH") && !stdout.includes(KEY), stdout);
    }),
);

testOurs(
  "e2e: credentials in a join address reach neither the log nor the doctor",
  (ours) =>
    withAgents(async (start) => {
      const address = "provider=vsphere password=hunter2";
      const a = await start({
        binary: ours,
        name: "a",
        host: "127.0.182.6",
        args: [`-retry-join=${address}`],
      });
      await runCommand(ours, ["join", `-rpc-addr=${a.rpc}`, address]);
      await eventually("the join fails", PATIENCE_MS, () => /\[WARN\].*provider=vsphere/.test(a.output));
      match(a.output, /'retry_join'.*'join_command'/);
      const { stdout } = await runCommand(ours, ["doctor", `-rpc-addr=${a.rpc}`, "-format=json"]);
      ok(stdout.includes("provider=vsphere") && !(a.output + stdout).includes("hunter2"), a.output + stdout);
    }),
);
