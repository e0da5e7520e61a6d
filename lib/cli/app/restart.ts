/**
 * Implements `serf app restart`, which rolls out the running version again with `-keep-files`. It first makes sure that
 * this rollout is only a repair, which changes neither the retained value nor the target of the next rollback.
 */
import { parseAppName } from "../../app/app.ts";
import { listNames } from "../../base/human_text.ts";
import type { RunGroup } from "../../deploy/model/inventory.ts";
import { absentTexts, planExitCode } from "../../deploy/model/outcome.ts";
import type { RolloutPlan } from "../../deploy/model/progress.ts";
import { versionText } from "../../deploy/model/run_text.ts";
import type { RpcClient } from "../../rpc/rpc_client.ts";
import { type CommandContext, orFail } from "../command.ts";
import { announce, leadUploadedRollout } from "../deploy/lead_rollout.ts";
import { readRequest } from "../deploy/option_flags.ts";
import { printable, readFormat } from "../output.ts";
import { withClient } from "../rpc_options.ts";
import { requireSupportedAgent } from "../supported_agent.ts";
import { askForIdleApp, payloadIn } from "./current_runs.ts";
import { commonRun, requireNoBadMark, requireRepair } from "./restart_guards.ts";
import { withRestartHints } from "./restart_hints.ts";

const PLAN_ERROR = "Error planning the restart";

export function restart(context: CommandContext, name: string): Promise<number> {
  const { flags, result } = context;
  readFormat(flags);
  parseAppName(name);
  return withClient(context, async (client) => {
    const asked = { ...readRequest(context), name };
    await requireSupportedAgent(client, "Error querying agent");
    await announce(client, asked);
    const { run, selection } = await planRestart(context, client, name);
    const verb = asked.dryRun ? "Would restart" : "Restarting";
    result.say(printable`${verb} ${name} ${versionText(run)} on ${listNames(selection.targets)}`);
    // Name the hosts explicitly. A host that joins or returns in the meantime may need a different version.
    const pinned = { keepFiles: true, filterNodes: selection.targets, filterTags: new Map<string, string>() };
    const finalCode = (code: number) => {
      for (const text of absentTexts(selection)) result.explain(text);
      return code || planExitCode(selection);
    };
    const request = { ...asked, ...pinned, payload: payloadIn(run) };
    return await leadUploadedRollout({ ...context, reword: withRestartHints, finalCode }, client, request);
  });
}

/** Changes nothing. @throws {CommandFailure} if a rollout would do more than restart the processes. */
async function planRestart(
  context: CommandContext,
  client: RpcClient,
  name: string,
): Promise<{ run: RunGroup; selection: RolloutPlan }> {
  const request = { ...readRequest(context), name, dryRun: true };
  const preview = (run: RunGroup, changes = {}) =>
    orFail(
      PLAN_ERROR,
      client.ask("rollout", { ...request, payload: payloadIn(run), keepFrom: run.files, ...changes }),
    );
  const app = await askForIdleApp(client, name);
  const selection = await findSelection(app.hosts.flatMap(({ run }) => run ?? []), preview);
  const run = commonRun(app, selection);
  const pinned = { keepFiles: true, filterNodes: selection.targets, filterTags: new Map() };
  const plan = await preview(run, pinned);
  requireRepair(run, plan);
  requireNoBadMark(name, run, plan);
  return { run, selection };
}

/**
 * Only the leader knows which hosts `-tag` selects, so ask it with a dry run of any running version. The leader may
 * reject some: a plain rollout does not use files that were rolled back on any host, and `-keep-files` needs targets
 * that share a version.
 */
async function findSelection(
  runs: readonly RunGroup[],
  preview: (run: RunGroup, changes: { keepFiles: boolean }) => Promise<RolloutPlan>,
): Promise<RolloutPlan> {
  const samples = new Map(runs.map((run) => [`${run.payload} ${run.files}`, run]));
  let failure: unknown;
  for (const keepFiles of [false, true]) {
    for (const run of samples.values()) {
      try {
        return await preview(run, { keepFiles });
      } catch (error) {
        failure = error;
      }
    }
  }
  throw failure;
}
