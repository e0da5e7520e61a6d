import { runCli } from "../../../lib/cli/all_commands.ts";
import { equal, match } from "../../support/assert.ts";
import { FakeAgent } from "./fake_agent.ts";

Deno.test("serf drain -off says that all drains have ended on a terminal, but prints a fixed line for scripts", async () => {
  const outputOf = async (isTerminal) => {
    const { fake } = new FakeAgent(({ command }) =>
      command.startsWith("drain") ? { body: { Notes: [] } } : undefined
    );
    fake.isTerminal = isTerminal;
    equal(await runCli(["drain", "-off"], fake.platform), 0);
    return fake.stdout;
  };
  match(await outputOf(true), /^All drains have ended\. /);
  equal(await outputOf(false), "The agent is not drained\n");
});
