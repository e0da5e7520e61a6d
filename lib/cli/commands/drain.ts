import { errorText } from "../../base/error_text.ts";
import { printableLine } from "../../base/printable.ts";
import { RpcErrorText } from "../../rpc/rpc_error.ts";
import { CommandFailure, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";

export default defineCommand({
  name: "drain",
  args: "[options]",
  about: [
    "Removes the tags of all checks of the agent, so that other members no longer find its services. Use it before " +
    "maintenance. The agent stays a member, and keeps its other tags. The command returns when the change is sent.",
    "If the agent has a snapshot, the drain survives a restart. If the agent has tokens, the command needs one with " +
    "the role admin.",
  ],
  flags: [
    ...RPC_FLAGS,
    flag("off", "bool", "", "End the drain. Each check runs at once, and its tags return if it passes."),
  ],
}, (context) => {
  // `serf drain off` and `serf drain web2` must not drain this agent.
  if (context.flags.rest.length > 0) {
    throw new CommandFailure(
      "'serf drain' takes no arguments. To end a drain, write -off. To drain another agent, use -rpc-addr",
    );
  }
  return withClient(context, async (client) => {
    const { ui } = context.platform, isOn = context.flags.get("off") !== true;
    const prefix = isOn ? "Error draining" : "Error ending the drain";
    const notes = await orFail(prefix, client.drain(isOn).catch(explainOlderAgent));
    for (const note of notes) ui.err(`${printableLine(note)}\n`);
    ui.out(isOn ? "Drained: the tags of all checks are removed\n" : "The agent is not drained\n");
  }, connectToStartingAgent);
});

function explainOlderAgent(error: unknown): never {
  if (errorText(error) !== RpcErrorText.unsupportedCommand) throw error;
  throw new Error("this agent has neither checks nor this command. Use 'serf tags' instead", {
    cause: error,
  });
}
