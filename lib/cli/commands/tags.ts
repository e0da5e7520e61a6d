/** Implements `serf tags`, which sets or deletes tags on a running agent. */
import { defineCommand, orFail, UsageFailure } from "../command.ts";
import { flag } from "../flags.ts";
import { connectToStartingAgent, RPC_FLAGS, withClient } from "../rpc_options.ts";
import { parseTags } from "../tag_flags.ts";
import { checkTagNames, checkTags } from "../value_checks.ts";

/** Changes the agent's tags. `-delete` is applied before `-set`, so a tag passed to both ends up set. */
export default defineCommand({
  name: "tags",
  args: "[options] ...",
  ignoresArguments: true,
  about: ["Changes the tags of a running agent. The agent sends the updated tags to the cluster."],
  flags: [
    ...RPC_FLAGS,
    { ...flag("set", "list", " key=value", "Add or change a tag. May be repeated."), check: checkTags },
    { ...flag("delete", "list", " key", "Remove a tag. May be repeated."), check: checkTagNames },
  ],
}, (context) => {
  const pairs = context.flags.list("set") ?? [];
  const removed = context.flags.list("delete") ?? [];
  if (pairs.length === 0 && removed.length === 0) throw new UsageFailure("");
  return withClient(context, async (client) => {
    const tags = parseTags(pairs);
    await orFail("Error setting tags", client.setTags(tags, removed));
    context.platform.ui.out("Successfully updated agent tags\n");
  }, connectToStartingAgent);
});
