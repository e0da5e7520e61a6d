/** Guards that stop `serf app restart` if its rollout would do more than restart the processes. */
import { rolloutCommand, selectionFlags } from "../../deploy/model/advised_command.ts";
import type { RunGroup } from "../../deploy/model/inventory.ts";
import { absentTexts } from "../../deploy/model/outcome.ts";
import type { RolloutPlan } from "../../deploy/model/progress.ts";
import { versionText } from "../../deploy/model/run_text.ts";
import { CommandFailure } from "../command.ts";
import { printable } from "../output.ts";
import type { AppState } from "./app_state.ts";
import { groupsOf, versionsText } from "./current_runs.ts";

/** Returns a run of the version that all targets share. @throws {CommandFailure} if there is no such version. */
export function commonRun(app: AppState, plan: RolloutPlan): RunGroup {
  const { name } = app;
  const groups = groupsOf(app, plan.targets);
  const example = groups.find(({ run }) => run?.isRetained) ?? groups.find(({ run }) => run);
  if (example?.run === undefined) {
    const text = [`No selected host has a version of ${name}`, ...absentTexts(plan)].join(". ");
    throw new CommandFailure(printable`${text}. 'serf app status ${name}' lists its hosts`);
  }
  if (groups.length === 1) return example.run;
  const versions = versionsText(groups);
  const command = ["serf app restart", ...nodeFlags(example.members), name].join(" ");
  throw new CommandFailure(
    printable`The hosts have different versions: ${versions}. Restart one group at a time, as in: ${command}`,
  );
}

/** @param plan the plan of a rollout with `-keep-files`. @throws {CommandFailure} */
export function requireRepair(run: RunGroup, plan: RolloutPlan): void {
  if (plan.isRepair && !plan.isRollbackUnfinished && plan.kept?.from.split("@").at(-1) === run.files) return;
  const cause = printable`${versionText(run)} failed, was rolled back or is outdated on a selected host`;
  throw new CommandFailure(
    `${cause}, so a restart would release it again. Run 'serf doctor', and finish the rollout or rollback first`,
  );
}

/** Rejects a version that is marked bad, because a successful rollout would clear the mark. @throws {CommandFailure} */
export function requireNoBadMark(name: string, run: RunGroup, { isMarkedBad, targets }: RolloutPlan): void {
  if (!isMarkedBad) return;
  const cause = `${
    versionText(run)
  } is marked bad, because its rollout failed, was stopped or was rolled back`;
  const command = rolloutCommand(["-keep-files", ...nodeFlags(targets)], name, run) ??
    "serf rollout -keep-files";
  throw new CommandFailure(printable`${cause}. To restart it anyway, which clears the mark: ${command}`);
}

function nodeFlags(members: readonly string[]): string[] {
  return selectionFlags({ filterNodes: members, filterTags: {} });
}
