/**
 * The code in this folder decides what a rollback does. Its functions are pure: they take the members' recorded history
 * as input and send no requests. This file defines that input. scope.ts chooses which releases to undo, routes.ts
 * chooses the version to restore on each host, and guard.ts rejects questionable plans. The rules are documented in
 * deploy-rules.md.
 */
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
import { hashRevision, isSameRevision, type Revision } from "../model/revision.ts";
import { versionText } from "../model/run_text.ts";
import {
  distinct,
  identityKey,
  identityOf,
  isCompatible,
  isSameIdentity,
  type VersionIdentity,
} from "../model/version_identity.ts";
import type { HeardRollout } from "../peers/calls.ts";

/** Why a rollback changes nothing, as one sentence. The leader adds what runs now, and what to do. */
export class Refusal extends Error {}

/** What one member knows about a name. */
export interface MemberHistory {
  readonly member: string;
  /** The oldest first. */
  readonly runs: readonly PastRun[];
  readonly releases: readonly KnownRelease[];
  /** Members before version 1.7.0 record none. */
  readonly outcomes?: readonly ReleaseOutcome[];
  /** The roll-outs that have started a host, also those of leaders that record no releases. */
  readonly heard: readonly HeardRollout[];
  /** The releases that it leads, and that nobody has stopped. A target also tells that of an older leader. */
  readonly running: readonly Revision[];
  /** True if it has a handler with `retained`, and true if it has one with `files`. */
  readonly hasRetained: boolean;
  readonly takesFiles: boolean;
  /** True if its last run has succeeded with all its handlers. */
  readonly isCurrent: boolean;
  /** True if `only_if` has skipped a deployment since its last run. */
  readonly wasSkipped: boolean;
  /** True if it has a snapshot. Undefined for a member before version 1.6.0. */
  readonly isSaved?: boolean;
}

export interface DeploymentHistory {
  readonly name: string;
  /** The selected members with a handler that have answered. */
  readonly hosts: ReadonlyMap<string, MemberHistory>;
  /** The selected live members that may have a handler, and have not answered. */
  readonly unanswered: readonly string[];
  /** The selected members that may have a handler, and are down, have left, or have told no records. */
  readonly absent: readonly string[];
  /** The same for the whole cluster, whether selected or not. */
  readonly away: readonly string[];
  /** The other members that have answered. */
  readonly others: readonly MemberHistory[];
  /** The names of all selected members, also of those that are down. Undefined without a selection. */
  readonly selected: ReadonlySet<string> | undefined;
  /** True if members outside the selection have a handler. */
  readonly hasOtherTargets: boolean;
  /** The retained value. Its files are "" if they are unknown. */
  readonly value: VersionIdentity & { readonly revision: Revision } | undefined;
}

/** The releases that any member knows, the oldest first. `isTarget` is true if a selected host was a target. */
export function releasesOf({ hosts, others }: DeploymentHistory): KnownRelease[] {
  const runs = [...hosts.values(), ...others].flatMap((member) => member.runs);
  const collect = (listOf: (member: MemberHistory) => readonly KnownRelease[]) =>
    merged([
      ...[...hosts.values()].flatMap(listOf),
      ...others.flatMap(listOf).map((release) => ({ ...release, isTarget: false })),
    ]);
  // Hosts can read the same runs of an older leader differently: as a rollback if they have had the version before,
  // and otherwise as a release. Members hear only of roll-outs, so what they have not heard of was a rollback.
  const heardStamps = new Set(
    [...hosts.values(), ...others].flatMap(({ heard }) => heard.map(({ stamp }) => stamp)),
  );
  const rollbacks = new Set(
    runs.flatMap(({ intent, revision }) =>
      intent === "rollback" && revision && !heardStamps.has(revision.stamp) ? hashRevision(revision) : []
    ),
  );
  const recorded = collect(({ releases }) => releases).filter(({ revision, isWithdrawn }) =>
    !isWithdrawn && !rollbacks.has(hashRevision(revision))
  );
  // Older leaders record no releases. A roll-out of theirs counts if nothing else gives its version a revision.
  const ordered = distinct([...recorded, ...runs.filter(({ revision }) => revision)].map(identityOf));
  const heard = collect(({ heard }) =>
    heard.map(({ stamp, ...rollout }) => ({ ...rollout, revision: { stamp, log: 0, number: 0 } }))
  ).filter((rollout) => !ordered.some((version) => isCompatible(version, identityOf(rollout))));
  const firsts = Map.groupBy(heard, (rollout) => identityKey(identityOf(rollout))).values().map(([first]) =>
    first!
  );
  return [...recorded, ...firsts].sort(byRevision);
}

/** A cache, because roll-outs to single hosts can leave as many releases as there are hosts. */
const byVersion = new WeakMap<readonly KnownRelease[], Map<string, KnownRelease[]>>();

function withVersion(releases: readonly KnownRelease[], version: string | undefined): KnownRelease[] {
  const index = byVersion.get(releases) ?? Map.groupBy(releases, (release) => release.version);
  byVersion.set(releases, index);
  return version === undefined ? [] : index.get(version) ?? [];
}

/** The release to which a run belongs: the last one of its version, up to the run. */
export function releaseOf(run: PastRun, releases: readonly KnownRelease[]): KnownRelease | undefined {
  return withVersion(releases, run.version).findLast((release) => belongsTo(run, release));
}

/**
 * A catch-up has the revision of its value, but belongs to the last release of its version. That release is newer if
 * the version was released again without `-retain` before the host came. The host has then not heard of it.
 * Releases that concern only other hosts do not count, so that one in staging does not claim a host in production.
 */
export function withLateCatchUps(history: DeploymentHistory): DeploymentHistory {
  const releases = concerning(history, releasesOf(history));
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

/** The releases that concern the selected hosts, the oldest first. That includes those which a host has missed. */
export function concerning(history: DeploymentHistory, releases: readonly KnownRelease[]): KnownRelease[] {
  const { hosts, selected } = history;
  if (selected === undefined) return [...releases];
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

/** True if the release's version belongs to every host, whichever ones the release selected. */
export function isForAllHosts({ value }: DeploymentHistory, release: KnownRelease): boolean {
  const { isSelection, retains, isPromoted } = release;
  return !isSelection || retains || isPromoted ||
    value !== undefined && isSameIdentity(value, identityOf(release));
}

/** The releases that a mark takes back on the selected hosts, the oldest first. */
export function undoneBy(history: DeploymentHistory, mark: RollbackMark): KnownRelease[] {
  return concerning(history, releasesOf(history)).filter((release) =>
    isMarkedBy(mark, { ...release, intent: "release" })
  );
}

/** The run that tells what a host has. */
export function lastRunOf({ runs }: MemberHistory): PastRun | undefined {
  return runs.findLast(({ wasCurrent }) => !wasCurrent);
}

/** True if the release or the host itself says that the host was one of its targets. */
export function wasTarget(member: string, { releases }: MemberHistory, release: KnownRelease): boolean {
  return release.targets?.includes(member) ??
    releases.some(({ revision, isTarget }) => isTarget && isSameRevision(revision, release.revision));
}

/** True if a release still runs or waits, and nobody has stopped it. */
export function isRunning({ hosts, others }: DeploymentHistory, { revision }: KnownRelease): boolean {
  return [...hosts.values(), ...others].some(({ running }) =>
    running.some((each) => isSameRevision(each, revision))
  );
}

/** True if a member knows this release. */
export function knows({ releases }: MemberHistory, { revision }: KnownRelease): boolean {
  return releases.some((each) => isSameRevision(each.revision, revision));
}

/** A version as the user would type it, with the id of its files. */
export function quoted({ version: plain, files }: VersionIdentity): string {
  const version = files === "" ? plain : `${plain}@${files}`;
  return version === "" ? versionText({ version }) : shellWord(version) ?? version;
}

/** Joins what several members tell of the same release. */
function merged(told: readonly KnownRelease[]): KnownRelease[] {
  return Array.from(Map.groupBy(told, ({ revision }) => hashRevision(revision)).values(), (same) => ({
    ...bestRecord(same),
    isTarget: same.some(({ isTarget }) => isTarget),
    hasSucceeded: same.some(({ hasSucceeded }) => hasSucceeded),
    isPromoted: same.some(({ isPromoted }) => isPromoted),
  })).sort(byRevision);
}
