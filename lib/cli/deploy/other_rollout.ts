/**
 * Implements `serf rollout -watch` and `serf rollout -stop`. These commands act on an existing rollout, regardless of
 * which member started the rollout.
 */
import { printableLine } from "../../base/printable.ts";
import { deploymentText, requesterText } from "../../deploy/model/labels.ts";
import { absentTexts } from "../../deploy/model/outcome.ts";
import type { HostResult, RolloutView } from "../../deploy/model/progress.ts";
import { versionText } from "../../deploy/model/run_text.ts";
import { ageText, listNames } from "../../base/human_text.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { sleep } from "../../support/timing.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { orFailIfUnsupported } from "../supported_agent.ts";
import { goJson, type JsonValue, printable, readFormat } from "../output.ts";
import { POLL_MS_MAX } from "./follow_rollout.ts";
import { ProgressScreen } from "./progress_screen.ts";
import { requesterOf } from "./requester.ts";

/** @returns the rollout's exit code. A rollout that was rolled back automatically counts as a failure. */
export async function watchRollout(
  context: CommandContext,
  client: RpcClient,
  name: string,
): Promise<number> {
  const { ui } = context.platform;
  const isText = readFormat(context.flags) === "text";
  const deployed = await orFailIfUnsupported(
    "Error querying agent",
    client.ask("deployed", { name, withHistory: false }),
  );
  const [found] = deployed.rollouts;
  if (found === undefined) throw noRollout(name, absentTexts(deployed));
  ui.err(headText(found));
  const view = await followToEnd(context, client, found);
  const { autoRollback } = view;
  if (autoRollback !== undefined && isText) {
    ui.out(printable`Taking it back. Going to ${versionText(autoRollback)}\n`);
  }
  const rollback = autoRollback && await followToEnd(context, client, { ...view, id: autoRollback.id });
  if (!isText) {
    ui.out(`${goJson({ ...view, ...rollback && { autoRollback: rollback } } as unknown as JsonValue)}\n`);
  }
  return view.rollback === "automatic" ? 1 : view.end!.exitCode;
}

function headText(view: RolloutView): string {
  const what = `${deploymentText(view.name, view.label ?? view.version)} ${requesterText(view)}`;
  const isAutomatic = view.rollback === "automatic";
  if (view.end === undefined) {
    return printable`Following ${
      isAutomatic ? "the automatic rollback of a failed rollout, to " : ""
    }${what}\n`;
  }
  const kind = isAutomatic ? "automatic rollback to" : "rollout of";
  return printable`No rollout of '${view.name}' is running. The ${kind} ${what} ended ${
    ageText(view.ageMs)
  }\n`;
}

/** Shows a rollout's progress, followed by its summary. @returns the final view, with all results. */
async function followToEnd(
  context: CommandContext,
  client: RpcClient,
  found: RolloutView,
): Promise<RolloutView> {
  const { ui } = context.platform;
  const isText = readFormat(context.flags) === "text";
  const screen = new ProgressScreen(context.platform, isText);
  screen.expect([...found.pending, ...[...found.results, ...found.running].map(({ member }) => member)]);
  const view = await follow(context, client, found, screen).finally(() => screen.close());
  const { summary, fault } = view.end!;
  if (isText) ui.out(printable`${summary}\n`);
  if (fault !== "") ui.err(printable`${fault}\n`);
  return view;
}

/** @returns the last view, with all results. */
async function follow(
  { platform: { clock } }: CommandContext,
  client: RpcClient,
  { from, id }: RolloutView,
  screen: ProgressScreen,
): Promise<RolloutView> {
  const results: HostResult[] = [];
  for (;;) {
    const asked = client.ask("rollout-watch", { leader: from, id, known: results.length });
    const view = await orFail("Error following the rollout", asked);
    results.push(...view.results);
    screen.show(view, view.done, view.total);
    if (view.end !== undefined) return { ...view, results };
    if (view.results.length === 0) await sleep(clock, POLL_MS_MAX);
  }
}

export async function stopRollout(
  { flags, platform }: CommandContext,
  client: RpcClient,
  name: string,
): Promise<number> {
  const kill = flags.bool("kill") ?? false;
  const asked = client.ask("rollout-stop", { name, kill, user: requesterOf(platform) });
  const stopped = await orFailIfUnsupported("Error stopping the rollout", asked);
  const { leaders, killed, spared } = stopped;
  if (leaders.length + killed.length === 0) throw noRollout(name, absentTexts(stopped));
  const text = [
    ...leaders.length > 0 ? [`Stopped the roll-out of '${name}' on ${listNames(leaders)}`] : [],
    ...killed.length > 0 ? [`Ended the run on ${listNames(killed)}`] : [],
    ...spared.length > 0 ? [`The roll-out on ${listNames(spared)} has waited for that, and goes on`] : [],
    ...kill ? absentTexts(stopped) : ["Running hosts finish, unless you add -kill"],
  ].join(". ");
  platform.ui.out(
    `${readFormat(flags) === "json" ? goJson(stopped as unknown as JsonValue) : printableLine(text)}\n`,
  );
  return 0;
}

function noRollout(name: string, absent: readonly string[]): CommandFailure {
  const who = absent.length === 0 ? "No member" : "No member that answered";
  return new CommandFailure(
    printableLine([`${who} is leading a rollout of '${name}'`, ...absent, "See 'serf deployed'"].join(". ")),
  );
}
