import { errorText } from "../../base/error_text.ts";
import { printableLine } from "../../base/printable.ts";
import { RpcErrorText } from "../../rpc/rpc_error.ts";
import { CommandFailure, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { printable } from "../output.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";

export default defineCommand({
  name: "drain",
  args: "[options] [service ...]",
  about: [
    "Removes the tags of all checks of the agent, so that other members no longer find its services. Use it before " +
    "maintenance. The agent stays a member, and keeps its other tags. The command returns when the change is sent.",
    "With the name of a service, such as web, it drains only that one, and with web=5001 only the copy on this port.",
    "If the agent has a snapshot, the drain survives a restart. If the agent has tokens, the command needs one with " +
    "the role admin.",
  ],
  flags: [
    ...RPC_FLAGS,
    flag(
      "off",
      "bool",
      "",
      "End the drains of these services, or all. Each check runs at once, and its tags return if it passes.",
    ),
  ],
}, (context) => {
  const targets = context.flags.rest;
  if (targets.includes("off")) throw new CommandFailure("To end a drain, write -off");

  return withClient(context, async (client) => {
    const { ui } = context.platform;
    const isOn = context.flags.get("off") !== true;
    const prefix = isOn ? "Error draining" : "Error ending the drain";
    const notes = await orFail(
      prefix,
      client.drain(isOn, targets).catch((error) => explainOlderAgent(error, targets)),
    );
    for (const note of notes) ui.err(`${printableLine(note)}\n`);
    if (targets.length === 0) {
      ui.out(isOn ? "Drained: the tags of all checks are removed\n" : "The agent is not drained\n");
    }
    const stateOf = (target: string) =>
      isOn ? "Drained" : isStillDrained(target, notes) ? "Still drained" : "The drain has ended";
    for (const [state, same] of Map.groupBy(targets, stateOf)) {
      ui.out(printable`${state}: ${same.join(", ")}\n`);
    }
  }, connectToStartingAgent);
});

/** True if a wider drain includes the target. The reply, also that of version 1.3.0, says this only in its notes. */
function isStillDrained(target: string, notes: readonly string[]): boolean {
  const wider = ["all services", target.split("=")[0]];
  return wider.some((drain) => notes.some((note) => note.startsWith(`The drain of ${drain} goes on`)));
}

function explainOlderAgent(error: unknown, targets: readonly string[]): never {
  if (errorText(error) !== RpcErrorText.unsupportedCommand) throw error;
  if (targets.length > 0) {
    throw new Error("this agent is older than 1.3.0, and cannot drain a single service", { cause: error });
  }
  throw new Error("this agent has neither checks nor this command. Use 'serf tags' instead", {
    cause: error,
  });
}
