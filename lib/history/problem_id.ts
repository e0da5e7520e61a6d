/** Derives a stable ID for a `serf doctor` finding, so that the same problem can be recognized in a later diagnosis. */
import type { Finding } from "../doctor/finding.ts";

/** A number that stands alone, with its unit. The digits in a name or an address do not match. */
const FIGURE = /(?<=^|\s)(?:\d+(?:\.\d+)?(?: (?:ms|s|min|h|days|times))?|once|twice)(?=[,.:]?(?:\s|$))/g;

/** A list that shows only some of its names, after its number was replaced. */
const SHORTENED_LIST = /(?:\S+, ){4}\S+ and # others/g;

/** Returns the code and the words of a finding without what differs in each diagnosis: figures, and the order of names. */
export function problemId(code: string, text: string): string {
  // An entry keeps only 256 characters, and the length of the figures decides which words these are.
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
