/** Plans the file transfer for a rollout: which hosts need the files, and whether they exist. */
import { listNames } from "../../base/human_text.ts";
import type { RolloutPlan } from "../model/progress.ts";
import type { Fleet } from "../fleet/fleet.ts";
import { replacesValue } from "../fleet/member_selection.ts";
import { isRotation, type Settings } from "../model/request.ts";
import { versionText } from "../model/run_text.ts";
import type { HostFacts } from "../peers/calls.ts";
import { FilesGone } from "../rollback/gone_files.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";

type Facts = ReadonlyMap<string, HostFacts>;

/** The targets that need the rollout's files. */
export function receiversOf({ targets, current, wayBack }: RolloutPlan, facts: Facts): string[] {
  // A host that returns to a different version fetches those files during its run, unless it still has them.
  const others = wayBack?.others?.flatMap(({ members }) => members) ?? [];
  const skipped = new Set([...current, ...others, ...wayBack?.stranded ?? []]);
  return targets.filter((member) => facts.get(member)?.takesFiles && !skipped.has(member));
}

/** @throws {FilesGone} if a rollback needs a set that no live member still has. */
export async function checkRollbackFiles(
  { files: { search } }: LeaderContext,
  settings: Settings,
  plan: RolloutPlan,
  facts: Facts,
): Promise<void> {
  const others = plan.wayBack!.others?.filter(({ members }) =>
    members.some((member) => facts.get(member)?.takesFiles)
  );
  const isNeeded = receiversOf(plan, facts).length > 0;
  for (const needed of [...isNeeded ? [settings] : [], ...others ?? []]) {
    if (needed.files !== "" && !await search.hasWhole(settings.name, needed)) throw new FilesGone(needed);
  }
}

/**
 * Only for dry runs. A real rollout finds this out when its turn comes, because a rollout ahead of it may still supply
 * the files.
 * @throws {Error} if a target needs files, and the payload has none.
 */
export function checkFilesExist(settings: Settings, plan: RolloutPlan, facts: Facts): void {
  const receivers = receiversOf(plan, facts);
  const isKnown = settings.files !== "" || settings.someSet !== undefined || settings.hasNoFiles;
  if (isKnown || receivers.length === 0) return;
  throw new Error(
    `No live member has the files of ${versionText(settings)}, so it would fail on ${
      listNames(receivers)
    }. ` +
      "Start a host that has them, or roll out with -file",
  );
}

/**
 * Adds file-related warnings to the plan.
 * @throws {Error} if the rollout has files, but no target accepts them.
 */
export function checkFiles(settings: Settings, plan: RolloutPlan, fleet: Fleet): RolloutPlan {
  const { name, files, namedFiles, keepFiles } = settings;
  const { facts } = fleet;
  if (files === "" && namedFiles.length === 0 && !keepFiles || plan.targets.length === 0) return plan;
  const without = plan.targets.filter((member) => !facts.get(member)?.takesFiles);
  if (without.length === plan.targets.length) {
    throw new Error(
      `No target accepts files. Add "files": true to the handler for 'user:${name}', and reload the agents`,
    );
  }
  const isOtherSetRetained = files !== "" && !settings.isRetainedAlready && !isRotation(settings) &&
    !replacesValue(fleet, settings) &&
    plan.targets.some((member) => {
      const { version, files: retained = files } = facts.get(member)!.retained ?? {};
      return version === settings.version && retained !== files;
    });
  const hosts = listNames(without);
  const alone = `the files will not be sent with the payload to ${hosts}, where no handler sets 'files'`;
  const other = "this payload is still retained with different files, which new hosts will get. " +
    "To replace them, roll out to all hosts with -retain";
  return {
    ...plan,
    isOtherSetRetained,
    warnings: [...plan.warnings, ...without.length > 0 ? [alone] : [], ...isOtherSetRetained ? [other] : []],
  };
}
