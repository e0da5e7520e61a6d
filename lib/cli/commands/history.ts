/** Implements `serf history`, which shows past incidents in the cluster, such as failures and network partitions. */
import { periodOf } from "../../agent/history/point_in_time.ts";
import { CommandFailure, defineCommand } from "../command.ts";
import { flag } from "../flags.ts";
import { withEitherAgent } from "../diagnostics/agent_reports.ts";
import { historyText } from "../diagnostics/history_text.ts";
import { goJson, type JsonValue } from "../go_json.ts";
import { paintFor } from "../paint.ts";
import { readFormat } from "../output.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";

export default defineCommand({
  name: "history",
  args: "[options]",
  ignoresArguments: true,
  about: [
    "Shows what happened in the cluster: network partitions, paused agents, reloads, failed handlers and " +
    "user events. It also shows when members failed, restarted, left or changed their address.",
    "The command queries up to 16 members, because any single member may have been cut off from the rest. " +
    "If only a few members saw an incident, the output names those members.",
    "To keep an agent's history across restarts, start the agent with -history.",
  ],
  flags: [
    flag(
      "since",
      "text",
      "=24h",
      "The start of the period to show. Give an age such as '90m', '5min' or '7d', or a time such as " +
        "'01:40', 'yesterday' or '2026-12-24 01:40'.",
    ),
    flag(
      "until",
      "text",
      "=0s",
      "The end of the period, in the same format as -since. If you give a time without a date, the command " +
        "uses the first occurrence of that time after the start of the period.",
    ),
    flag("member", "text", "=name", "Show only what happened to this member."),
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, (context) => {
  const format = readFormat(context.flags);
  const nowMs = context.platform.clock.wallMs();
  const since = context.flags.text("since");
  const until = context.flags.text("until");
  const { beginMs, endMs } = periodOf(since, until, nowMs);
  const member = context.flags.text("member") ?? "";
  if (Number.isNaN(beginMs)) throw notATime("since", since!);
  if (Number.isNaN(endMs)) throw notATime("until", until!);
  if (beginMs >= endMs) {
    throw new CommandFailure("The period is empty: -since must be earlier than -until and now");
  }
  return withEitherAgent(
    context,
    async (client) => {
      const period = {
        beginAgeMs: nowMs - beginMs,
        endAgeMs: nowMs - endMs,
        member,
      };
      const found = await client.history(period);
      const { ui } = context.platform;
      ui.out(
        format === "json" ? goJson(found as unknown as JsonValue) + "\n" : historyText(
          found,
          { beginMs, endMs, member },
          ui.size?.columns ?? Infinity,
          paintFor(context.platform),
        ),
      );
      return 0;
    },
    () =>
      Promise.reject(
        new CommandFailure(
          "This agent keeps no history, because it is HashiCorp's agent or an early version. Use -rpc-addr to connect to another agent",
        ),
      ),
  );
});

function notATime(flag: string, text: string): CommandFailure {
  return new CommandFailure(
    `Invalid time '${text}' for -${flag}: use an age such as 90m or 7d, or a time such as 01:40, yesterday or '2026-12-24 01:40'`,
  );
}
