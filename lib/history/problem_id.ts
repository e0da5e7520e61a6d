/** Derives a stable ID for a `serf doctor` finding, so that the same problem can be recognized in a later diagnosis. */
import type { Finding } from "../doctor/finding.ts";

/** Matches a standalone number and its unit, but not digits in a name or address. */
const FIGURE = /(?<=^|\s)(?:\d+(?:\.\d+)?(?: (?:ms|s|min|h|days|times))?|once|twice)(?=[,.:]?(?:\s|$))/g;

/** Matches a truncated list of names, after its count has been replaced with `#`. */
const SHORTENED_LIST = /(?:\S+, ){4}\S+ and # others/g;

/** Builds an ID from a finding's code and words, ignoring what varies between diagnoses: numbers and name order. */
export function problemId(code: string, text: string): string {
  // Use only a prefix. Entries are truncated to 256 characters, so a longer number pushes the last words out.
  const words = text.replace(FIGURE, "#").replace(SHORTENED_LIST, "#").slice(0, 200).split(
    /[\s,:.]\s|\s|\.$/,
  );
  return `${code} ${words.sort().join(" ")}`;
}

/** True if a finding's text contains the member's name as a whole word. */
export function namesMember(text: string, name: string): boolean {
  return ` ${text.replace(/[,.:](?= |$)/g, "")} `.includes(` ${name} `);
}

/**
 * True if `finding` may be the stored problem in different words. Both must have the same code, the same subject (the
 * first name in backticks) and, if the finding's text names any members, a member in common.
 */
export function mayBeReworded(stored: { code: string; text: string }, finding: Finding): boolean {
  const subjectIn = (text: string) => text.split("`")[1];
  if (stored.code !== finding.code || subjectIn(stored.text) !== subjectIn(finding.text)) return false;
  const named = finding.members.filter((name) => namesMember(finding.text, name));
  return named.length === 0 || named.some((name) => namesMember(stored.text, name));
}
