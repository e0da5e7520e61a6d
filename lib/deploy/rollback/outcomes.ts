/**
 * Reads the recorded outcomes of roll-outs and rollbacks. A version is _given up_ once failures have stopped its release,
 * or the user has taken it back. Leaders before version 1.7.0 record no outcomes, so they give nothing up.
 */
import { isNewer } from "../../serf/event_log/newest_events.ts";
import { isMarkedBy, type KnownRelease } from "../model/release.ts";
import {
  hasSelected,
  isRollbackOutcome,
  type ReleaseOutcome,
  revisionOfOutcome,
} from "../model/release_outcome.ts";
import { isSameRevision } from "../model/revision.ts";
import { identityOf, isCompatible, isSameIdentity, type VersionIdentity } from "../model/version_identity.ts";
import { type ClusterHistory, concerning, releasesOf } from "./history.ts";

/** The outcomes that any member knows. */
export function outcomesOf({ hosts, others }: ClusterHistory): ReleaseOutcome[] {
  const told = [...hosts.values(), ...others].flatMap(({ outcomes = [] }) => outcomes);
  return [...new Map(told.map((outcome) => [JSON.stringify(outcome), outcome])).values()];
}

/** False for an event, and for the release of a leader before version 1.7.0. Only later ones record the named files. */
export function hasRecordedEnd({ namedFiles }: KnownRelease): boolean {
  return namedFiles !== undefined;
}

/** How a release has ended; undefined while it runs, and if that is not recorded. */
export function outcomeOfRelease(
  outcomes: readonly ReleaseOutcome[],
  { revision }: KnownRelease,
): ReleaseOutcome | undefined {
  return outcomes.find((each) =>
    !isRollbackOutcome(each) && isSameRevision(revisionOfOutcome(each), revision)
  );
}

/** The rollbacks that have taken a release back. */
export function rollbacksOf(outcomes: readonly ReleaseOutcome[], release: KnownRelease): ReleaseOutcome[] {
  return outcomes.filter((each) =>
    isRollbackOutcome(each) && isMarkedBy(each.mark, { ...release, intent: "release" })
  );
}

/** The outcomes that have given a version up for one of these hosts, unless something has cleared them since. */
export function reasonsToAvoid(
  history: ClusterHistory,
  version: VersionIdentity,
  members: readonly string[],
): ReleaseOutcome[] {
  const outcomes = outcomesOf(history);
  const bad = outcomes.filter((outcome) => givesUp(outcome, version, members));
  if (bad.length === 0) return [];
  // An event and a roll-out of an older leader have no outcome, and count as a success.
  const unjudged = concerning(history, releasesOf(history)).filter((release) =>
    !hasRecordedEnd(release) && isCompatible(identityOf(release), version)
  );
  return bad.filter((outcome) =>
    !outcomes.some((later) => clears(later, outcome, version)) &&
    !unjudged.some(({ revision }) => isNewer(revision, revisionOfOutcome(outcome)))
  );
}

/** A failure counts for all hosts, and a rollback only for those that it has selected. */
function givesUp(outcome: ReleaseOutcome, version: VersionIdentity, members: readonly string[]): boolean {
  const { kind, mark: { versions, to } } = outcome;
  const applies = kind === "failed" ||
    kind === "rollback" && members.some((member) => hasSelected(outcome, member));
  const isNamed = to !== undefined && isSameIdentity(to, version);
  return applies && !isNamed && versions.some((each) => isSameIdentity(each, version));
}

/** A success in staging says nothing about a failure in production, so both must share a host. */
function clears(later: ReleaseOutcome, bad: ReleaseOutcome, version: VersionIdentity): boolean {
  const wanted = later.kind === "succeeded" ? later.mark.versions[0] : later.mark.to;
  return wanted !== undefined && isSameIdentity(wanted, version) &&
    isNewer(revisionOfOutcome(later), revisionOfOutcome(bad)) &&
    (bad.hosts?.some((member) => hasSelected(later, member)) ?? true);
}

/** Such as `was taken back`. */
export function givenUpText(reasons: readonly ReleaseOutcome[]): string {
  return reasons.some(({ kind }) => kind === "rollback") ? "was taken back" : "has failed in its roll-out";
}
