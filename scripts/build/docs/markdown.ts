/** Converts help texts to Markdown. */

/** The words that are shown as code even without quotes. */
const CODE_WORDS = [
  /--?[a-z][\w-]*(?:=[\w/-]+)?/, // flags
  /[A-Za-z]+(?:_[A-Za-z]+)+/, // environment variables and option names
  /\/[a-z][\w/@.-]*\w/, // paths
  /\*\.[a-z]+/, // file name patterns
  /\[::1\](?::\d+)?/, // IPv6 addresses
].map(({ source }) => source).join("|");

const MARKUP = new RegExp(`(?<!\\w)'([^']+)'(?!\\w)|(?<![\\w/=-])(${CODE_WORDS})|([<*[\\\\\`])`, "g");

/** Help texts put code in single quotes. Those parts and {@linkcode CODE_WORDS} become code, and the rest stays plain text. */
export function markdown(text: string): string {
  return text.replace(
    MARKUP,
    (_, quoted, word, special) => special === undefined ? `\`${quoted ?? word}\`` : `\\${special}`,
  );
}
