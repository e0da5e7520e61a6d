/**
 * The code in this folder decides what a rollback does. Its functions are pure: they take the members' recorded history
 * as input and send no requests. This file defines that input. scope.ts chooses which releases to undo, routes.ts
 * chooses the version to restore on each host, and guard.ts rejects questionable plans. The rules are documented in
 * deploy-rules.md.
 */
import { firstOfEach } from "../../base/collections.ts";
import { listNames } from "../../base/human_text.ts";
import { shellWord } from "../../base/shell_command.ts";
import { isNewer } from "../../serf/event_log/newest_events.ts";
import {
  belongsTo,
  bestRecord,
  byRevision,
  isMarkedBy,
  type KnownRelease,
  type PastRun,
  type RollbackMark,
} from "../model/release.ts";
import type { ReleaseOutcome } from "../model/release_outcome.ts";
import { hashRevision, isSameRevision, type Revision } from "../../retained/revision.ts";
import { versionText } from "../model/run_text.ts";
import {
  distinct,
  identityKey,
  identityOf,
  isCompatible,
  isSameIdentity,
  type VersionGroup,
  type VersionIdentity,
} from "../model/version_identity.ts";
import type { HeardRollout } from "../peers/calls.ts";

/** Explains in one sentence why a rollback was refused. The leader appends the running versions and its advice. */
export class Refusal extends Error {}

/** One member's deployment history for an event name. */
export interface MemberHistory {
  readonly member: string;
  /** Oldest first. */
  readonly runs: readonly PastRun[];
  readonly releases: readonly KnownRelease[];
  readonly outcomes: readonly ReleaseOutcome[];
  /** The rollouts that started deploying to a host, including any that have no release record. */
  readonly heard: readonly HeardRollout[];
  /** The releases that this member is leading and that have not been stopped. */
  readonly running: readonly Revision[];
  /** True if this member has a command that is uploading or planning a rollout of the event. */
  readonly isStarting?: boolean;
  /** Whether the member has a handler that sets `retained`, and whether it has one that sets `files`. */
  readonly hasRetained: boolean;
  readonly takesFiles: boolean;
  /** True if all handlers succeeded in the member's last run. */
  readonly isCurrent: boolean;
  /** True if `only_if` has skipped a deployment since the member's last run. */
  readonly wasSkipped: boolean;
  /** True if the member has a snapshot. */
  readonly isSaved: boolean;
}

export interface DeploymentHistory {
  readonly name: string;
  /** The selected members that have a handler and answered. */
  readonly hosts: ReadonlyMap<string, MemberHistory>;
  /** The selected live members that may have a handler, but did not answer. */
  readonly unanswered: readonly string[];
  /** The selected members that may have a handler, but are down, have left, or did not report their records. */
  readonly absent: readonly string[];
  /** Like `absent`, but also includes members that were not selected. */
  readonly away: readonly string[];
  /** The members that answered but are not in `hosts`. */
  readonly others: readonly MemberHistory[];
  /** The names of all selected members, including any that are down. Undefined without `-tag` or `-node`. */
  readonly selected: ReadonlySet<string> | undefined;
  /** True if members outside the selection have a handler. */
  readonly hasOtherTargets: boolean;
  /** The releases that were running until this rollback stopped them. */
  readonly stopped?: readonly Revision[];
  /** The retained value. `files` is "" if its file set is unknown. */
  readonly value: VersionIdentity & { readonly revision: Revision } | undefined;
}

/** All members that answered, whether or not they are selected hosts. */
export function everyoneIn({ hosts, others }: DeploymentHistory): MemberHistory[] {
  return [...hosts.values(), ...others];
}

/** All releases known to any member, oldest first. `isTarget` is true if a selected host was a target. */
export function releasesOf(history: DeploymentHistory): KnownRelease[] {
  const { hosts, others } = history;
  const runs = everyoneIn(history).flatMap((member) => member.runs);
  const collect = (listOf: (member: MemberHistory) => readonly KnownRelease[]) =>
    merged([
      ...[...hosts.values()].flatMap(listOf),
      ...others.flatMap(listOf).map((release) => ({ ...release, isTarget: false })),
    ]);
  // Hosts can disagree about a deployment in old records: a host sees a rollback if it had the version before, and a
  // release otherwise. Only rollouts appear in `heard`, so if no member heard of the deployment, it was a rollback.
  const heardStamps = new Set(everyoneIn(history).flatMap(({ heard }) => heard.map(({ stamp }) => stamp)));
  const rollbacks = new Set(
    runs.flatMap(({ intent, revision }) =>
      intent === "rollback" && revision && !heardStamps.has(revision.stamp) ? hashRevision(revision) : []
    ),
  );
  const recorded = collect(({ releases }) => releases).filter(({ revision, isWithdrawn }) =>
    !isWithdrawn && !rollbacks.has(hashRevision(revision))
  );
  // Old records have no releases. Count their rollouts, unless the version already has a revision elsewhere.
  const ordered = distinct([...recorded, ...runs.filter(({ revision }) => revision)].map(identityOf));
  const heard = collect(({ heard }) =>
    heard.map(({ stamp, ...rollout }) => ({ ...rollout, revision: { stamp, log: 0, number: 0 } }))
  ).filter((rollout) => !ordered.some((version) => isCompatible(version, identityOf(rollout))));
  const firsts = firstOfEach(heard, (rollout) => identityKey(identityOf(rollout)));
  return [...recorded, ...firsts].sort(byRevision);
}

/** Cached, because single-host rollouts can create as many releases as there are hosts. */
const byVersion = new WeakMap<readonly KnownRelease[], Map<string, KnownRelease[]>>();

function withVersion(releases: readonly KnownRelease[], version: string | undefined): KnownRelease[] {
  const index = byVersion.get(releases) ?? Map.groupBy(releases, (release) => release.version);
  byVersion.set(releases, index);
  return version === undefined ? [] : index.get(version) ?? [];
}

/** Finds the release that a run belongs to: the latest release of its version that is not newer than the run. */
export function releaseOf(
  run: Parameters<typeof belongsTo>[0],
  releases: readonly KnownRelease[],
): KnownRelease | undefined {
  return withVersion(releases, run.version).findLast((release) => belongsTo(run, release));
}

/**
 * A catch-up has the retained value's revision, but belongs to the last release of its version. That release is newer
 * if the version was released again without `-retain` before the host arrived, in which case the host never heard of
 * it. This function gives such a catch-up the release's revision.
 *
 * Releases that affect only other hosts are ignored, so that a production host is not attributed to a staging release.
 */
export function withLateCatchUps(history: DeploymentHistory): DeploymentHistory {
  const releases = concerning(history);
  const corrected = (host: MemberHistory): MemberHistory => {
    const last = host.runs.findLastIndex(({ intent }) => intent !== "rollback");
    const run = host.runs[last];
    if (run?.intent !== "catch-up" || run.revision === undefined) return host;
    const release = withVersion(releases, run.version).findLast((each) =>
      isCompatible(identityOf(each), identityOf(run))
    );
    const isLate = release !== undefined && isNewer(release.revision, run.revision) && !knows(host, release);
    return isLate ? { ...host, runs: host.runs.with(last, { ...run, revision: release.revision }) } : host;
  };
  return { ...history, hosts: new Map(Array.from(history.hosts, ([name, host]) => [name, corrected(host)])) };
}

/** The releases that affect the selected hosts, oldest first. Includes releases that a host missed. */
export function concerning(history: DeploymentHistory): KnownRelease[] {
  const { hosts, selected } = history;
  const releases = releasesOf(history);
  if (selected === undefined) return releases;
  const runs = [...hosts.values()].flatMap((host) => host.runs).filter(({ intent }) => intent !== "rollback");
  const reached = new Set(runs.map((run) => releaseOf(run, releases)));
  return releases.filter((release) =>
    reached.has(release) || hasTargetIn(selected, release) || release.isSelection === false ||
    release.retains ||
    release.away?.some((member) => selected.has(member))
  );
}

/** True if one of the selected members was a target of the release. */
export function hasTargetIn(
  selected: DeploymentHistory["selected"],
  { isTarget, targets = [] }: KnownRelease,
): boolean {
  return selected === undefined || isTarget || targets.some((member) => selected.has(member));
}

/** The members that these releases name as their targets. */
export function targetsOf(releases: readonly KnownRelease[]): Set<string> {
  return new Set(releases.flatMap(({ targets = [] }) => targets));
}

/** True if the release's version belongs to every host, regardless of which hosts were selected. */
export function isForAllHosts({ value }: DeploymentHistory, release: KnownRelease): boolean {
  const { isSelection, retains, isPromoted } = release;
  return !isSelection || retains || isPromoted ||
    value !== undefined && isSameIdentity(value, identityOf(release));
}

/** The releases that a mark undoes on the selected hosts, oldest first. */
export function undoneBy(history: DeploymentHistory, mark: RollbackMark): KnownRelease[] {
  return concerning(history).filter((release) => isMarkedBy(mark, { ...release, intent: "release" }));
}

/** Returns a predicate that is true for two sets of a payload that differ only in a secret. */
export function sameBuildTest(
  history: DeploymentHistory,
): (a: VersionIdentity, b: VersionIdentity) => boolean {
  const runs = everyoneIn(history).flatMap((member) => member.runs);
  const builds = new Map(runs.flatMap(({ files, build }) => build ? [[files, build]] : []));
  return (a, b) =>
    a.version === b.version && (builds.get(a.files) ?? a.files) === (builds.get(b.files) ?? b.files);
}

/** The last run that actually executed, which determines the host's current version. */
export function lastRunOf({ runs }: MemberHistory): PastRun | undefined {
  return runs.findLast(({ wasCurrent }) => !wasCurrent);
}

/** True if the host was a target of the release, according to the release's target list or else its own records. */
export function wasTarget(member: string, { releases }: MemberHistory, release: KnownRelease): boolean {
  return release.targets?.includes(member) ??
    releases.some(({ revision, isTarget }) => isTarget && isSameRevision(revision, release.revision));
}

/** True if a release is still running or waiting, or was until this rollback stopped it. */
export function isRunning(history: DeploymentHistory, { revision }: KnownRelease): boolean {
  return runningReleases(history).some((each) => isSameRevision(each, revision));
}

/** The releases that are not running, oldest first. */
export function endedReleases(history: DeploymentHistory): KnownRelease[] {
  return releasesOf(history).filter((release) => !isRunning(history, release));
}

export function runningReleases(history: DeploymentHistory): Revision[] {
  return [...history.stopped ?? [], ...everyoneIn(history).flatMap(({ running }) => running)];
}

/** True if a member knows this release. */
export function knows({ releases }: MemberHistory, { revision }: KnownRelease): boolean {
  return releases.some((each) => isSameRevision(each.revision, revision));
}

/** Formats a version as the user would type it, including its file set ID. */
export function quoted({ version: plain, files }: VersionIdentity): string {
  const version = files === "" ? plain : `${plain}@${files}`;
  return version === "" ? versionText({ version }) : shellWord(version) ?? version;
}

/** For example, `v1 on web1 and web2; v2 on web3`. */
export function groupsText(groups: readonly VersionGroup[], groupsMax = 8): string {
  const hostsText = ({ members }: VersionGroup) => members.length > 0 ? ` on ${listNames(members)}` : "";
  return groups.slice(0, groupsMax).map((group) => quoted(group) + hostsText(group)).join("; ");
}

/** Merges different members' reports of the same release. */
function merged(told: readonly KnownRelease[]): KnownRelease[] {
  return Array.from(Map.groupBy(told, ({ revision }) => hashRevision(revision)).values(), (same) => ({
    ...withoutMixedFiles(same),
    isTarget: same.some(({ isTarget }) => isTarget),
    hasSucceeded: same.some(({ hasSucceeded }) => hasSucceeded),
    isPromoted: same.some(({ isPromoted }) => isPromoted),
  })).sort(byRevision);
}

/** Without an ID, a release stands for each host's own set. Hosts that infer a release from an event may disagree too. */
function withoutMixedFiles(same: readonly KnownRelease[]): KnownRelease {
  const best = bestRecord(same);
  const { files, ...rest } = best;
  const isMixed = best.isMixed || !best.namedFiles && same.some((each) => each.files && each.files !== files);
  return isMixed ? { ...rest, isMixed } : best;
}
