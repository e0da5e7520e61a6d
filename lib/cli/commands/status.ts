/** Implements `serf status`, which prints a human-readable overview of the cluster. */
import type { AgentReport } from "../../report/report.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, defineCommand } from "../command.ts";
import { flag } from "../flags.ts";
import { withEitherAgent } from "../diagnostics/agent_reports.ts";
import { goJson, type JsonValue } from "../go_json.ts";
import { paintFor } from "../paint.ts";
import { statusText } from "../diagnostics/status_text.ts";
import { hashicorpQuestions, OWN_QUESTIONS, type Questions, watchStatus } from "../diagnostics/watch.ts";
import { readFormat } from "../output.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";

/** Prints the state of the cluster and its members. This output is for people; scripts use `serf members`. */
export default defineCommand({
  name: "status",
  args: "[options]",
  ignoresArguments: true,
  about: [
    "Shows an overview of the cluster as the agent sees it: a summary, the services, and then the " +
    "members. Members with problems are listed first. The SINCE column shows how long a member has had " +
    "its current status. The RTT column shows the round-trip time between the agent and the member.",
    "To find the cause of a problem, run 'serf doctor'. In scripts, use -format=json or 'serf members'.",
  ],
  flags: [
    FORMAT_FLAG,
    flag(
      "watch",
      "bool",
      "",
      "Show a live view of the cluster and its problems. Use the arrow keys to scroll, '/' to filter, and " +
        "'q' to quit.",
    ),
    ...RPC_FLAGS,
  ],
}, (context) => {
  const format = readFormat(context.flags);
  const isWatching = context.flags.bool("watch") ?? false;
  if (isWatching && !context.platform.ui.isTerminal) throw new CommandFailure("-watch needs a terminal");
  const use = (questions: Questions) => async (client: RpcClient) =>
    isWatching
      ? await watchStatus(client, questions, context)
      : show(await questions.report(client), format, context);
  return withEitherAgent(context, use(OWN_QUESTIONS), use(hashicorpQuestions(context.platform.clock)));
});

function show(report: AgentReport, format: string, { platform }: CommandContext): number {
  const text = format === "json"
    ? goJson(report as unknown as JsonValue) + "\n"
    : statusText(report, platform.ui.size?.columns ?? Infinity, paintFor(platform));
  platform.ui.out(text);
  return 0;
}
