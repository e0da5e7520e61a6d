/** HashiCorp's commands with named tokens, at an agent of this project. */
import { deepEqual, equal, match } from "../support/assert.ts";
import { runCommand, withAgents } from "../lab/agents.ts";
import { testBoth } from "../lab/binaries.ts";

const KEY = "AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
const CONFIG = {
  encrypt_key: KEY,
  read_tokens: { grafana: "g-secret" },
  write_tokens: { deploy: "d-secret" },
  admin_tokens: { alice: "a-secret" },
};

/** Commands with every form of reply: with and without a body, and with records. */
const COMMANDS: readonly (readonly string[])[] = [
  ["members"],
  ["info"],
  ["event", "x"],
  ["query", "-timeout=100ms", "x"],
  ["tags", "-set", "a=b"],
  ["keys", "-list"],
  ["join", "127.0.84.21"],
  ["force-leave", "nobody"],
];

testBoth(
  "interop: HashiCorp's commands exit with an error if the token's role does not allow them",
  (ours, theirs) =>
    withAgents(async (start) => {
      const config = await Deno.makeTempFile({ suffix: ".json" });
      await Deno.writeTextFile(config, JSON.stringify(CONFIG));
      const args = [`-config-file=${config}`];
      const agent = await start({ binary: ours, name: "one", host: "127.0.84.21", args });
      const outputs = async (token: string) => {
        const runs = COMMANDS.map(([name, ...rest]) => {
          const flags = [`-rpc-addr=${agent.rpc}`, `-rpc-auth=${token}`];
          return runCommand(theirs, [name!, ...flags, ...rest]);
        });
        return await Promise.all(runs);
      };
      const denied = (runs: Awaited<ReturnType<typeof outputs>>) =>
        runs.map(({ stdout }) => /Permission denied: (\S+) needs a token with the role/.exec(stdout)?.[1]);
      const reading = await outputs("g-secret");
      const administration = ["tags", "list-keys", "join", "force-leave"];
      deepEqual(denied(reading), [undefined, undefined, "event", "query", ...administration]);
      deepEqual(reading.map(({ code }) => code), [0, 0, 1, 1, 1, 1, 1, 1]);
      deepEqual(denied(await outputs("d-secret")), [...Array(4).fill(undefined), ...administration]);
      deepEqual((await outputs("a-secret")).map(({ code }) => code), Array(8).fill(0));
      const wrong = await outputs("wrong");
      for (const { code, stdout } of wrong) {
        equal(code, 1);
        match(stdout, /Invalid authentication token/);
      }
      await Deno.remove(config);
    }),
);
