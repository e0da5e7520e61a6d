/**
 * Recovers a host's lost record of which files a past deployment used, by consulting other members' records. Without
 * this information, rolling back to that deployment would give the handler an empty directory.
 */
import { belongsTo, byRevision, type KnownRelease, type PastRun } from "../model/release.ts";
import { isSameRevision } from "../model/revision.ts";
import type { DeploymentHistory, MemberHistory } from "../rollback/history.ts";

/** Stands for one of several sets of a version. No member has it, so a rollback to it is refused. */
const UNKNOWN_SET = "unknown";

/** What all members have recorded, without the doubtful runs. */
interface Witnesses {
  readonly runs: readonly PastRun[];
  /** The oldest first. */
  readonly releases: readonly KnownRelease[];
}

export function withLostFiles(history: DeploymentHistory): DeploymentHistory {
  const members = [...history.hosts.values(), ...history.others];
  if (!members.some(({ runs }) => runs.some((run) => run.mayLackFiles))) return history;
  const witnesses = {
    runs: members.flatMap(({ runs }) => runs.filter(({ files }) => files)),
    releases: members.flatMap((member) => member.releases.filter((each) => !doubtfulRunOf(each, member)))
      .sort(byRevision),
  };
  const repaired = (member: MemberHistory) => member.takesFiles ? repair(member, witnesses) : member;
  return {
    ...history,
    hosts: new Map(Array.from(history.hosts, ([name, host]) => [name, repaired(host)])),
    others: history.others.map(repaired),
  };
}

function repair(member: MemberHistory, witnesses: Witnesses): MemberHistory {
  const withFilesOf = <T>(item: T, run: PastRun | undefined): T => {
    const files = run?.mayLackFiles ? filesOf(run, member.runs, witnesses) : undefined;
    return files ? { ...item, files } : item;
  };
  return {
    ...member,
    runs: member.runs.map((run) => withFilesOf(run, run)),
    releases: member.releases.map((release) => withFilesOf(release, doubtfulRunOf(release, member))),
  };
}

/** A host infers a release from a run without an intent. That release lacks the files too. */
function doubtfulRunOf({ revision, files }: KnownRelease, { runs }: MemberHistory): PastRun | undefined {
  return files ? undefined : runs.find((run) => run.mayLackFiles && isSameRevision(run.revision, revision));
}

/** @param own all runs of its host. @returns undefined if no member knows a set. */
function filesOf(run: PastRun, own: readonly PastRun[], { runs, releases }: Witnesses): string | undefined {
  const peer = runs.find((each) =>
    each.version === run.version && isSameRevision(each.revision, run.revision)
  );
  if (peer !== undefined) return peer.files;
  const earlier = releases.filter((release) => belongsTo(run, release));
  const last = earlier.at(-1);
  if (last === undefined) return undefined;
  const isFirstRun = own.find((each) => belongsTo(each, last)) === run;
  if (isFirstRun || earlier.every(({ files }) => files === last.files)) return last.files;
  // It has repeated the last set, or gone back to another. That matters only once the host is to return to it.
  return run === own.at(-1) ? undefined : UNKNOWN_SET;
}
