/** Implements `serf reload`, which tells the agent to reload its config files and reports the result. */
import { printableLine } from "../../base/printable.ts";
import { isUnsupported } from "../../rpc/rpc_error.ts";
import { CommandFailure, defineCommand, orFail } from "../command.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";

export default defineCommand({
  name: "reload",
  args: "[options]",
  ignoresArguments: true,
  about: [
    "Makes the agent reload its config files, as SIGHUP does, and waits for the result. If the agent " +
    "rejects the new configuration, it keeps the old one. The command then prints the errors and exits " +
    "with code 1.",
    "If you changed options that require a restart, the command lists them on standard error. If the " +
    "agent uses tokens, you need an 'admin' token that is valid under the old configuration.",
  ],
  flags: RPC_FLAGS,
}, (context) =>
  withClient(context, async (client) => {
    const { ui } = context.platform;
    const { faults, notes } = await orFail("Error reloading", client.reload().catch(explainOlderAgent));
    for (const note of notes) ui.err(`${printableLine(note)}\n`);
    if (faults.length > 0) {
      // Print the config errors last, because scripts often show only the last line.
      throw new CommandFailure(
        ["Error reloading: the agent keeps its old configuration", ...faults].join("\n"),
      );
    }
    ui.out("Configuration reloaded\n");
  }, connectToStartingAgent));

function explainOlderAgent(error: unknown): never {
  if (!isUnsupported(error)) throw error;
  throw new Error("this agent does not support this command. Send SIGHUP to its process instead", {
    cause: error,
  });
}
