/**
 * Enforces the rule that `-keep-files` never changes a file that the command does not name. On every host that the
 * command reaches, a kept file must equal the one that the host runs, or the one that it was last sent.
 */
import { listNames } from "../../base/human_text.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Base } from "../file_sets/command_upload.ts";
import type { KnownRelease } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { identityOf } from "../model/version_identity.ts";
import { type DeploymentHistory, quoted } from "../rollback/history.ts";
import { type HostSet, HostSets } from "./host_sets.ts";
import type { LeaderContext } from "./leader_context.ts";
import { fileFlags, filesText, type OwnSet } from "./payload_files.ts";
import { SetComparison } from "./set_comparison.ts";

/** Returns why the files of this base must not be kept, or undefined if they may. */
export type KeptFilesRule = (base: Base | OwnSet) => Promise<string | undefined>;

/** @param releases the releases that precede the command, oldest first. */
export function keptFilesRule(
  leader: LeaderContext,
  { name, namedFiles, retain }: Settings,
  history: DeploymentHistory,
  releases: readonly KnownRelease[],
): KeptFilesRule {
  const hostSets = new HostSets(history, releases);
  const comparison = new SetComparison(releases, (set) => leader.files.listOf(name, set));
  const live = history.hosts.values().filter(({ takesFiles }) => takesFiles).map(({ member }) => member);
  // Unselected live hosts need no check: the planner refuses -retain unless they already have the version.
  const members = [...live, ...retain ? history.away : history.absent];
  const mayReplace = ({ version, release }: OwnSet, set: HostSet, member: string) =>
    set.version !== version &&
    (history.hosts.has(member) ||
      hostSets.wasSent(release, member) && isNewer(release.revision, set.revision!));
  const changesOn = async (member: string, base: Base | OwnSet): Promise<string[]> => {
    const sets = hostSets.of(member, base.holder);
    if (sets.some(({ files }) => files === base.files)) return [];
    const holder = history.hosts.has(member) ? member : base.holder;
    // A failed run has not removed the files that it lacks. Usually, someone forgot -keep-files.
    const failed = hostSets.failedSince(member, base.files).map((set) => ({ ...identityOf(set), holder }));
    const allowed = [...namedFiles, ...await comparison.omittedBy(failed, base)];
    const lists: string[][] = [];
    for (const set of sets) {
      const ignored = "release" in base && mayReplace(base, set, member)
        ? [...allowed, ...base.names]
        : allowed;
      lists.push(await comparison.differences(base, { ...identityOf(set), holder }, ignored));
    }
    return lists.flat().filter((file) => lists.every((list) => list.includes(file)));
  };
  return async (base) => {
    const changes = new Map<string, string[]>();
    for (const member of members) changes.set(member, await changesOn(member, base));
    const files = [...new Set([...changes.values()].flat())].sort();
    if (files.length === 0) return undefined;
    const affected = members.filter((member) => changes.get(member)!.length > 0);
    const hosts = listNames(affected.map((each) => history.hosts.has(each) ? each : `${each} (unreachable)`));
    return base.files === ""
      ? `No live target has a good version with the ${filesText(files)}, which ${hosts} would lose. ` +
        `Add ${fileFlags(files)}, or omit -keep-files`
      : `Keeping the files of ${quoted(base)} could change the ${filesText(files)} on ${hosts}. ` +
        `Add ${fileFlags(files)}, or select only hosts that have the same files${
          retain ? " and omit -retain" : ""
        }`;
  };
}
