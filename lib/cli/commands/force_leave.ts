/** Implements `serf force-leave`, which moves a failed member to the `left` state. */
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { defineCommand, orFail, UsageFailure } from "../command.ts";
import { isHashicorp } from "../diagnostics/agent_reports.ts";
import { flag } from "../flags.ts";
import { printable } from "../output.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";

/** Changes the status of a failed member to left. As in HashiCorp's command, an unknown member is not an error. */
export default defineCommand({
  name: "force-leave",
  args: "[options] name",
  about: [
    'Moves a failed member to the "left" state, so that agents stop trying to reconnect to it. If the ' +
    'member is actually still running, its state changes back to "alive".',
  ],
  flags: [
    ...RPC_FLAGS,
    flag(
      "prune",
      "bool",
      "",
      "Also remove the member from every agent's member list. The command fails if the member is alive.",
    ),
  ],
}, (context) => {
  const [node, ...others] = context.flags.rest;
  if (node === undefined || others.length > 0) {
    throw new UsageFailure("A node name must be specified to force leave.");
  }
  const prune = context.flags.bool("prune") ?? false;
  return withClient(context, async (client) => {
    const known = await client.members().catch(() => undefined);
    const isUnknown = known?.some(({ name }) => name === node) === false &&
      !await isMissing(client, node).catch(() => false);
    await orFail("Error force leaving", client.forceLeave(node, prune));
    if (isUnknown) {
      context.platform.ui.err(printable`Warning: there is no member named '${node}'\n`);
    }
  }, connectToStartingAgent);
});

/** True if the agent reports that this member is in its snapshot but unreachable, or that its peers list it. */
async function isMissing(client: RpcClient, name: string): Promise<boolean> {
  // HashiCorp's agent would close the connection when asked for a report.
  if (isHashicorp(await client.stats())) return false;
  const { rejoinFault, failedElsewhere = [], unlistedPartners = [] } = await client.report();
  return [...rejoinFault?.members ?? [], ...unlistedPartners].includes(name) ||
    failedElsewhere.some((member) => member.name === name);
}
