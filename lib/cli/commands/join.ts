/** Implements `serf join`, which tells a running agent to join a cluster. */
import { joinAdvice } from "../../agent/join_fault.ts";
import { errorText } from "../../base/error_text.ts";
import { CommandFailure, defineCommand, orFail, UsageFailure } from "../command.ts";
import { flag } from "../flags.ts";
import { nameConflictWarning } from "../join_conflict.ts";
import { patienceOf } from "../join_patience.ts";
import { RPC_FLAGS, withClient } from "../rpc_options.ts";

/** Makes the agent join a cluster. The command succeeds if at least one address can be contacted. */
export default defineCommand({
  name: "join",
  args: "[options] address ...",
  about: [
    "Makes a running agent join a cluster. You only need the address of one member. If you omit the port, " +
    "the agent uses its own gossip port number.",
  ],
  flags: [
    flag(
      "replay",
      "bool",
      "",
      "Also run event handlers for recent user events (see 'serf event') that were sent before this node joined.",
    ),
    ...RPC_FLAGS,
  ],
}, (context) => {
  const { flags: { rest }, platform: { ui, clock } } = context;
  if (rest.length === 0) throw new UsageFailure("At least one address to join must be specified.");
  // `serf join "$PEER"` passes an empty address if the variable is unset.
  const addresses = rest.filter((address) => address.trim() !== "");
  if (addresses.length === 0) {
    throw new CommandFailure(
      "Error joining the cluster: the address is empty. Check for an unset shell variable",
    );
  }
  if (addresses.length < rest.length) ui.err("Warning: ignoring an empty join address\n");
  const replay = context.flags.bool("replay") ?? false;
  const { connect, attempt, waitsForConflict } = patienceOf(context.platform);
  return withClient(context, async (client) => {
    const startMs = clock.nowMs();
    const joined = attempt(() => client.join(addresses, replay)).catch((error) => {
      // Print only the advice to standard error. The error itself goes to standard output (interfaces.md 1.3).
      const advice = joinAdvice(errorText(error));
      if (advice !== undefined) ui.err(`${advice}\n`);
      throw error;
    });
    const contacted = await orFail("Error joining the cluster", joined);
    ui.out(`Successfully joined cluster by contacting ${contacted} nodes.\n`);
    const warning = waitsForConflict ? await nameConflictWarning(client, clock, startMs) : undefined;
    if (warning !== undefined) ui.err(`${warning}\n`);
  }, connect);
});
