/**
 * An agent never hears of a member that failed before it joined, because members exchange only live nodes. Such a
 * member stays out of its member list and its events, but its reports include what its peers say.
 */
import type { MemberSummary } from "./report.ts";

/** Says that counts are incomplete. @returns no sentence if they are complete. */
export function omittedFailuresText({ failedOmitted = 0 }: { readonly failedOmitted?: number }): string[] {
  if (failedOmitted === 0) return [];
  const more = `${failedOmitted} more failed ${failedOmitted === 1 ? "member" : "members"}`;
  return [
    `The counts may be incomplete: another member lists ${more}. Ask an agent that has been running for longer.`,
  ];
}

/** The agent's own members, followed by those that only its peers list. */
export function knownMembers<Member extends MemberSummary>(
  { members, failedElsewhere }: {
    readonly members: readonly Member[];
    readonly failedElsewhere?: readonly Member[];
  },
): readonly Member[] {
  if (failedElsewhere === undefined) return members;
  const own = new Set(members.map(({ name }) => name));
  return [...members, ...failedElsewhere.filter(({ name }) => !own.has(name))];
}
