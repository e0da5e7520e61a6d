/** Key rotations on agents that have no keyring file, and `serf keys` with several keys. */
import { commandAt, eventually, membersOf, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match, ok, throws } from "../support/assert.ts";

const [OLD, NEW, NEWER] = ["the old test key", "a new key of 24 bytes ..", "a newer test key"].map(btoa);

async function keysAt(ours: string, agent): Promise<string[]> {
  return [...(await commandAt(ours, agent, "keys", "-list")).matchAll(/^(\S+) +\[/gm)].map(([, key]) => key)
    .sort();
}

testOurs(
  "e2e: an agent with encrypt_key keeps its rotated keys until its configured key changes",
  (ours) =>
    withAgents(async (start) => {
      const directory = await Deno.makeTempDir();
      const configure = (key: string) =>
        Deno.writeTextFile(`${directory}/c.json`, JSON.stringify({ encrypt_key: key }), { mode: 0o600 });
      await configure(OLD);
      await Deno.writeTextFile(`${directory}/ring`, JSON.stringify([OLD]));
      const a = await start({
        binary: ours,
        name: "a",
        host: "127.0.182.1",
        args: [`-keyring-file=${directory}/ring`],
      });
      const args = [`-config-file=${directory}/c.json`, `-snapshot=${directory}/s`, "-join=127.0.182.1"];
      const startB = () => start({ binary: ours, name: "b", host: "127.0.182.2", args });
      const restart = async () => {
        await b.kill();
        b = await startB();
        equal((await membersOf(ours, b.rpc)).length, 2);
      };
      const keys = async (flag: string) => {
        const { code, stdout, stderr } = await runCommand(ours, ["keys", `-rpc-addr=${b.rpc}`, flag]);
        equal(code, 0, stdout);
        return stderr;
      };
      let b = await startB();
      equal(await keys(`-install=${NEW}`), "");
      match(
        await keys(`-use=${NEW}`),
        /^Warning: b: The configuration still has an old key\. Write the new key into it\n$/,
      );
      await restart();
      match(await keys(`-remove=${OLD}`), /^Warning: b: /);
      await restart();
      deepEqual(await keysAt(ours, b), [NEW]);
      const stored = await Deno.readTextFile(`${directory}/s.keys`);
      ok(![stored, atob(stored)].some((text) => text.includes(NEW) || text.includes(atob(NEW))));
      equal((await Deno.stat(`${directory}/s.keys`)).mode & 0o777, 0o600);
      await eventually("the doctor names b", PATIENCE_MS, async () => {
        const { stdout } = await runCommand(ours, ["doctor", `-rpc-addr=${b.rpc}`]);
        return /on b .* might not come back after a restart: its configuration has an old key/.test(
          stdout.replace(/\s+/g, " "),
        );
      });

      // The configuration catches up without a restart, and then the next rotation begins.
      await configure(NEW);
      await keys(`-install=${NEWER}`);
      await keys(`-use=${NEWER}`);
      await keys(`-remove=${NEW}`);
      await restart();
      deepEqual(await keysAt(ours, b), [NEWER]);

      await configure(NEWER);
      await restart();
      throws(() => Deno.statSync(`${directory}/s.keys`), Deno.errors.NotFound);
      await Promise.all([a.kill(), b.kill()]);
      await Deno.remove(directory, { recursive: true });
    }),
);

testOurs(
  "e2e: serf keys installs and removes every key that it is given, but uses only one",
  (ours) =>
    withAgents(async (start) => {
      const a = await start({ binary: ours, name: "a", host: "127.0.182.3", args: [`-encrypt=${OLD}`] });
      const keys = (flags: string, input = "") =>
        runCommand("/bin/sh", ["-c", `printf %s "$1" | "$0" keys -rpc-addr=${a.rpc} ${flags}`, ours, input]);
      equal((await keys(`-install=${NEW} -install ${NEWER}`)).code, 0);
      deepEqual(await keysAt(ours, a), [OLD, NEW, NEWER].sort());
      match((await keys("-use=-", `${NEW}\n${NEWER}\n`)).stdout, /^-use takes one key, but got 2/);
      match((await keys("-remove=-", `${NEW}\nnonsense\n`)).stdout, /^Nothing was changed, because word 2 /);
      match((await keys(`-remove=${NEW} -remove=`)).stdout, /^A -remove flag has no value/);
      const removed = await keys("-remove=-", `# Old keys\r\n${NEW}\r\n\r\n${OLD}\r\n${NEWER}`);
      equal(removed.code, 1);
      match(
        removed.stdout,
        /Removing the primary key is not allowed[^]*1 of 3 keys failed\. Their positions: 2\n$/,
      );
      deepEqual(await keysAt(ours, a), [OLD]);
    }),
);
