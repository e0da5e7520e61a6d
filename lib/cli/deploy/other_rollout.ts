/**
 * Implements `serf rollout -watch` and `serf rollout -stop`. These commands act on an existing rollout, regardless of
 * which member started the rollout.
 */
import { printableLine } from "../../base/printable.ts";
import type { Deployed } from "../../deploy/model/inventory.ts";
import { deploymentText } from "../../deploy/model/labels.ts";
import { absentTexts } from "../../deploy/model/outcome.ts";
import type { HostResult, RolloutView } from "../../deploy/model/progress.ts";
import { requesterText, versionText } from "../../deploy/model/run_text.ts";
import { ageText, listNames } from "../../base/human_text.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { sleep } from "../../support/timing.ts";
import { type CommandContext, CommandFailure, orFail } from "../command.ts";
import { orFailIfUnsupported } from "../supported_agent.ts";
import { printable } from "../output.ts";
import { POLL_MS_MAX } from "./follow_rollout.ts";
import { ProgressScreen } from "./progress_screen.ts";
import { requesterOf } from "./requester.ts";
import { reasonsOf } from "./rollout_text.ts";

/** Each poll asks all members. */
const STARTING_POLL_MS = 1_000;

/** @returns the rollout's exit code. A rollout that was rolled back automatically counts as a failure. */
export async function watchRollout(
  context: CommandContext,
  client: RpcClient,
  name: string,
): Promise<number> {
  const { platform: { ui }, result } = context;
  const deployed = await surveyOnceStarted(context, client, name);
  const found = deployed.recordedRollout ?? deployed.rollouts[0];
  if (found === undefined) throw new CommandFailure(noRolloutText(name, absentTexts(deployed)));
  ui.err(headText(found));
  const view = await followToEnd(context, found, found === deployed.recordedRollout ? undefined : client);
  const { autoRollback } = view;
  if (autoRollback !== undefined) {
    result.say(printable`Taking it back. Going to ${versionText(autoRollback)}`);
  }
  const rollback = autoRollback && await followToEnd(context, { ...view, id: autoRollback.id }, client);
  const isAutomatic = view.rollback === "automatic";
  if (isAutomatic) result.addReason("The rollout failed, and was rolled back automatically");
  return result.end(isAutomatic ? 1 : view.end!.exitCode, {
    ...view,
    ...rollback && { autoRollback: rollback },
  });
}

/**
 * Waits while the only rollout is one that is still uploading or planning.
 * @throws {CommandFailure} if that ends without a trace, because an older rollout's result would then be mistaken for its own.
 */
async function surveyOnceStarted(
  { platform: { clock, ui } }: CommandContext,
  client: RpcClient,
  name: string,
): Promise<Deployed> {
  const ask = () =>
    orFailIfUnsupported("Error querying agent", client.ask("deployed", { name, withHistory: false }));
  const isWaiting = ({ starting, rollouts }: Deployed) =>
    starting !== undefined && rollouts.every(({ end }) => end);
  const beganMs = clock.nowMs();
  let deployed = await ask();
  if (!isWaiting(deployed)) return deployed;
  ui.err(
    printable`Waiting for a rollout of '${name}' that is starting on ${listNames(deployed.starting!)}\n`,
  );
  while (isWaiting(deployed)) {
    await sleep(clock, STARTING_POLL_MS);
    deployed = await ask();
  }
  const found = deployed.recordedRollout ?? deployed.rollouts[0];
  if (found && (found.end === undefined || found.ageMs <= clock.nowMs() - beganMs)) return deployed;
  throw new CommandFailure("The command ended before it started a rollout. See its output for the reason");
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

/**
 * Shows a rollout's progress, followed by its summary.
 * @param client undefined if `found` comes from the hosts' records, so that there is no leader to ask.
 * @returns the final view, with all results.
 */
async function followToEnd(
  context: CommandContext,
  found: RolloutView,
  client: RpcClient | undefined,
): Promise<RolloutView> {
  const { result } = context;
  const screen = new ProgressScreen(context);
  screen.expect([...found.pending, ...[...found.results, ...found.running].map(({ member }) => member)]);
  if (client === undefined) screen.show(found, found.done, found.total);
  const view = await Promise.resolve(client ? follow(context, client, found, screen) : found).finally(() =>
    screen.close()
  );
  const { summary, fault, exitCode } = view.end!;
  result.say(printableLine(summary));
  if (exitCode !== 0) { for (const reason of reasonsOf(summary, view.results)) result.addReason(reason); }
  if (fault !== "") result.explain(fault);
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
  { flags, platform, result }: CommandContext,
  client: RpcClient,
  name: string,
): Promise<number> {
  const kill = flags.bool("kill") ?? false;
  const asked = client.ask("rollout-stop", { name, kill, user: requesterOf(platform) });
  const stopped = await orFailIfUnsupported("Error stopping the rollout", asked);
  const { leaders, killed, spared, silent } = stopped;
  const isFound = leaders.length + killed.length > 0;
  if (!isFound && silent.length === 0) throw new CommandFailure(noRolloutText(name, absentTexts(stopped)));
  const text = [
    ...leaders.length > 0 ? [`Stopped the roll-out of '${name}' on ${listNames(leaders)}`] : [],
    ...killed.length > 0 ? [`Ended the run on ${listNames(killed)}`] : [],
    ...spared.length > 0 ? [`The roll-out on ${listNames(spared)} has waited for that, and goes on`] : [],
    ...kill
      ? absentTexts(stopped)
      : ["Running hosts finish, unless you add -kill", ...absentTexts({ silent })],
  ].join(". ");
  result.say(isFound ? printableLine(text) : noRolloutText(name, absentTexts(stopped)));
  if (silent.length === 0) return result.end(0, stopped);
  result.explain(`A rollout or run may continue on ${listNames(silent)}. Repeat the command`);
  return result.end(2, stopped);
}

function noRolloutText(name: string, absent: readonly string[]): string {
  const who = absent.length === 0 ? "No member" : "No member that answered";
  return printableLine(
    [`${who} is leading a rollout of '${name}'`, ...absent, "See 'serf deployed'"].join(". "),
  );
}
