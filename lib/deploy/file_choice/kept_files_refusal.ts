/** Explains why `-keep-files` was refused, and how to continue. See file_rule.ts for the rule itself. */
import { ENV_FILE } from "../../app_contract/file_names.ts";
import { listNames } from "../../base/human_text.ts";
import { rollbackCommand } from "../../report/deployments.ts";
import type { Base } from "../file_sets/command_upload.ts";
import type { HostFiles } from "../file_sets/file_rule.ts";
import { fileFlags, filesText, selectionFlags } from "../model/advised_command.ts";
import type { KnownRelease } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { identityOf, type VersionIdentity } from "../model/version_identity.ts";
import { checkDestinations, checkRoutes } from "../rollback/guard.ts";
import { concerning, type DeploymentHistory, quoted, Refusal, releasesOf } from "../rollback/history.ts";
import { failureText, reasonsToAvoid, rollbacksOf } from "../rollback/outcomes.ts";
import { routesOf } from "../rollback/routes.ts";
import { markLastRelease } from "../rollback/scope.ts";

/** Keeping the files of `base` would change `files` on the `affected` hosts. */
export interface Conflict {
  readonly base: Base;
  readonly files: readonly string[];
  readonly affected: readonly HostFiles[];
}

export function refusalText(
  conflict: Conflict,
  settings: Settings,
  history: DeploymentHistory,
  isAppCommand: boolean,
): string {
  const { base, files, affected } = conflict;
  const hosts = listNames(affected.map(({ member }) => member));
  const flags = fileFlags(files).join(" ");
  if (base.files === "") {
    return `No live target has a good version with the ${filesText(files)}, which ${hosts} would lose. ` +
      `Add ${flags}, or omit -keep-files`;
  }
  const select = "select only hosts that have the same files";
  return [
    `Keeping the files of ${quoted(base)} could change the ${filesText(files)} on ${hosts}`,
    isAppCommand
      ? `With 'serf rollout -keep-files', you can send the ${filesText(files)} too, or ${select}`
      : `Add ${flags}, or ${select}${settings.retain ? " and omit -retain" : ""}`,
    ...unfinishedReleaseAdvice(conflict, settings, history),
  ].join(". ");
}

/** Considers only the last release, because a rollback would not undo an earlier one. */
function unfinishedReleaseAdvice(
  conflict: Conflict,
  settings: Settings,
  history: DeploymentHistory,
): string[] {
  const release = concerning(history, releasesOf(history)).at(-1);
  if (release === undefined || !isCause(release, conflict)) return [];
  const version = identityOf(release);
  const members = [...history.hosts.keys()];
  const failures = reasonsToAvoid(history, version, members).filter(({ kind }) => kind === "failed");
  if (failures.length === 0) return [];
  // Repeating a canary would leave the hosts as different as they are now.
  const canFinish = rollbacksOf(history, release).length === 0 &&
    (!release.isSelection || members.every((member) => release.targets?.includes(member)));
  const target = rollbackTarget(history);
  // `serf app env` cannot be repeated while the hosts differ. Its releases look like those of `-keep-files -file=.env`.
  // If the edited version never worked, a rollback would undo that version too.
  const mayBeAppEnv = canFinish && release.namedFiles?.join() === ENV_FILE && !!release.keptFrom &&
    target?.files === release.keptFrom;
  const canUndo = mayBeAppEnv || target !== undefined && failures.some(({ wasStopped }) => !wasStopped);
  const proviso = mayBeAppEnv ? ", but roll back first if that was 'serf app env'" : "";
  const rollback = rollbackCommand(settings.name, selectionFlags(settings));
  return [
    `${quoted(version)} ${failureText(failures)}`,
    ...canFinish ? [`To finish that change, repeat the command that started it${proviso}`] : [],
    ...canUndo ? [`To restore the old files, including secrets, run \`${rollback}\``] : [],
  ];
}

/** True if one side of the conflict has the release's set, and the release did not merely keep the files in question. */
function isCause(release: KnownRelease, { base, files, affected }: Conflict): boolean {
  return [base, ...affected.map(({ runs }) => runs.at(-1))].some((set) => set?.files === release.files) &&
    (!release.keptFrom || files.every((file) => release.namedFiles?.includes(file)));
}

/** The version that `serf rollback` would restore; undefined if it would be refused. */
function rollbackTarget(history: DeploymentHistory): VersionIdentity | undefined {
  try {
    const mark = markLastRelease(history);
    const routes = routesOf(history, mark);
    checkRoutes(history, mark, routes, false);
    checkDestinations(history, mark, routes, [], false);
    return routes.main;
  } catch (error) {
    if (error instanceof Refusal) return undefined;
    throw error;
  }
}
