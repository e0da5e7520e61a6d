/**
 * Defines the records that describe the outcome of a rollout or rollback. Every member receives these records, because
 * an affected host may be offline and unable to record the outcome. See rollback/outcomes.ts for how the records are
 * used.
 */
import { FLAG, listOf, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { areFew, isValidMark, ROLLBACK_MARK, type RollbackMark } from "./release.ts";
import type { Revision } from "./revision.ts";
import type { VersionIdentity } from "./version_identity.ts";

/**
 * `failed`: a release was stopped after a host had begun it, which marks its version bad. `not-begun`: a release ended
 * before any host had begun it. Any other end without a success says nothing, and is not recorded.
 */
const KINDS = ["succeeded", "failed", "rollback", "auto-rollback", "not-begun"] as const;

export const RELEASE_OUTCOME = objectOf({
  kind: oneOf(...KINDS),
  /** For a roll-out, this has its version, and both revisions are that of its request. */
  mark: ROLLBACK_MARK,
  /**
   * The selected members; missing for all. If they are many, each member is told only of itself, and of those that are
   * away.
   */
  hosts: listOf(TEXT),
  /** The hosts on which a release failed, or which a stopped release did not reach. Missing if they are many. */
  failedHosts: listOf(TEXT),
  /** True if something other than failures stopped the release. Version 1.7.0 would reject a new `kind` for this. */
  wasStopped: FLAG,
  /** True for a success without `-tag` or `-node`. A missing `hosts` does not prove that: it may have been too long. */
  isForAll: FLAG,
  /** The hosts that something else had broken before a rollback. Missing if they are many, and before version 1.9.0. */
  alreadyFailing: listOf(TEXT),
}, ["hosts", "failedHosts", "wasStopped", "isForAll", "alreadyFailing"]);
export type ReleaseOutcome = Of<typeof RELEASE_OUTCOME>;

/** The field `mark` for a roll-out. */
export function markOfRollout(version: VersionIdentity, revision: Revision): RollbackMark {
  return { versions: [version], since: revision, until: revision };
}

export function isValidOutcome(
  { kind, mark, hosts = [], failedHosts = [], alreadyFailing = [] }: ReleaseOutcome,
): boolean {
  return KINDS.includes(kind) && isValidMark(mark) && [hosts, failedHosts, alreadyFailing].every(areFew);
}

/** When it has happened, in the order of its name. */
export function revisionOfOutcome({ mark }: Pick<ReleaseOutcome, "mark">): Revision {
  return mark.until!;
}

export function isRollbackOutcome({ kind }: Pick<ReleaseOutcome, "kind">): boolean {
  return kind === "rollback" || kind === "auto-rollback";
}
