/**
 * Determines which versions are _marked bad_, based on how past rollouts and rollbacks ended. A version is marked bad
 * if its rollout failed, was stopped partway, or was rolled back by the user. The mark applies only to the hosts that
 * the rollout or rollback targeted.
 */
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { isMarkedBy, type KnownRelease } from "../model/release.ts";
import { isRollbackOutcome, type ReleaseOutcome, revisionOfOutcome } from "../model/release_outcome.ts";
import { isSameRevision } from "../model/revision.ts";
import { identityOf, isCompatible, isSameIdentity, type VersionIdentity } from "../model/version_identity.ts";
import { concerning, type DeploymentHistory, releasesOf } from "./history.ts";

/** An outcome, joined from what the members tell of it. */
export interface KnownOutcome extends Omit<ReleaseOutcome, "hosts"> {
  hasSelected(member: string): boolean;
}

/** A cache, because each member of a large fleet tells the same outcomes. */
const known = new WeakMap<DeploymentHistory, readonly KnownOutcome[]>();

export function outcomesOf(history: DeploymentHistory): readonly KnownOutcome[] {
  const outcomes = known.get(history) ?? joinOutcomes(history);
  known.set(history, outcomes);
  return outcomes;
}

function joinOutcomes({ hosts, others }: DeploymentHistory): KnownOutcome[] {
  const told = [...hosts.values(), ...others].flatMap(({ outcomes = [] }) => outcomes);
  const keyOf = (outcome: ReleaseOutcome) => {
    const { stamp, log } = revisionOfOutcome(outcome);
    return `${outcome.kind} ${stamp} ${log}`;
  };
  return Array.from(Map.groupBy(told, keyOf).values(), (same) => {
    const { hosts, ...outcome } = same[0]!;
    const selected = hosts && new Set(same.flatMap((each) => each.hosts ?? []));
    return { ...outcome, hasSelected: (member) => selected?.has(member) ?? true };
  });
}

/** True for an event, and for the release of a leader before version 1.7.0. Later leaders record the named files. */
export function getsNoOutcome({ namedFiles }: KnownRelease): boolean {
  return namedFiles === undefined;
}

/** A release that gets no outcome counts as a success. */
export function hasEndedWell(release: KnownRelease): boolean {
  return release.hasSucceeded === true || getsNoOutcome(release);
}

/** True if its leader has recorded that no host has begun the release. */
export function hasNotBegun(history: DeploymentHistory, { revision }: KnownRelease): boolean {
  return outcomesOf(history).some((each) =>
    each.kind === "not-begun" && isSameRevision(revisionOfOutcome(each), revision)
  );
}

/** The rollbacks that have taken a release back. */
export function rollbacksOf(history: DeploymentHistory, release: KnownRelease): KnownOutcome[] {
  return outcomesOf(history).filter((each) => isRollbackOutcome(each) && undoes(each, release));
}

/** True if the user has overruled a rollback, by naming this version in a later rollback that selected the member. */
export function wasNamedAfter(
  history: DeploymentHistory,
  rollback: KnownOutcome,
  version: VersionIdentity,
  member: string,
): boolean {
  return outcomesOf(history).some((later) =>
    later.mark.to !== undefined && isCompatible(later.mark.to, version) && later.hasSelected(member) &&
    isNewer(revisionOfOutcome(later), revisionOfOutcome(rollback))
  );
}

function undoes({ mark }: KnownOutcome, release: KnownRelease): boolean {
  return isMarkedBy(mark, { ...release, intent: "release" });
}

/** Why a version is marked bad for some of these hosts; empty if it is not. */
export function reasonsToAvoid(
  history: DeploymentHistory,
  version: VersionIdentity,
  members: readonly string[],
): KnownOutcome[] {
  const outcomes = outcomesOf(history);
  const bad = outcomes.filter((outcome) => marksBad(outcome, version));
  if (bad.length === 0) return [];
  const releases = concerning(history, releasesOf(history)).filter((each) =>
    isCompatible(identityOf(each), version)
  );
  const unjudged = releases.filter(getsNoOutcome);
  return bad.filter((outcome) => {
    const revision = revisionOfOutcome(outcome);
    // A named rollback can also undo an earlier rollback. That says nothing against the version which that one has chosen.
    if (outcome.mark.to !== undefined && !releases.some((release) => undoes(outcome, release))) {
      return false;
    }
    if (unjudged.some((release) => isNewer(release.revision, revision))) return false;
    const later = outcomes.filter((each) =>
      asksFor(each, version) && isNewer(revisionOfOutcome(each), revision)
    );
    const isCleared = (member: string) => later.some(({ hasSelected }) => hasSelected(member));
    // A success on the hosts that had failed completes the release for the others too.
    if (outcome.failedHosts?.every(isCleared)) return false;
    return members.some((member) => outcome.hasSelected(member) && !isCleared(member));
  });
}

function marksBad({ kind, mark: { versions } }: KnownOutcome, version: VersionIdentity): boolean {
  return (kind === "failed" || kind === "rollback") && versions.some((each) => isSameIdentity(each, version));
}

/** True for a success of the version, and for a rollback that has named it. */
function asksFor({ kind, mark }: KnownOutcome, version: VersionIdentity): boolean {
  const wanted = kind === "succeeded" ? mark.versions[0] : mark.to;
  return wanted !== undefined && isSameIdentity(wanted, version);
}
