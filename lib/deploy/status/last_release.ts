/** Determines the latest release for an event name by combining the members' replies. */
import type { LastRelease } from "../model/inventory.ts";
import { bestRecord, byRevision } from "../model/release.ts";
import { isSameRevision } from "../../retained/revision.ts";
import { identityOf, isCompatible, type VersionIdentity } from "../model/version_identity.ts";
import type { ToldRelease } from "../peers/calls.ts";

export type MemberRelease = ToldRelease & { readonly member: string };

/**
 * @param told the last release reported by each member. A member that was down may have missed the newest.
 * @param retained the retained value, if there is one.
 */
export function lastReleaseOf(
  told: readonly MemberRelease[],
  retained: VersionIdentity | undefined,
): LastRelease | undefined {
  const newest = told.toSorted(byRevision).at(-1);
  if (newest === undefined) return undefined;
  const same = told.filter(({ revision }) => isSameRevision(revision, newest.revision));
  const { version, files, by, from, isSelection } = bestRecord(same);
  const end = same.find(({ end }) => end)?.end;
  const failedRuns = same.flatMap(({ member, failedRun }) => failedRun ? { member, ...failedRun } : []);
  const [failedRun] = failedRuns.sort((a, b) => b.ageMs - a.ageMs);
  return {
    version,
    ...files && { files },
    by,
    from,
    // Use the maximum, because a member that heard about the release late underestimates its age.
    ageMs: same.reduce((oldest, { ageMs }) => Math.max(oldest, ageMs), 0),
    ...isSelection !== undefined && { isSelection },
    isRetained: retained !== undefined && isCompatible(retained, identityOf({ version, files })),
    isTakenBack: same.some(({ isTakenBack }) => isTakenBack) && !same.some(({ isInUse }) => isInUse),
    ...end && { end },
    ...failedRun && { failedRun },
  };
}
