/** Implements `serf leave`, which tells the agent to leave the cluster gracefully and exit. */
import { defineCommand, orFail } from "../command.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";

/** Makes the agent leave the cluster. The agent responds after the leave, and then exits. */
export default defineCommand({
  name: "leave",
  args: "",
  ignoresArguments: true,
  about: [
    'Makes the agent leave the cluster and exit. The other members report its status as "left" rather ' +
    'than "failed".',
  ],
  flags: RPC_FLAGS,
}, (context) =>
  withClient(context, async (client) => {
    await orFail("Error leaving", client.leave());
    context.platform.ui.out("Graceful leave complete\n");
  }, connectToStartingAgent));
