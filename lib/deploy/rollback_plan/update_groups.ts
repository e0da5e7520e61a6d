/** Groups the hosts of a rollback by their separate updates, and suggests a command for each group. */
import { SIGNATURE_FILE } from "../../app_contract/file_names.ts";
import { listNames } from "../../base/human_text.ts";
import type { CommandUpload } from "../file_sets/command_upload.ts";
import type { Candidate, HostFiles } from "../file_sets/file_rule.ts";
import { filesText, rollbackToCommand, type Selection } from "../model/advised_command.ts";
import { namesIn } from "../model/origins.ts";
import type { RollbackMark } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { labelOf } from "../model/version_identity.ts";
import { earlierVersions } from "../rollback/alternatives.ts";
import { type DeploymentHistory, lastRunOf, quoted } from "../rollback/history.ts";

/** Hosts that return to the same version, and have the same updates since then. */
export interface Group {
  readonly hosts: readonly HostFiles[];
  readonly version: Candidate;
  readonly updates: readonly string[];
  /** The members that are away and were not sent the updates. Empty if new hosts get the updates anyway. */
  readonly leftOut: readonly string[];
  /** True if the command selects others that must not get the updates, so that keeping them needs `-node`. */
  readonly needsNodes: boolean;
}

export interface AskedRollback {
  readonly settings: Settings;
  readonly mark: RollbackMark;
  /** The version as the user typed it. */
  readonly word?: string | undefined;
  /** With `-keep-files`, this makes the new set. */
  readonly upload?: CommandUpload | undefined;
}

export function refusalText(
  history: DeploymentHistory,
  { settings, word }: AskedRollback,
  groups: readonly Group[],
  keepsBadSet: boolean,
): string {
  const affected = groups.filter(({ updates }) => updates.length > 0);
  const files = filesText([...new Set(affected.flatMap(({ updates }) => updates))]);
  const hosts = listNames(affected.flatMap(({ hosts }) => hosts.map(({ member }) => member)));
  const { version: main, hosts: [{ runs }] } = affected[0]! as Group & { hosts: [HostFiles] };
  // Naming the version would also move the hosts that a plain rollback leaves on another one.
  const moved = new Set(groups.flatMap(({ hosts }) => hosts.map(({ member }) => member)));
  const leavesOthers = word === undefined &&
    history.hosts.values().some((host) =>
      !moved.has(host.member) && (lastRunOf(host) ?? main).version !== main.version
    );
  const scope = leavesOthers ? { name: settings.name, filterNodes: [...moved], filterTags: {} } : settings;
  const commands = (keepsFiles: boolean) => commandsFor(groups, scope, word, keepsFiles);
  if (settings.keepFiles && word === undefined && main.version === runs.at(-1)!.version) {
    const earlier = earlierVersions(history).find(({ version }) => version !== main.version);
    const command = earlier &&
      rollbackToCommand(settings.name, settings, labelOf(earlier, earlierVersions(history)), [
        "-keep-files",
      ]);
    return `The last release changed only the ${files}, so -keep-files leaves nothing to roll back. ` +
      (command ? `To go to ${quoted({ ...earlier, files: "" })}, run: ${command}` : "Omit -keep-files");
  }
  const text = `Going back to ${
    quoted({ ...main, files: "" })
  } would undo a separate update of the ${files} on ${hosts}`;
  const [restore, keep] = [commands(false), commands(true)];
  if (affected.some(({ version }) => isSigned(version))) {
    return `${text}. A signed version can only be restored with all its files. To do that, run: ${restore}`;
  }
  return keepsBadSet
    ? `${text}, but that version failed or was rolled back when it had this update. ` +
      `To keep the update anyway, run \`${keep}\`. To restore all the old files, run: ${restore}`
    : `${text}. To restore all the old files, run \`${restore}\`. To keep the update, run: ${keep}`;
}

/** @param others the hosts that were not sent the updates which an earlier `-keep-files` put into the set. */
export function unsentUpdateText(
  { settings, mark }: AskedRollback,
  set: Candidate,
  groups: readonly Group[],
  updates: readonly string[],
  others: readonly string[],
): string {
  const { version, files } = mark.to!;
  const flags = groups.some(({ updates }) => updates.length > 0) ? ["-keep-files"] : [];
  const selection = { filterNodes: others, filterTags: {} };
  const command = rollbackToCommand(settings.name, selection, `${version}@${files}`, flags);
  return `${quoted(set)} has an update of the ${filesText(updates)} that was not sent to ${
    listNames(others)
  }. ` +
    `To roll back without it, run: ${command}`;
}

/** One command for each group. */
export function commandsFor(
  groups: readonly Group[],
  settings: Pick<Settings, "name"> & Selection,
  word: string | undefined,
  keepsFiles: boolean,
): string {
  return groups.map(({ hosts, version, updates, needsNodes }) => {
    const selection = groups.length === 1 && !(keepsFiles && needsNodes)
      ? settings
      : { filterNodes: hosts.map(({ member }) => member), filterTags: {} };
    const keeps = keepsFiles && updates.length > 0;
    const target = keeps && word === version.version ? word : `${version.version}@${version.files}`;
    return rollbackToCommand(settings.name, selection, target, keeps ? ["-keep-files"] : []);
  }).join(" && ");
}

export function isSigned({ origins }: Candidate): boolean {
  return namesIn(origins).includes(SIGNATURE_FILE);
}
