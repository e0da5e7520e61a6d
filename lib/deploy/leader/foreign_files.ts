/**
 * Stops `-keep-files` from releasing a file, such as a staging secret, to hosts that it was never meant for. A live host
 * protects itself by reporting a different version. This check covers the hosts that cannot report one.
 */
import { listNames } from "../../base/human_text.ts";
import type { Base } from "../file_sets/command_upload.ts";
import type { KnownRelease } from "../model/release.ts";
import { type DeploymentHistory, isForAllHosts, quoted, targetsOf } from "../rollback/history.ts";
import { fileFlags, filesText } from "./payload_files.ts";

export interface KeptFiles {
  readonly base: Base;
  /** The files of the base that the command does not replace. */
  readonly names: readonly string[];
  /** True for `-retain`, which also reaches hosts outside the selection. */
  readonly retains: boolean;
}

/**
 * @param releases those before the command, the oldest first.
 * @returns the refusal, if an absent or rebuilt host would get a kept file that was meant only for other hosts.
 */
export function foreignFilesText(
  history: DeploymentHistory,
  releases: readonly KnownRelease[],
  { base, names, retains }: KeptFiles,
): string | undefined {
  const empty = [...history.hosts.values()].filter(({ takesFiles, runs }) => takesFiles && runs.length === 0);
  // A member that was never a target is new, or may not even have a handler.
  const known = targetsOf(releases);
  const members = [...empty.map(({ member }) => member), ...retains ? history.away : history.absent]
    .filter((member) => known.has(member));
  // If a release does not list the selected hosts that were down, doubt it only when a host is about to get its files.
  const hasSelected = ({ targets, away }: KnownRelease, member: string) =>
    (targets?.includes(member) ?? true) || (away?.includes(member) ?? empty.length === 0);
  const foreign = names.flatMap((file) => {
    const sets = setsWith(file, base, releases);
    const carriers = releases.filter(({ files = "" }) => sets.includes(files));
    if (carriers.length === 0 || carriers.some((release) => isForAllHosts(history, release))) return [];
    const leftOut = members.filter((member) => !carriers.some((release) => hasSelected(release, member)));
    return leftOut.length === 0 ? [] : { file, leftOut };
  });
  if (foreign.length === 0) return undefined;
  const files = foreign.map(({ file }) => file);
  const hosts = listNames([...new Set(foreign.flatMap(({ leftOut }) => leftOut))]);
  return `${hosts} could get the ${filesText(files)} of ${quoted(base)}, which went only to other hosts. ` +
    `Add ${fileFlags(files)}, or select the hosts with that version${
      retains ? " and leave out -retain" : ""
    }`;
}

/** The ids of the sets through which `-keep-files` has carried a file, from the base back to the set that introduced it. */
function setsWith(file: string, { files, holder }: Base, releases: readonly KnownRelease[]): string[] {
  const sets: string[] = [];
  for (let set: string | undefined = files; set && !sets.includes(set);) {
    sets.push(set);
    const index = releases.findIndex((release) => release.files === set);
    const first = releases[index];
    if (first?.namedFiles?.includes(file) !== false) break;
    // Leaders before version 1.9.0 did not record the base. It was most likely the host's previous release.
    set = first.keptFrom ??
      releases.slice(0, index).findLast(({ targets }) => targets?.includes(holder) ?? true)?.files;
  }
  return sets;
}
