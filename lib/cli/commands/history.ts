import { periodOf } from "../../agent/history/point_in_time.ts";
import { CommandFailure, defineCommand } from "../command.ts";
import { flag } from "../flags.ts";
import { withEitherAgent } from "../health/agent_reports.ts";
import { historyText } from "../health/history_text.ts";
import { paintFor } from "../paint.ts";
import { goJson, type JsonValue, readFormat } from "../output.ts";
import { FORMAT_FLAG, RPC_FLAGS } from "../rpc_options.ts";

/** Tells what happened in the cluster. */
export default defineCommand({
  name: "history",
  args: "[options]",
  ignoresArguments: true,
  about: [
    "Tells what happened in the cluster: when it was split, which members failed, restarted, moved or left, whose process was paused, which handlers and reloads failed, and which user events arrived. It asks up to 16 members, because a single one may have been cut off. If only a few of them saw something, it names them.",
    "An agent remembers its history after a restart if it has the option -history.",
  ],
  flags: [
    flag(
      "since",
      "text",
      "=24h",
      "The start of the period. Write an age such as 90m, 5min or 7d, or a time such as 01:40, yesterday or '2026-12-24 01:40'.",
    ),
    flag(
      "until",
      "text",
      "=0s",
      "The end of the period, written in the same way. A time without a day is the first such time after the start.",
    ),
    flag("member", "text", "=name", "Tells only what happened to this member."),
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
          "This agent keeps no history, because it is HashiCorp's agent or an early version. Ask another agent with -rpc-addr",
        ),
      ),
  );
});

function notATime(flag: string, text: string): CommandFailure {
  return new CommandFailure(
    `-${flag}: '${text}' is not a time. Write an age such as 90m or 7d, or a time such as 01:40, yesterday or '2026-12-24 01:40'`,
  );
}
