/** Implements `serf leave`, which tells the agent to leave the cluster gracefully and exit. */
import { shellWord } from "../../base/shell_command.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { ignoredArgument } from "../argument_check.ts";
import { type CommandContext, CommandFailure, defineCommand, orFail } from "../command.ts";
import { printable } from "../output.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";

/** Makes the agent leave the cluster. The agent responds after the leave, and then exits. */
export default defineCommand({
  name: "leave",
  args: "",
  about: [
    'Makes the agent leave the cluster and exit. The other members report its status as "left" rather ' +
    'than "failed".',
  ],
  flags: RPC_FLAGS,
}, (context) =>
  withClient(context, async (client) => {
    if (context.flags.rest.length > 0) await checkArguments(context, client);
    await orFail("Error leaving", client.leave());
    context.platform.ui.out("Graceful leave complete\n");
  }, connectToStartingAgent));

/** Scripts for HashiCorp's agent pass addresses, which it ignores. But whoever names a member means that member. */
async function checkArguments({ flags, platform }: CommandContext, client: RpcClient): Promise<void> {
  const [stats, members] = await orFail("Error leaving", Promise.all([client.stats(), client.members()]));
  const own = stats.get("agent")?.get("name");
  const other = members.find(({ name }) => name !== own && flags.rest.includes(name))?.name;
  if (other !== undefined && !flags.hasDoubleDash) {
    throw new CommandFailure(
      printable`Error: 'serf leave' would stop the local agent, not '${other}'. Run it on that host, or use -rpc-addr. If that member is down, use 'serf force-leave ${
        shellWord(other) ?? "NAME"
      }'`,
    );
  }
  platform.ui.err(`Warning: ${ignoredArgument({ name: "leave", flags: RPC_FLAGS }, flags)}\n`);
}
