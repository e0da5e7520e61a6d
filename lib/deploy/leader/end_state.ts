/**
 * Checks what a new host would get, once a rollout or rollback has succeeded on all hosts. Whatever the plan intended,
 * a command must not exit with code 0 if that is a version which it has replaced, or one whose files nobody can find.
 */
import { versionIn } from "../../retained/entry.ts";
import { Fleet } from "../fleet/fleet.ts";
import { askHistory } from "../fleet/histories.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import { coversAll, findMembers, replacesValue } from "../fleet/member_selection.ts";
import { rolloutCommand } from "../model/advised_command.ts";
import { isGoodRun, type PastRun } from "../model/release.ts";
import { isRollback, type Settings } from "../model/request.ts";
import { identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import { type DeploymentHistory, lastRunOf, type MemberHistory } from "../rollback/history.ts";
import { hasVersion } from "../rollback/routes.ts";

/** What the command knows at its end. */
interface Ending {
  readonly settings: Settings;
  readonly fleet: Fleet;
  /** True if it has just retained its version. Otherwise, `obstacle` may say why not. */
  readonly isRetained: boolean;
  readonly obstacle?: string | undefined;
}

/** @returns what is wrong and how to fix it, or undefined. */
export async function findValueFault(leader: LeaderContext, ending: Ending): Promise<string | undefined> {
  const { settings, fleet, isRetained, obstacle } = ending;
  const { name } = settings;
  if (settings.undoesRotation) return undefined;
  if (isRollback(settings) ? !coversAll(fleet) : !replacesValue(fleet, settings)) return undefined;
  if (leader.retained.table.valueOf(name) === undefined) return undefined;
  const history = isRetained ? undefined : await askAll(leader, settings);
  const entry = leader.retained.table.valueOf(name);
  if (entry === undefined) return undefined;
  const { version } = versionIn(entry);
  const value = history?.value ?? { version, files: "" };
  const label = `'${version}'${
    version === settings.version && history?.value?.files ? " with its earlier files" : ""
  }`;
  const flags = ["-retain", "-skip-current", ...settings.files === "" ? [] : ["-keep-files"]];
  // A rollback may have left hosts on different versions, or restored one that is not meant for a host that is away.
  const isForAll = !isRollback(settings) || history === undefined ||
    history.away.length === 0 &&
      history.hosts.values().every((host) => hasVersion(host, identityOf(settings)));
  const command = isForAll ? rolloutCommand(flags, name, settings) : undefined;
  const remedy = command ? `run: ${command}` : "roll out the version that you want to all hosts with -retain";

  if (history !== undefined && isReplaced([...history.hosts.values()], value, settings)) {
    const why = obstacle === undefined
      ? `To replace it, ${remedy}`
      : `It was not replaced, because ${obstacle}`;
    return `${label} is still retained, so new hosts will get it. ${why}`;
  }
  const hasFiles =
    history?.hosts.values().map(lastRunOf).some((run) => run?.version === version && run.files) ??
      (settings.files !== "" && fleet.facts.values().some(({ takesFiles }) => takesFiles));
  if (!hasFiles || await leader.files.search.byRevision({ name, version, revision: entry.revision })) {
    return undefined;
  }
  return `No member knows the files of the retained version ${label}, so new hosts cannot install it. To fix that, ${remedy}`;
}

/** Ignores the filters, because a handler may have changed the tags that selected its host. */
async function askAll(leader: LeaderContext, settings: Settings): Promise<DeploymentHistory> {
  const all = { ...settings, filterNodes: [], filterTags: {} };
  const fleet = new Fleet(leader.cluster, all);
  await findMembers(leader, fleet, all, true);
  return await askHistory(leader, fleet, all);
}

/**
 * True if the hosts have moved off the retained version. A rollback answers only for a version that a rollback has moved
 * a host off, because any other one stayed retained through `-retain=false`.
 */
function isReplaced(hosts: readonly MemberHistory[], value: VersionIdentity, settings: Settings): boolean {
  const hasValue = (run: PastRun | undefined) => run !== undefined && isCompatible(identityOf(run), value);
  const present = hosts.flatMap((host) => lastRunOf(host) ?? []);
  if (!isRollback(settings)) {
    const deployed = present.filter(({ version }) => version === settings.version);
    return deployed.length > 0 && !deployed.some(hasValue);
  }
  if (isCompatible(identityOf(settings), value) || present.some((run) => hasValue(run) && isGoodRun(run))) {
    return false;
  }
  return hosts.some(({ runs }) => {
    const index = runs.findLastIndex(hasValue);
    return index >= 0 && (runs[index]!.isTakenBack || runs[index + 1]?.intent === "rollback");
  });
}
