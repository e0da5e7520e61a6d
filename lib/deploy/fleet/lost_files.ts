/**
 * Recovers a host's lost record of which files a past deployment used, by consulting other members' records. Without
 * this information, rolling back to that deployment would give the handler an empty directory.
 */
import { belongsTo, byRevision, type KnownRelease, type PastRun } from "../model/release.ts";
import { isSameRevision } from "../../retained/revision.ts";
import { type DeploymentHistory, everyoneIn, type MemberHistory } from "../rollback/history.ts";

/** A placeholder for a run that may have used any of several sets. No member has it, so rollbacks to it are refused. */
const UNKNOWN_SET = "unknown";

/** All members' records, excluding the runs whose file set may have been lost. */
interface Witnesses {
  readonly runs: readonly PastRun[];
  /** Oldest first. */
  readonly releases: readonly KnownRelease[];
}

export function withLostFiles(history: DeploymentHistory): DeploymentHistory {
  const members = everyoneIn(history);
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

/**
 * Finds the run that a release was inferred from. Hosts infer releases from runs with no recorded intent, so if the run
 * lost its file set, the release lacks it too.
 */
function doubtfulRunOf({ revision, files }: KnownRelease, { runs }: MemberHistory): PastRun | undefined {
  return files ? undefined : runs.find((run) => run.mayLackFiles && isSameRevision(run.revision, revision));
}

/**
 * @param own all runs of the same host.
 * @returns undefined if no member knows the run's file set.
 */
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
  // The run either repeated the last set or restored another. This matters only once the host must return to the run.
  return run === own.at(-1) ? undefined : UNKNOWN_SET;
}
