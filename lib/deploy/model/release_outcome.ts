/**
 * Defines the records that describe the outcome of a rollout or rollback. Every member receives these records, because
 * an affected host may be offline and unable to record the outcome. See rollback/outcomes.ts for how the records are
 * used.
 */
import { FLAG, listOf, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { areFew, isValidMark, ROLLBACK_MARK, type RollbackMark } from "./release.ts";
import type { Revision } from "../../retained/revision.ts";
import type { VersionIdentity } from "./version_identity.ts";

/**
 * `failed`: the release was stopped after a host started deploying it, which marks its version bad.
 * `not-begun`: the release ended before any host started deploying it.
 * Any other unsuccessful ending says nothing about the version, and is not recorded.
 */
const KINDS = ["succeeded", "failed", "rollback", "auto-rollback", "not-begun"] as const;

export const RELEASE_OUTCOME = objectOf({
  kind: oneOf(...KINDS),
  /** For a rollout, the mark holds its version, and both `since` and `until` are the revision of its request. */
  mark: ROLLBACK_MARK,
  /**
   * The selected members. If missing, the outcome applies to all members. If the list is too long, each member is told
   * only about itself and the absent members.
   */
  hosts: listOf(TEXT),
  /** The hosts on which a release failed, or which a stopped release did not reach. Omitted if there are too many. */
  failedHosts: listOf(TEXT),
  /** True if something other than failures stopped the release. */
  wasStopped: FLAG,
  /** True for a success without `-tag` or `-node`. A missing `hosts` does not prove that: it may have been too long. */
  isForAll: FLAG,
  /**
   * The hosts that were already failing before a rollback, for unrelated reasons. Missing if there are too many, and
   * in old records.
   */
  alreadyFailing: listOf(TEXT),
  /** True for a rollback with `-keep-files`. */
  keepsSecrets: FLAG,
}, ["hosts", "failedHosts", "wasStopped", "isForAll", "alreadyFailing", "keepsSecrets"]);
export type ReleaseOutcome = Of<typeof RELEASE_OUTCOME>;

/** Builds the `mark` field of a rollout's outcome. */
export function markOfRollout(version: VersionIdentity, revision: Revision): RollbackMark {
  return { versions: [version], since: revision, until: revision };
}

export function isValidOutcome(
  { kind, mark, hosts = [], failedHosts = [], alreadyFailing = [] }: ReleaseOutcome,
): boolean {
  return KINDS.includes(kind) && isValidMark(mark) && [hosts, failedHosts, alreadyFailing].every(areFew);
}

/** The outcome's position in the sequence of deployments for its event name. */
export function revisionOfOutcome({ mark }: Pick<ReleaseOutcome, "mark">): Revision {
  return mark.until!;
}

export function isRollbackOutcome({ kind }: Pick<ReleaseOutcome, "kind">): boolean {
  return kind === "rollback" || kind === "auto-rollback";
}
