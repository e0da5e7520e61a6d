import { sleep } from "../../support/timing.ts";
import { NO_BYTES } from "../../base/bytes.ts";
import { encodeBase64 } from "../../base/go_base64.ts";
import { printableLine } from "../../base/printable.ts";
import {
  absentTexts,
  type HostResult,
  type RetainedValue,
  type RolloutPlan,
  type RolloutProgress,
  rolloutSummary,
} from "../../health/deployments.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, defineCommand, orFail } from "../command.ts";
import { flag } from "../flags.ts";
import { nameAndPayload, PAYLOAD_FLAG } from "../name_and_payload.ts";
import { orFailIfOlder } from "../newer_command.ts";
import { goJson, type JsonValue, printable, readFormat } from "../output.ts";
import { paintFor } from "../paint.ts";
import {
  failureText,
  planLines,
  planWarnings,
  progressText,
  resultLines,
  stillRetainedText,
} from "../rollout_text.ts";
import { FORMAT_FLAG, RPC_FLAGS, withClient } from "../rpc_options.ts";
import { StatusLine } from "../status_line.ts";
import { parseTags } from "../tag_flags.ts";

/** The time between two requests for the progress. */
const POLL_MS = 200;

export default defineCommand({
  name: "rollout",
  args: "[options] name payload",
  about: [
    "Runs the handlers for a user event on one host after the other, and stops at the first failure. The targets are the members with a handler for 'user:NAME'. A host has succeeded when its handlers end with exit code 0, and its checks then pass.",
    "The exit code is 1 if a target has failed or was not started. It is 2 if all targets have succeeded, but selected members are down, do not answer, or are too old. Ctrl-C starts no further host, and waits for the running ones.",
  ],
  flags: [
    flag(
      "batch",
      "text",
      "=1",
      "How many hosts are at work at a time: a number, or a share of the targets such as 25%.",
    ),
    flag(
      "max-failures",
      "text",
      "=0",
      "How many hosts may fail before no further one starts: a number or a share.",
    ),
    flag(
      "check-timeout",
      "duration",
      "=1m",
      "The time that the checks of a host have to pass after its handlers.",
    ),
    flag(
      "retain",
      "bool",
      "",
      "If all targets succeed, retain the event, so that new and absent hosts catch up.",
    ),
    flag("dry-run", "bool", "", "Show the plan, and start nothing."),
    flag("node", "list", "=NAME", "Select only this member. May be repeated."),
    flag(
      "tag",
      "list",
      " key=regexp",
      "Select only members with a matching tag, as in 'serf query'. May be repeated.",
    ),
    PAYLOAD_FLAG,
    FORMAT_FLAG,
    ...RPC_FLAGS,
  ],
}, async (context) => {
  const { flags, platform: { ui } } = context;
  const format = readFormat(flags);
  const request = {
    ...await nameAndPayload(context, "event"),
    filterNodes: flags.list("node") ?? [],
    filterTags: parseTags(flags.list("tag") ?? []),
    batch: flags.text("batch") ?? "1",
    maxFailures: flags.text("max-failures") ?? "0",
    checkMs: Math.ceil(Number(flags.durationNs("check-timeout") ?? 0n) / 1e6),
    retain: flags.bool("retain") ?? false,
  };
  return await withClient(context, async (client) => {
    const plan = await orFailIfOlder("Error planning the roll-out", client.planRollout(request));
    for (const line of planWarnings(plan)) ui.err(`${line}\n`);
    if (plan.targets.length === 0) {
      const text = `No selected member has a handler for 'user:${request.name}'`;
      const advice = "Check the name, and reload the agents after a change of their handlers";
      throw new CommandFailure(printableLine([text, ...absentTexts(plan), advice].join(". ")));
    }
    const isComplete = plan.down.length + plan.silent.length + plan.older.length === 0;
    if (flags.bool("dry-run")) {
      ui.out(`${format === "json" ? goJson(plan as unknown as JsonValue) : planLines(plan).join("\n")}\n`);
      return isComplete ? 0 : 2;
    }
    const other = await otherRetained(client, request.name, request.payload);
    const { results, end } = await follow(client, plan, context);
    const notStarted = plan.targets.filter((target) => !results.some(({ member }) => member === target));
    const isRetained = end?.isRetained ?? false;
    const suffix = !request.retain ? "" : isRetained ? ". Retained" : ". Not retained";
    if (format === "json") {
      ui.out(`${goJson({ ...plan, results, notStarted, isRetained } as unknown as JsonValue)}\n`);
    } else if (end !== undefined) ui.out(printable`${rolloutSummary(plan, results)}${suffix}\n`);
    const hasFailure = results.some(({ status }) => status !== "ok");
    if (hasFailure && format === "text") {
      ui.err(`${failureText(notStarted, Boolean(request.payload?.length))}\n`);
    }
    if (end?.retainFault) ui.err(printable`${end.retainFault}\n`);
    const isOk = end?.retainFault === "" && notStarted.length === 0 && !hasFailure;
    if (!isRetained && other !== undefined) ui.err(`${stillRetainedText(other)}\n`);
    return !isOk || request.retain && !isRetained ? 1 : isComplete ? 0 : 2;
  });
});

/** The retained value with this name, if it has another payload. */
async function otherRetained(
  client: RpcClient,
  name: string,
  payload: Uint8Array | null,
): Promise<RetainedValue | undefined> {
  const values = await orFail("Error planning the roll-out", client.retained());
  const own = encodeBase64(payload ?? NO_BYTES);
  return values.find((value) => value.name === name && value.payload !== own);
}

/** Starts the roll-out, and prints each result. @returns no `end` after a second Ctrl-C. */
async function follow(
  client: RpcClient,
  plan: RolloutPlan,
  { flags, platform }: CommandContext,
): Promise<Pick<RolloutProgress, "results" | "end">> {
  const { ui, clock } = platform;
  const isText = readFormat(flags) === "text";
  const status = new StatusLine(ui);
  const results: HostResult[] = [];
  let interrupts = 0;
  let isStopped = false;
  // The second one must also end the wait for an agent that does not answer.
  const { promise: abandoned, resolve: abandon } = Promise.withResolvers<undefined>();
  const unlisten = platform.onSignal("SIGINT", () => ++interrupts > 1 && abandon(undefined));
  try {
    for (;;) {
      const stops = interrupts > 0;
      const prefix =
        "The roll-out has lost its agent. No further host starts, and the running ones finish by themselves";
      const progress = await Promise.race([
        abandoned,
        orFail(prefix, client.rolloutProgress(results.length, stops)),
      ]);
      if (progress === undefined) return { results };
      results.push(...progress.results);
      status.hide();
      for (const result of isText ? progress.results : []) {
        ui.out(`${resultLines(result, plan, paintFor(platform)).join("\n")}\n`);
      }
      if (progress.end !== undefined) return { results, end: progress.end };
      if (stops && !isStopped) {
        ui.err("No further host starts. The running ones finish, also if you press Ctrl-C again\n");
      }
      isStopped = stops;
      if (isText) status.show(progressText(results.length, plan, progress));
      await sleep(clock, POLL_MS);
    }
  } finally {
    status.hide();
    unlisten();
  }
}
