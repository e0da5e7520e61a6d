/**
 * Enforces the rule that `-keep-files` never changes a file that the command does not name. On every host that the
 * command reaches, a kept file must equal the one that the host runs, or the one that it was last sent.
 */
import { isNewer } from "../../serf/event_log/newest_events.ts";
import type { Base } from "../file_sets/command_upload.ts";
import type { KnownRelease } from "../model/release.ts";
import type { Settings } from "../model/request.ts";
import { identityOf } from "../model/version_identity.ts";
import type { DeploymentHistory } from "../rollback/history.ts";
import { type HostSet, HostSets } from "./host_sets.ts";
import { refusalText } from "./kept_files_refusal.ts";
import type { LeaderContext } from "../fleet/leader_context.ts";
import type { OwnSet } from "./payload_files.ts";
import { SetComparison } from "./set_comparison.ts";

/** Returns why the files of this base must not be kept, or undefined if they may. */
export type KeptFilesRule = (base: Base | OwnSet) => Promise<string | undefined>;

/**
 * @param releases the releases that precede the command, oldest first.
 * @param isAppCommand true for `serf app env` and `serf app restart`, which lack most flags of `serf rollout`.
 */
export function keptFilesRule(
  leader: LeaderContext,
  settings: Settings,
  history: DeploymentHistory,
  releases: readonly KnownRelease[],
  isAppCommand: boolean,
): KeptFilesRule {
  const { name, namedFiles, retain } = settings;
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
    const sets = affected.flatMap((member) => hostSets.of(member, base.holder));
    return refusalText({ base, files, affected, sets }, settings, history, isAppCommand);
  };
}
