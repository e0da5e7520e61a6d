/**
 * Escapes text from the network for logs and terminals. Without escaping, a name or tag could forge or hide log lines,
 * control the terminal, or impersonate another name.
 *
 * Control characters, line separators, invisible characters, bidirectional controls and invalid UTF-8 bytes are escaped
 * in the style of Go's `%q`: `\n`, `\x1b`, `\u202e`. Backslashes are not escaped.
 */
import { goEscape, hexEscape } from "./go_text.ts";
import { unicodePattern } from "./unicode_pattern.ts";

/** A quick test for text that might need escaping. {@linkcode ESCAPED} is exact, but several times slower. */
const UNUSUAL = /[^ -~]/;
/**
 * Matches the characters to escape. `\p{DI}` matches the characters that Unicode defines as invisible. U+2800 looks
 * like a space. A joiner or the variation selector U+FE0F is not escaped in an emoji or after a letter of an Arabic,
 * Indic or similar script, because correct text contains it there.
 */
const ESCAPED = unicodePattern(
  String
    .raw`(?<![\u0600-\u1cff\ufe0f\u{1f000}-\u{1ffff}\p{Extended_Pictographic}])[\u200c\u200d\ufe0f](?!\u20e3)|(?![\u200c\u200d\ufe0f])[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{DI}\u2800]`,
  "g",
);

/** Escapes control characters and line ends. The result is one line. */
export function printableLine(text: string): string {
  return UNUSUAL.test(text) ? text.replace(ESCAPED(), escape) : text;
}

/**
 * Escapes control characters, but not tabs and line ends. Use it only if the line ends of `text` do not come from a
 * peer.
 */
export function printableText(text: string): string {
  if (!UNUSUAL.test(text)) return text;
  return text.replace(ESCAPED(), (char) => char === "\n" || char === "\t" ? char : escape(char));
}

/**
 * Escapes control characters, but not tabs and line ends. Indents each line after the first one, so that no line of a
 * peer's text looks like a new log entry.
 */
export function printableLines(text: string): string {
  return printableText(text).replace(/\n(?![\t\n]|$)/g, "\n\t");
}

/** Escapes one character, even an invisible one that {@linkcode goEscape} does not change. */
function escape(char: string): string {
  const escaped = goEscape(char);
  return escaped === char ? hexEscape(char) : escaped;
}
