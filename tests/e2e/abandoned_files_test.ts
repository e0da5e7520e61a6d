/** The temporary directory of a leader without a snapshot, after the leader is killed. */
import { eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal } from "../support/assert.ts";

testOurs(
  "e2e: an agent deletes the temporary files that a killed agent left behind, and no others",
  async (binary) => {
    const directory = await Deno.makeTempDir();
    const sh = async (line: string) => {
      const { code, stdout, stderr } = await runCommand("/bin/sh", ["-ec", line], { cwd: directory });
      equal(code, 0, stderr);
      return stdout.split("\n").slice(0, -1);
    };
    await sh("mkdir tmp; echo secret > key.pem");
    await withAgents(async (start) => {
      const agent = (number: number) =>
        start({
          binary,
          name: `a${number}`,
          host: `127.0.216.${number}`,
          env: { TMPDIR: `${directory}/tmp` },
        });
      const upload = async ({ rpc }) => {
        const before = await sh("ls tmp");
        await runCommand(binary, ["rollout", `-rpc-addr=${rpc}`, "-file=key.pem", "cert"], {
          cwd: directory,
        });
        return (await sh("ls tmp")).find((name) => !before.includes(name));
      };
      const [killed, running] = [await agent(1), await agent(2)];
      const [abandoned, used] = [await upload(killed), await upload(running)];
      await sh(
        `cp key.pem tmp/${abandoned}; cp -a tmp/${abandoned} elsewhere; ln -s ../elsewhere tmp/serf-files-link
      cp -a elsewhere tmp/other; mkdir tmp/serf-files-unmarked; cp key.pem tmp/serf-files-unmarked`,
      );
      await killed.kill();
      const next = await agent(3);
      await eventually(
        "it is deleted",
        PATIENCE_MS,
        () => next.output.includes(`Deleted ${directory}/tmp/${abandoned},`),
      );
      deepEqual(
        await sh("LC_ALL=C ls tmp"),
        ["other", used, "serf-files-link", "serf-files-unmarked"].sort(),
      );
      deepEqual(await sh("cat elsewhere/key.pem"), ["secret"]);
    }).finally(() => Deno.remove(directory, { recursive: true }));
  },
);
