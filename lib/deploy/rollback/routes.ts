/**
 * Decides which version each host rolls back to, and what happens to the retained value (the version that new and
 * returning hosts install).
 */
import { byFrequency, firstOfEach } from "../../base/collections.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import {
  byRevision,
  isGoodRun,
  isMarkedBy,
  type KnownRelease,
  type PastRun,
  type RollbackMark,
} from "../model/release.ts";
import { isRollbackOutcome } from "../model/release_outcome.ts";
import {
  groupByVersion,
  identityKey,
  identityOf,
  isCompatible,
  isSameIdentity,
  type VersionIdentity,
} from "../model/version_identity.ts";
import {
  type DeploymentHistory,
  groupsText,
  knows,
  lastRunOf,
  type MemberHistory,
  quoted,
  Refusal,
  releaseOf,
  releasesOf,
  sameBuildTest,
  undoneBy,
} from "./history.ts";
import { type KnownOutcome, outcomesOf, rollbacksOf, wasNamedAfter } from "./outcomes.ts";

export interface Routes {
  /** The hosts that need a run, and the version that each will deploy. */
  readonly destinations: ReadonlyMap<string, VersionIdentity>;
  /** The hosts with a run that the rollback marks, and the version that each will end up on. */
  readonly concerned: ReadonlyMap<string, VersionIdentity>;
  /** The hosts that must roll back, but have no version to return to. */
  readonly stranded: readonly string[];
  /** The hosts that need no other version, and the version that each has. They may still need other secrets. */
  readonly staying: ReadonlyMap<string, VersionIdentity>;
  /** The release's targets that have lost their records. */
  readonly forgotten: readonly string[];
  /** The version that most hosts will return to, or have already returned to. */
  readonly main: VersionIdentity;
  /** True if all affected hosts end up on `main`. Only then can it be retained. */
  readonly isAgreed: boolean;
  /** `taken-back`: the retained value must be replaced. `main`: the retained value already has the main version. */
  readonly value: "taken-back" | "main" | "other";
}

/** A host's history with the rollback's mark applied. */
interface MarkedHost {
  readonly member: string;
  readonly history: MemberHistory;
  /** True if the rollback marks one of its runs. */
  readonly isConcerned: boolean;
  /** The runs to undo: every run marked by this rollback, or by an earlier rollback of the same release. */
  readonly leaving: ReadonlySet<PastRun>;
  /** True if the host started a run in `leaving` after its last successful run outside that set. */
  readonly mustReturn: boolean;
  /** The version that the host returns to or keeps. */
  readonly good: VersionIdentity | undefined;
  /** The version that the host keeps. Undefined if it must roll back. */
  readonly kept: VersionIdentity | undefined;
}

/**
 * @throws {Refusal} if no host has a rollback target, or if the retained value must be replaced and the hosts would end
 *   up on different versions.
 */
export function routesOf(history: DeploymentHistory, mark: RollbackMark): Routes {
  const hosts = withFollowers(history, markHosts(history, mark));
  const returning = hosts.filter(({ mustReturn }) => mustReturn);
  const stranded = returning.filter(({ good }) => good === undefined);
  const concerned = hosts.filter((host) => host.isConcerned || host.mustReturn);
  const ends = endsOf(concerned.length > 0 ? concerned : hosts);
  if (ends.size === 0) throw noRollbackTarget(history, mark, endsOf(hosts));

  const all = agreed(history, [...ends.values()]);
  const destinations = endsOf(
    returning.filter((host) => !hasVersion(host.history, ends.get(host.member))),
  );
  const main = all ?? byFrequency((destinations.size > 0 ? destinations : ends).values(), identityKey)[0]!;
  const isOfVersions = mark.versions.length > 0;
  const value = isOfVersions ? judgeValue(history, mark, hosts, main, all !== undefined) : "other";
  if (value === "taken-back" && all === undefined && !history.hasOtherTargets) {
    const where = groupsText(groupByVersion(ends));
    throw new Refusal(
      `The hosts would roll back to different versions, and only one can be retained: ${where}`,
    );
  }
  const staying = hosts.filter(({ member }) => !destinations.has(member));
  return {
    destinations,
    concerned: endsOf(hosts.filter(({ isConcerned }) => isConcerned)),
    stranded: stranded.map(({ member }) => member),
    staying: endsOf(staying.map((host) => ({ ...host, good: host.kept ?? host.good }))),
    forgotten: forgottenHosts(history, undoneBy(history, mark)),
    main,
    isAgreed: all !== undefined,
    value,
  };
}

/**
 * Finds the hosts that were working until an earlier attempt at this rollback failed on them, provided that the
 * restored version has not worked on any host since. In that case the version itself may be broken, so repeating the
 * rollback must not try it on the healthy hosts too.
 */
export function brokenByRollback(
  history: DeploymentHistory,
  mark: RollbackMark,
  { destinations }: Routes,
): string[] {
  const last = undoneBy(history, mark).at(-1);
  const isAttempt = ({ intent, revision }: PastRun) =>
    intent === "rollback" && !(revision && last && isNewer(last.revision, revision));
  // The last run can also be the user's attempt to repair the host.
  const attempts = [...history.hosts].flatMap(([member, host]) => {
    const { runs } = host;
    // An earlier rollback to another version may have repaired the host before this one broke it.
    const onWorkingHost = runs.findLast((run, index) => isAttempt(run) && runs[index - 1]?.state === "ok");
    const attempt = { member, since: onWorkingHost?.revision, wasWorking: onWorkingHost !== undefined };
    return runs.some(isAttempt) ? { ...attempt, run: lastRunOf(host)! } : [];
  });
  const successes = attempts.map(({ run }) => run).filter(({ state }) => state === "ok");
  // Hosts restored by the same attempt share a version and a revision, so one run can represent them all.
  const keyOf = (run: PastRun) => `${identityKey(identityOf(run))} ${run.revision?.stamp}`;
  const working = firstOfEach(successes, keyOf);
  const hasWorkedSince = (version: VersionIdentity, since: PastRun["revision"]) =>
    working.some((run) =>
      isCompatible(identityOf(run), version) && !(since && run.revision && isNewer(since, run.revision))
    );
  const failed = attempts.filter(({ member, run, since, wasWorking }) => {
    const version = destinations.get(member);
    return wasWorking && run.state !== "ok" && version !== undefined &&
      isCompatible(identityOf(run), version) &&
      !hasWorkedSince(version, since);
  }).map(({ member }) => member);
  // A host's runs do not show that its health check was failing before the first attempt, but the outcomes do.
  const rollbacks = outcomesOf(history).filter(isRollbackOutcome).sort(byRevision);
  const broken = failed.filter((member) =>
    !rollbacks.findLast(({ hasSelected }) => hasSelected(member))?.alreadyFailing?.includes(member)
  );
  // So far, every attempt with this version has failed, so at least one failure must count.
  return broken.length > 0 ? broken : failed;
}

/** The versions that the hosts would return to if a release failed on all of them, most common first. */
export function fallbacksOf(history: DeploymentHistory, mark: RollbackMark): VersionIdentity[] {
  const versions = markHosts(history, mark).flatMap(({ good }) => good ?? []);
  const all = agreed(history, versions);
  return all === undefined ? byFrequency(versions, identityKey) : [all];
}

function markHosts(history: DeploymentHistory, mark: RollbackMark): MarkedHost[] {
  const releases = releasesOf(history);
  const isLeftOver = leftOverTest(history, mark);
  const last = undoneBy(history, mark).at(-1);
  return Array.from(history.hosts, ([member, host]) => {
    const marked = withReruns(markedRuns(host.runs, mark), host.runs, last);
    const leaving = new Set([
      ...marked,
      ...host.runs.filter((run) => run.isTakenBack && !isLeftOver(member, run)),
    ]);
    const { run, mustReturn } = successBefore(host.runs, leaving);
    // A host that accepted no files at the time recorded none, so take the file set from the release.
    const own = run?.version === undefined
      ? undefined
      : identityOf(run.files ? run : releaseOf(run, releases) ?? run);
    return {
      member,
      history: host,
      isConcerned: marked.size > 0,
      leaving,
      mustReturn,
      good: mark.to ?? own,
      kept: mustReturn ? undefined : own,
    };
  });
}

/**
 * Marks left by an earlier rollback don't make a host roll back, unless this rollback repeats the earlier one. Only a
 * recorded rollback shows which release it undid, so marks in old records still count.
 * @returns a predicate for rolled-back runs, which is true if the run's mark should be ignored.
 */
function leftOverTest(
  history: DeploymentHistory,
  mark: RollbackMark,
): (member: string, run: PastRun) => boolean {
  const rollbacks = outcomesOf(history).filter(isRollbackOutcome);
  const last = undoneBy(history, mark).at(-1);
  const repeated = last === undefined ? [] : rollbacksOf(history, last);
  return (member, run) => {
    const hasMarked = (rollback: KnownOutcome) =>
      rollback.hasSelected(member) && isMarkedBy(rollback.mark, run);
    const stillCounts = (rollback: KnownOutcome) =>
      hasMarked(rollback) && !wasNamedAfter(history, rollback, identityOf(run), member);
    return rollbacks.some(hasMarked) && !repeated.some(stillCounts);
  };
}

/**
 * What last worked on a host before the runs to undo. A host never returns to a rolled-back run that it has moved on
 * from.
 */
function successBefore(
  runs: readonly PastRun[],
  leaving: ReadonlySet<PastRun>,
): { readonly run: PastRun | undefined; readonly mustReturn: boolean } {
  const index = runs.findLastIndex((run) => run.state === "ok" && !leaving.has(run));
  const later = runs.slice(index + 1);
  const isDirect = later.length === 0 || leaving.has(later[0]!);
  return {
    run: isDirect ? runs[index] : runs.findLast((run) => isGoodRun(run) && !leaving.has(run)),
    mustReturn: later.some((run) => leaving.has(run)),
  };
}

/** If runs have no revision, the mark applies to the runs of its versions since another version last succeeded. */
function markedRuns(runs: readonly PastRun[], mark: RollbackMark): Set<PastRun> {
  // A run without files is indistinguishable from the named version if the payloads are equal.
  const isRunOf = (run: PastRun, version: VersionIdentity) =>
    isCompatible(version, identityOf(run)) && (Boolean(run.files) || version.version !== mark.to?.version);
  const isNamed = (run: PastRun) =>
    run.version !== undefined && (run.intent !== "rollback" || mark.to !== undefined) &&
    mark.versions.some((version) => isRunOf(run, version));
  const other = runs.findLastIndex((run) => run.state === "ok" && !isNamed(run));
  return new Set(
    runs.filter((run, index) =>
      run.revision === undefined ? index > other && isNamed(run) : isMarkedBy(mark, run)
    ),
  );
}

/** The rollback of a secret reruns a host's version. On a canary, that run is undone along with the promotion. */
function withReruns(
  marked: ReadonlySet<PastRun>,
  runs: readonly PastRun[],
  last: KnownRelease | undefined,
): Set<PastRun> {
  const all = new Set(marked);
  for (const [index, run] of runs.entries()) {
    const before = runs[index - 1];
    const isRerun = before && all.has(before) && isSameIdentity(identityOf(before), identityOf(run));
    if (isRerun && last && run.revision && isNewer(last.revision, run.revision)) all.add(run);
  }
  return all;
}

/** A host that never had a successful run gets the same version as the other hosts, if they all agree. */
function withFollowers(history: DeploymentHistory, hosts: readonly MarkedHost[]): readonly MarkedHost[] {
  const common = agreed(history, hosts.flatMap(({ good }) => good ?? []));
  return hosts.map((host) => ({ ...host, good: host.good ?? common }));
}

/** The version that each host will end up on. */
function endsOf(hosts: readonly MarkedHost[]): Map<string, VersionIdentity> {
  return new Map(hosts.flatMap(({ member, good }) => good ? [[member, good] as const] : []));
}

/** True if the host already has this version, and so needs no run. */
export function hasVersion(host: MemberHistory, wanted: VersionIdentity | undefined): boolean {
  const last = identityOf(lastRunOf(host) ?? {});
  return host.isCurrent && last.version === wanted?.version &&
    (!host.takesFiles || last.files === wanted.files);
}

function judgeValue(
  { value, hasOtherTargets, away }: DeploymentHistory,
  mark: RollbackMark,
  hosts: readonly MarkedHost[],
  main: VersionIdentity,
  isAgreed: boolean,
): Routes["value"] {
  if (value === undefined) return "other";
  const hasValue = (version: VersionIdentity | undefined) => version && isCompatible(version, value);
  // An earlier attempt to undo this release may have retained another version, and a plain rollback never marks the
  // runs of a rollback. A host that is unselected or down may be running that version successfully.
  const isAbandoned = ({ intent, revision }: PastRun) =>
    intent === "rollback" && revision && mark.since && isNewer(revision, mark.since) &&
    !hasOtherTargets && away.length === 0;
  // The retained value can be bad even if it is older than the mark, because hosts may have to undo a later run of the
  // same version. Also, an earlier rollback may have marked that version, but ended before replacing the value.
  const wasMarked = !hosts.some(({ good, kept }) => hasValue(good) || hasValue(kept)) &&
    hosts.some(({ history, leaving }) =>
      history.runs.some((run) =>
        (leaving.has(run) || isAgreed && (run.isTakenBack || isAbandoned(run))) &&
        hasValue(identityOf(run)) &&
        !(run.revision && isNewer(value.revision, run.revision))
      )
    );
  if (wasMarked || isMarkedBy(mark, { ...value, intent: "catch-up" })) return "taken-back";
  return hasValue(main) ? "main" : "other";
}

/** A target that has no run, and no longer knows the release, has lost its records. */
function forgottenHosts({ hosts }: DeploymentHistory, taken: readonly KnownRelease[]): string[] {
  const hasForgotten = (member: string, host: MemberHistory) =>
    host.runs.length === 0 &&
    taken.some((release) => !knows(host, release) && (release.targets?.includes(member) ?? !host.isSaved));
  return [...hosts].filter(([member, host]) => hasForgotten(member, host)).map(([member]) => member);
}

/** Returns the common version, or undefined if the versions differ. A version without files matches any file set. */
function agreed(
  history: DeploymentHistory,
  versions: readonly VersionIdentity[],
): VersionIdentity | undefined {
  const first = versions.find(({ files }) => files && files === history.value?.files) ??
    versions.find(({ files }) => files) ?? versions[0];
  const isSameBuild = sameBuildTest(history);
  return first && versions.every((version) => isCompatible(version, first) || isSameBuild(version, first))
    ? first
    : undefined;
}

function noRollbackTarget(
  { unanswered }: DeploymentHistory,
  { versions }: RollbackMark,
  others: ReadonlyMap<string, VersionIdentity>,
): Refusal {
  const bad = versions.length === 0 ? "the last change of a secret" : quoted(versions.at(-1)!);
  const who = unanswered.length > 0 ? "No target that answered" : "No target";
  if (others.size === 0) return new Refusal(`${who} had a good version before ${bad}`);
  const where = groupsText(groupByVersion(others));
  return new Refusal(
    `The hosts with ${bad} never had another version, and the other hosts have different versions: ${where}`,
  );
}
