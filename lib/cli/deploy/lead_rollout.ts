/** Plans a roll-out, runs it, and prints its result. */
import { encodeBase64 } from "../../base/go_base64.ts";
import { printableLine } from "../../base/printable.ts";
import { rolloutCommand } from "../../deploy/advised_command.ts";
import type { RetainedValue } from "../../deploy/inventory.ts";
import { absentTexts, outcomeOf, planExitCode } from "../../deploy/rollout/outcome.ts";
import type { RolloutPlan } from "../../deploy/rollout/progress.ts";
import type { RequestOf } from "../../rpc/commands.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import type { ParsedFlags } from "../flags.ts";
import { nameAndPayload } from "../name_and_payload.ts";
import { orFailIfOlder } from "../newer_command.ts";
import { goJson, type JsonValue, printable, readFormat } from "../output.ts";
import { withClient } from "../rpc_options.ts";
import { parseTags } from "../tag_flags.ts";
import { type Followed, RolloutFollower } from "./follow_rollout.ts";
import { requesterOf } from "./requester.ts";
import { failureText, planLines, planWarnings, stillRetainedText } from "./rollout_text.ts";
import { checkFilters, checkPayload } from "./slips.ts";

type Request = RequestOf<"rollout"> & { readonly payload: Uint8Array };

/** An agent of version 1.3.0 would ignore these flags. */
const NEWER_FLAGS = ["observe", "min-healthy", "wait", "restart-timeout", "skip-current"];

export async function leadRollout(context: CommandContext): Promise<number> {
  const { flags, platform: { ui } } = context;
  const format = readFormat(flags);
  const request = await readRequest(context);
  return await withClient(context, async (client) => {
    const plan = await makePlan(context, client, request);
    if (request.dryRun) {
      ui.out(`${format === "json" ? goJson(planJson(plan)) : planLines(plan).join("\n")}\n`);
      return planExitCode(plan);
    }
    const values = await orFail("Error planning the roll-out", client.retained());
    const retained = values.find(({ name }) => name === request.name);
    return report(context, request, await new RolloutFollower(context, client, plan).follow(), retained);
  });
}

async function readRequest(context: CommandContext): Promise<Request> {
  const { flags, platform } = context;
  const duration = (name: string) => flags.get(name) === undefined ? "" : `${durationMs(flags, name)}ms`;
  const request = {
    ...await nameAndPayload(context, "event"),
    filterNodes: flags.list("node") ?? [],
    filterTags: parseTags(flags.list("tag") ?? []),
    batch: flags.text("batch") ?? "1",
    maxFailures: flags.text("max-failures") ?? "0",
    minHealthy: flags.text("min-healthy") ?? "",
    checkMs: durationMs(flags, "check-timeout"),
    observe: duration("observe"),
    wait: duration("wait"),
    restartTimeout: duration("restart-timeout"),
    retain: flags.bool("retain") ?? false,
    retainMinority: flags.bool("retain-minority") ?? false,
    skipCurrent: flags.bool("skip-current") ?? false,
    dryRun: flags.bool("dry-run") ?? false,
    user: requesterOf(platform),
  };
  checkPayload(flags, request.payload, request.retain);
  checkFilters(request.filterTags);
  if (request.retainMinority && !request.retain) {
    throw new CommandFailure("-retain-minority needs -retain. Add that flag");
  }
  return request;
}

function durationMs(flags: ParsedFlags, name: string): number {
  const ns = flags.durationNs(name) ?? 0n;
  if (ns < 0n) throw new CommandFailure(`-${name} is negative. Write a time such as -${name}=30s`);
  return Math.ceil(Number(ns) / 1e6);
}

async function makePlan(
  { flags, platform: { ui } }: CommandContext,
  client: RpcClient,
  request: Request,
): Promise<RolloutPlan> {
  const plan = await orFailIfOlder("Error planning the roll-out", client.ask("rollout", request));
  const newer = NEWER_FLAGS.find((name) => flags.get(name) && flags.get(name) !== "0");
  if (plan.id === 0 && newer !== undefined) {
    throw new CommandFailure(
      `This agent is older than 1.4.0, and lacks -${newer}. Ask another one with -rpc-addr`,
    );
  }
  // Without targets, the only possible warning is about a filter that selects nobody.
  if (plan.targets.length === 0 && plan.warnings.length > 0) {
    throw new CommandFailure(printableLine(plan.warnings[0]!));
  }
  for (const line of planWarnings(plan, request.name)) ui.err(`${line}\n`);
  if (plan.targets.length > 0) return plan;
  const text = `No selected member has a handler for 'user:${request.name}'`;
  const advice = "Check the name, and reload the agents after a change of their handlers";
  throw new CommandFailure(printableLine([text, ...absentTexts(plan), advice].join(". ")));
}

/** @param retained the value before the roll-out. @returns the exit code. */
function report(
  { flags, platform: { ui } }: CommandContext,
  request: Request,
  { plan, results: all, end }: Followed,
  retained: RetainedValue | undefined,
): number {
  const isText = readFormat(flags) === "text";
  const { results, skipped, notStarted, hasFailure, summary, exitCode } = outcomeOf(
    plan,
    all,
    end,
    request.retain,
  );
  const isRetained = end?.isRetained ?? false;
  const other = retained?.payload === encodeBase64(request.payload) ? undefined : retained;
  if (!isText) ui.out(`${goJson(planJson(plan, { results, skipped, notStarted, isRetained }))}\n`);
  else if (end !== undefined) ui.out(printable`${summary}\n`);
  if (hasFailure && isText) {
    const earlier = plan.previous ?? other;
    const back = earlier && rolloutCommand(backFlags(request, plan), request.name, earlier);
    ui.err(`${failureText({ results, notStarted }, request.payload.length > 0, back)}\n`);
  }
  if (end?.retainFault) ui.err(printable`${end.retainFault}\n`);
  if (!request.retain && other !== undefined) ui.err(`${stillRetainedText(other)}\n`);
  return exitCode;
}

/** Going back must select the same members, and leave alone those that were not started. */
function backFlags({ filterNodes, filterTags }: Request, { id }: RolloutPlan): string[] {
  return [
    ...id === 0 ? [] : ["-skip-current"],
    ...filterNodes.map((name) => `-node=${ownWord(name)}`),
    ...Array.from(
      filterTags,
      ([tag, expression]) => `-tag ${ownWord(`${tag}=${expression}`)}`,
    ),
  ];
}

/** Quotes what the user has typed. Unlike the text of another member, it can keep characters such as `^` and `|`. */
function ownWord(text: string): string {
  return /^[\w.:/=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** The id is random, and only for the protocol. */
function planJson({ id: _, ...plan }: RolloutPlan, more: object = {}): JsonValue {
  return { ...plan, ...more } as unknown as JsonValue;
}
