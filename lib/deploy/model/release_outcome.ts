/**
 * What has become of a roll-out, and what a rollback has taken back. The leader tells all members, because a host that
 * was away at that time has no record of it. rollback/outcomes.ts reads these records.
 */
import { FLAG, listOf, objectOf, type Of, oneOf, TEXT } from "../../base/schema.ts";
import { isValidMark, TAKE_BACK, type TakeBack, TARGETS_LENGTH_MAX } from "./release.ts";
import type { Revision } from "./revision.ts";
import type { VersionIdentity } from "./version_identity.ts";

export const RELEASE_OUTCOME = objectOf({
  /**
   * `failed`: failures have stopped a release, which gives its version up. `stopped`: any other end without a success,
   * which says nothing about the version.
   */
  kind: oneOf("succeeded", "failed", "rollback", "auto-rollback", "stopped"),
  /** For a roll-out, this has its version, and both revisions are that of its request. */
  mark: TAKE_BACK,
  /** The selected members. Missing without a selection, and if they are many. */
  hosts: listOf(TEXT),
  /** True if a release has ended without any host beginning it. */
  hasNotBegun: FLAG,
}, ["hosts", "hasNotBegun"]);
export type ReleaseOutcome = Of<typeof RELEASE_OUTCOME>;

/** The field `mark` for a roll-out. */
export function markOfRollout(version: VersionIdentity, revision: Revision): TakeBack {
  return { versions: [version], since: revision, until: revision };
}

export function isValidOutcome({ mark, hosts = [] }: ReleaseOutcome): boolean {
  return isValidMark(mark) && hosts.join(" ").length <= TARGETS_LENGTH_MAX;
}

/** When it has happened, in the order of its name. */
export function revisionOfOutcome({ mark }: ReleaseOutcome): Revision {
  return mark.until!;
}

export function isRollbackOutcome({ kind }: ReleaseOutcome): boolean {
  return kind === "rollback" || kind === "auto-rollback";
}

export function hasSelected({ hosts }: ReleaseOutcome, member: string): boolean {
  return hosts?.includes(member) ?? true;
}
