/**
 * Detects when a rollback would give a host a version that was only meant for other hosts, such as a canary
 * version.
 */
import type { KnownRelease } from "../model/release.ts";
import { groupByVersion, identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import { type DeploymentHistory, isForAllHosts, knows, releasesOf, targetsOf, wasTarget } from "./history.ts";
import { hasNotBegun } from "./outcomes.ts";

export interface LeftOut {
  readonly version: VersionIdentity;
  /** The hosts that would get the version, although all of its releases left them out. Never empty. */
  readonly members: readonly string[];
}

/** @param retained the version that would replace the retained value, if any. */
export function leftOutHosts(
  history: DeploymentHistory,
  destinations: ReadonlyMap<string, VersionIdentity>,
  retained: VersionIdentity | undefined,
): LeftOut[] {
  const catchingUp = retained ? whoCatchesUp(history).map((member) => [member, retained] as const) : [];
  return groupByVersion(new Map([...catchingUp, ...destinations])).flatMap((group) => {
    const version = identityOf(group);
    const members = group.members.filter(leftOutTest(history, version));
    return members.length === 0 ? [] : { version, members };
  });
}

/** The hosts that could catch up to a version once it is retained, even if the rollback does not deploy to them. */
function whoCatchesUp({ hosts, away }: DeploymentHistory): string[] {
  return [...away, ...hosts.keys().filter((member) => hosts.get(member)!.hasRetained)];
}

/**
 * Returns the hosts that are down and were never selected for this version. Such a host cannot say when it joined, so
 * it may have been left out on purpose.
 */
export function unselectedDownHosts(history: DeploymentHistory, version: VersionIdentity): string[] {
  const own = limitedReleases(history, version, releasesOf(history));
  const selected = new Set(own.flatMap(({ targets = [], away = [] }) => [...targets, ...away]));
  return own.length === 0 ? [] : history.away.filter((member) => !selected.has(member));
}

/** Returns the version's releases, or an empty list if any of them was meant for every host. */
function limitedReleases(
  history: DeploymentHistory,
  version: VersionIdentity,
  all: readonly KnownRelease[],
): KnownRelease[] {
  // A release in which each host kept its own build gave no build to another host.
  const own = all.filter((release) =>
    isCompatible(identityOf(release), version) && !hasNotBegun(history, release) &&
    !(release.isMixed && version.files)
  );
  return own.some((release) => isForAllHosts(history, release)) ? [] : own;
}

/** Returns a predicate that matches hosts that were members when the version was released, but were not selected. */
function leftOutTest(
  history: DeploymentHistory,
  version: VersionIdentity,
): (member: string) => boolean {
  const all = releasesOf(history);
  const own = limitedReleases(history, version, all);
  if (own.length === 0) return () => false;
  // A host that was away never heard of the release, but an earlier release may list it as a target.
  const earlierTargets = targetsOf(all.slice(0, all.indexOf(own.at(-1)!)));
  return (member) => {
    if (own.some(({ away }) => away?.includes(member))) return false;
    const host = history.hosts.get(member);
    if (host === undefined) {
      return earlierTargets.has(member) &&
        own.every(({ targets, away }) => away && targets?.includes(member) === false);
    }
    // A host that lost its records cannot tell how long it has been a member.
    const hasForgotten = all.some((release) => release.targets?.includes(member) && !knows(host, release));
    const mayHaveBeenMember = earlierTargets.has(member) || hasForgotten ||
      own.some((release) => knows(host, release));
    const hasMissed = (release: KnownRelease) =>
      (release.targets !== undefined || knows(host, release)) && !wasTarget(member, host, release);
    if (host.runs.some((run) => isCompatible(identityOf(run), version))) return false;
    return mayHaveBeenMember && own.every(hasMissed);
  };
}
