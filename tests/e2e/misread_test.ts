/** Mistakes of a first try that need real agents or files. The others are in tests/unit/cli/misread_arguments_test.ts. */
import { commandAt, eventually, PATIENCE_MS, runCommand, withAgents } from "../lab/agents.ts";
import { testOurs } from "../lab/binaries.ts";
import { deepEqual, equal, match } from "../support/assert.ts";

async function conflictsAt(ours: string, rpc: string): Promise<string[]> {
  const { stdout } = await runCommand(ours, ["doctor", "-format=json", `-rpc-addr=${rpc}`]);
  return JSON.parse(stdout).findings.filter(({ code }) => code === "name-conflict").map(({ text }) => text);
}

testOurs("e2e: the doctor reports two new agents with the same name", (ours) =>
  withAgents(async (start) => {
    const one = await start({ binary: ours, name: "ubuntu", host: "127.0.168.1" });
    const two = await start({ binary: ours, name: "ubuntu", host: "127.0.168.2" });
    await commandAt(ours, one, "join", "127.0.168.2");
    for (const { rpc } of [one, two]) {
      await eventually("a finding", PATIENCE_MS, async () => (await conflictsAt(ours, rpc)).length > 0, 250);
    }
    deepEqual(await conflictsAt(ours, one.rpc), [
      "Two hosts use the name ubuntu: 127.0.168.1:7946 and 127.0.168.2:7946.",
    ]);
  }));

testOurs(
  "e2e: an agent that joins itself, or rejoins from a new address, has no name conflict",
  (ours) =>
    withAgents(async (start) => {
      const seed = await start({ binary: ours, name: "seed", host: "127.0.168.3" });
      const before = await start({ binary: ours, name: "web", host: "127.0.168.4" });
      const join = async (rpc: string) => {
        const { code, stderr } = await runCommand(ours, ["join", `-rpc-addr=${rpc}`, "127.0.168.3"]);
        deepEqual([code, stderr, await conflictsAt(ours, rpc)], [0, "", []]);
      };
      await join(seed.rpc);
      await join(before.rpc);
      await before.kill();
      await join((await start({ binary: ours, name: "web", host: "127.0.168.5" })).rpc);
    }),
);

testOurs(
  "e2e: serf leave refuses another member's name, and ignores other arguments",
  (ours) =>
    withAgents(async (start) => {
      const one = await start({ binary: ours, name: "one", host: "127.0.168.6" });
      const two = await start({
        binary: ours,
        name: "two",
        host: "127.0.168.7",
        args: ["-join=127.0.168.6"],
      });
      const leave = ({ rpc }, ...args: string[]) => runCommand(ours, ["leave", `-rpc-addr=${rpc}`, ...args]);
      const refused = await leave(two, "one");
      deepEqual([refused.code, refused.stderr], [1, ""]);
      match(refused.stdout, /not 'one'\. .* -rpc-addr\. .* 'serf force-leave one'\n$/);
      match((await leave(two, "127.0.168.6")).stderr, /^Warning: 'serf leave' ignores the argument/);
      equal(await two.ended(), 0);
      equal((await leave(one, "--", "two")).code, 0);
    }),
);
