/** Implements member search for the dashboard and `serf status -watch`. */
import type { MemberReport } from "./report.ts";

export const SERVICE_TERM = "service:";
/** A shorter word would match a part of nearly every state, such as the `a` in `alive`. */
const PART_LENGTH_MIN = 3;

/**
 * Finds the members that match `search` and have the status `status`.
 *
 * @param search words that must all match. `role=web` matches a tag, and `service:web` a copy in any state. Any other
 *   word matches the status, a tag's key, or a part of the name, of the address or of a tag's value. A word with spaces
 *   needs quotation marks. Inside them, `\"` and `\\` stand for a quotation mark and a backslash.
 * @param status "" for members with any status.
 * @param shownOf returns the other texts that the screen shows for a member.
 */
export function filterMembers(
  members: readonly MemberReport[],
  search: string,
  status: string,
  shownOf: (member: MemberReport) => readonly string[] = () => [],
): readonly MemberReport[] {
  const terms = termsOf(search.toLowerCase());
  if (terms.length === 0 && status === "") return members;
  const isShown = (member: MemberReport, term: string) =>
    shownOf(member).some((text) =>
      term.length < PART_LENGTH_MIN
        ? text.toLowerCase().split(" ").includes(term)
        : text.toLowerCase().includes(term)
    );
  return members.filter((member) =>
    (status === "" || member.status === status) &&
    terms.every((term) => matches(member, term) || isShown(member, term))
  );
}

/** Splits a search into its words, without the quotation marks. */
export function termsOf(search: string): string[] {
  return (search.match(/(?:[^\s"]|"(?:\\["\\]|[^"])*"?)+/g) ?? []).map((term) =>
    term.replace(/"((?:\\["\\]|[^"])*)"?/g, (_, inner: string) => inner.replace(/\\(["\\])/g, "$1"))
  );
}

/** The inverse of {@linkcode termsOf}. */
export function searchOf(terms: readonly string[]): string {
  return terms.map((term) => /[\s"]/.test(term) ? `"${term.replace(/["\\]/g, "\\$&")}"` : term).join(" ");
}

function matches(member: MemberReport, term: string): boolean {
  if (term.startsWith(SERVICE_TERM)) {
    const names = [...Object.keys(member.tags), ...(member.copies ?? []).map(({ service }) => service)];
    if (names.some((name) => SERVICE_TERM + name.toLowerCase() === term)) return true;
  }
  const tags = Object.entries(member.tags).map(([key, value]) =>
    [key.toLowerCase(), value.toLowerCase()] as const
  );
  if (term.includes("=")) {
    return member.name.toLowerCase() === term || tags.some(([key, value]) => `${key}=${value}` === term);
  }
  return member.status === term || member.name.toLowerCase().includes(term) ||
    member.address.includes(term) ||
    tags.some(([key, value]) => key === term || value.includes(term));
}
