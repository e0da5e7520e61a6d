/** Implements member search for the dashboard and `serf status -watch`. */
import type { MemberReport } from "./report.ts";

export const SERVICE_TERM = "service:";

/**
 * Finds the members that match `search` and have the status `status`.
 *
 * @param search words that must all match. `role=web` matches a tag, and `service:web` a copy in any state. A word without `=` matches the status, or a part of
 *   the name, of the address or of a tag's value. A word with spaces needs quotation marks.
 * @param status "" for members with any status.
 */
export function filterMembers(
  members: readonly MemberReport[],
  search: string,
  status: string,
): readonly MemberReport[] {
  const terms = termsOf(search.toLowerCase());
  if (terms.length === 0 && status === "") return members;
  return members.filter((member) => {
    return (status === "" || member.status === status) && terms.every((term) => matches(member, term));
  });
}

/** Splits a search into its words, without the quotation marks. */
export function termsOf(search: string): string[] {
  return (search.match(/(?:[^\s"]|"[^"]*"?)+/g) ?? []).map((term) => term.replaceAll('"', ""));
}

function matches(member: MemberReport, term: string): boolean {
  if (term.startsWith(SERVICE_TERM)) {
    const names = [...Object.keys(member.tags), ...(member.copies ?? []).map(({ service }) => service)];
    if (names.some((name) => SERVICE_TERM + name.toLowerCase() === term)) return true;
  }
  const equals = term.indexOf("=");
  if (equals > 0) {
    const key = term.slice(0, equals);
    const value = term.slice(equals + 1);
    return Object.entries(member.tags).some((tag) => {
      return tag[0].toLowerCase() === key && (value === "" || tag[1].toLowerCase() === value);
    });
  }
  return member.status === term || member.name.toLowerCase().includes(term) ||
    member.address.includes(term) ||
    Object.values(member.tags).some((value) => value.toLowerCase().includes(term));
}
