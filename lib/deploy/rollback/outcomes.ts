/**
 * Determines which versions are _marked bad_, based on how past rollouts and rollbacks ended. A version is marked bad
 * if its rollout failed, was stopped partway, or was rolled back by the user. The mark applies only to the hosts that
 * the rollout or rollback targeted.
 */
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { isMarkedBy, type KnownRelease } from "../model/release.ts";
import { isRollbackOutcome, type ReleaseOutcome, revisionOfOutcome } from "../model/release_outcome.ts";
import { isSameRevision, type Revision } from "../../retained/revision.ts";
import { identityOf, isCompatible, isSameIdentity, type VersionIdentity } from "../model/version_identity.ts";
import { concerning, type DeploymentHistory, everyoneIn } from "./history.ts";

/** An outcome, merged from the members' reports. */
export interface KnownOutcome extends Omit<ReleaseOutcome, "hosts"> {
  readonly revision: Revision;
  hasSelected(member: string): boolean;
}

/** A release, a repair or a retained value. */
export type SentVersion = Pick<KnownRelease, "version" | "files" | "revision">;

/** Cached, because every member of a large cluster reports the same outcomes. */
const known = new WeakMap<DeploymentHistory, readonly KnownOutcome[]>();

export function outcomesOf(history: DeploymentHistory): readonly KnownOutcome[] {
  const outcomes = known.get(history) ?? joinOutcomes(history);
  known.set(history, outcomes);
  return outcomes;
}

function joinOutcomes(history: DeploymentHistory): KnownOutcome[] {
  const told = everyoneIn(history).flatMap(({ outcomes }) => outcomes);
  const keyOf = (outcome: ReleaseOutcome) => {
    const { stamp, log } = revisionOfOutcome(outcome);
    return `${outcome.kind} ${stamp} ${log}`;
  };
  return Array.from(Map.groupBy(told, keyOf).values(), (same) => {
    const { hosts, ...outcome } = same[0]!;
    const selected = hosts && new Set(same.flatMap((each) => each.hosts ?? []));
    return {
      ...outcome,
      revision: revisionOfOutcome(outcome),
      hasSelected: (member) => selected?.has(member) ?? true,
    };
  });
}

/** True for events and for releases in old records. A leader always records `namedFiles`. */
export function getsNoOutcome({ namedFiles }: KnownRelease): boolean {
  return namedFiles === undefined;
}

/** A release that cannot have an outcome (see {@linkcode getsNoOutcome}) counts as a success. */
export function hasEndedWell(release: KnownRelease): boolean {
  return release.hasSucceeded === true || getsNoOutcome(release);
}

/** True if the leader recorded that no host started deploying the release. */
export function hasNotBegun(history: DeploymentHistory, { revision }: SentVersion): boolean {
  return outcomesOf(history).some((each) =>
    each.kind === "not-begun" && isSameRevision(each.revision, revision)
  );
}

/** The rollbacks that undid a release. */
export function rollbacksOf(history: DeploymentHistory, release: SentVersion): KnownOutcome[] {
  return outcomesOf(history).filter((each) => isRollbackOutcome(each) && undoes(each, release));
}

/** True if the user has overruled a rollback, by naming this version in a later rollback that selected the member. */
export function wasNamedAfter(
  history: DeploymentHistory,
  rollback: KnownOutcome,
  version: VersionIdentity,
  member: string,
): boolean {
  return outcomesAfter(history, rollback).some(({ mark: { to }, hasSelected }) =>
    to !== undefined && isCompatible(to, version) && hasSelected(member)
  );
}

/** False if no host began the release, or if it was rolled back for this member and not restored by name since. */
export function isInEffect(history: DeploymentHistory, release: SentVersion, member: string): boolean {
  return !hasNotBegun(history, release) &&
    rollbacksOf(history, release).every((rollback) =>
      !rollback.hasSelected(member) || wasNamedAfter(history, rollback, identityOf(release), member)
    );
}

function outcomesAfter(history: DeploymentHistory, { revision }: KnownOutcome): KnownOutcome[] {
  return outcomesOf(history).filter((each) => isNewer(each.revision, revision));
}

function undoes({ mark }: KnownOutcome, release: SentVersion): boolean {
  return isMarkedBy(mark, { ...release, intent: "release" });
}

/** The outcomes that mark a version bad on any of these hosts. Empty if the version is not marked bad. */
export function reasonsToAvoid(
  history: DeploymentHistory,
  version: VersionIdentity,
  members: readonly string[],
): KnownOutcome[] {
  const bad = outcomesOf(history).filter((outcome) => marksBad(outcome, version));
  if (bad.length === 0) return [];
  const releases = concerning(history).filter((each) => isCompatible(identityOf(each), version));
  const unjudged = releases.filter(getsNoOutcome);
  return bad.filter((outcome) => {
    // A named rollback can also undo an earlier rollback. That says nothing against the version restored earlier.
    if (outcome.mark.to !== undefined && !releases.some((release) => undoes(outcome, release))) {
      return false;
    }
    if (unjudged.some((release) => isNewer(release.revision, outcome.revision))) return false;
    const later = outcomesAfter(history, outcome).filter((each) => asksFor(each, version));
    const isCleared = (member: string) => later.some(({ hasSelected }) => hasSelected(member));
    // A later success on the hosts that failed completes the release, which clears the mark on the other hosts too.
    if (outcome.failedHosts?.every(isCleared)) return false;
    return members.some((member) => outcome.hasSelected(member) && !isCleared(member));
  });
}

/** Says how the rollouts among these reasons ended. */
export function failureText(reasons: readonly KnownOutcome[]): string {
  return reasons.every(({ wasStopped }) => wasStopped)
    ? "was stopped partway through its rollout"
    : "failed during its rollout";
}

function marksBad({ kind, mark: { versions } }: KnownOutcome, version: VersionIdentity): boolean {
  return (kind === "failed" || kind === "rollback") && versions.some((each) => isSameIdentity(each, version));
}

/** True if the outcome is a successful rollout of the version, or a rollback that named it. */
function asksFor({ kind, mark }: KnownOutcome, version: VersionIdentity): boolean {
  const wanted = kind === "succeeded" ? mark.versions[0] : mark.to;
  return wanted !== undefined && isSameIdentity(wanted, version);
}
