/** Recognizes a finding of `serf doctor` in a later diagnosis. */

/** A number that stands alone, with its unit. The digits in a name or an address do not match. */
const FIGURE = /(?<=^|\s)(?:\d+(?:\.\d+)?(?: (?:ms|s|min|h|days|times))?|once|twice)(?=[,.:]?(?:\s|$))/g;

/** Returns the code and the text of a finding without its figures, which differ in each diagnosis. */
export function problemId(code: string, text: string): string {
  // An entry keeps only 256 characters, and the length of the figures decides which words these are.
  return `${code} ${text.replace(FIGURE, "#").slice(0, 200)}`;
}
