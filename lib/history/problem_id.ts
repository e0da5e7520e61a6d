/** Derives a stable ID for a `serf doctor` finding, so that the same problem can be recognized in a later diagnosis. */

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
