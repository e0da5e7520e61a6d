/** Go-compatible string quoting, trimming, ordering and number formatting. */
import { unicodePattern } from "./unicode_pattern.ts";

const ESCAPES = new Map<number, string>([
  [7, "\\a"],
  [8, "\\b"],
  [9, "\\t"],
  [10, "\\n"],
  [11, "\\v"],
  [12, "\\f"],
  [13, "\\r"],
  [34, '\\"'],
  [92, "\\\\"],
]);

/** Matches printable ASCII text without `"` and `\`. Go's `%q` escapes nothing in such text. */
const PLAIN = /^[ !#-[\]-~]*$/;

/** Matches a character that Go prints without an escape: a letter, mark, number, punctuation or symbol. */
const PRINTED_BY_GO = unicodePattern(String.raw`^[\p{L}\p{M}\p{N}\p{P}\p{S}]$`);

/** Puts `text` in double quotes and escapes it as Go's `%q` does. An invalid UTF-8 byte becomes hexadecimal: `\xff`. */
export function goQuote(text: string): string {
  if (PLAIN.test(text)) return `"${text}"`;
  let quoted = '"';
  for (const char of text) quoted += goEscape(char);
  return quoted + '"';
}

/** Escapes one character as {@linkcode goQuote} does. */
export function goEscape(char: string): string {
  const code = char.codePointAt(0)!;
  const escape = ESCAPES.get(code);
  if (escape !== undefined) return escape;
  return (code >= 0x20 && code < 0x7f) || PRINTED_BY_GO().test(char) ? char : hexEscape(char);
}

/** Returns the escape sequence for one character, as Go's `%q` writes it: `\x1b`, `\u202e`, `\U000e0041`. */
export function hexEscape(char: string): string {
  const code = char.codePointAt(0)!;
  if (code < 0x80) return "\\x" + code.toString(16).padStart(2, "0");
  if (code >= 0xdc80 && code <= 0xdcff) return "\\x" + (code - 0xdc00).toString(16);
  return code < 0x10000
    ? "\\u" + code.toString(16).padStart(4, "0")
    : "\\U" + code.toString(16).padStart(8, "0");
}

/** White space as Unicode defines it. Unlike `trim()`, it includes U+0085 and excludes U+FEFF. */
const SPACE = "[\\t-\\r \\u0085\\u00a0\\u1680\\u2000-\\u200a\\u2028\\u2029\\u202f\\u205f\\u3000]+";
const SPACE_ENDS = new RegExp(`^${SPACE}|${SPACE}$`, "g");

/** Removes Unicode white space from both ends. */
export function goTrim(text: string): string {
  const length = text.length;
  if (length === 0 || (isVisibleAscii(text.charCodeAt(0)) && isVisibleAscii(text.charCodeAt(length - 1)))) {
    return text;
  }
  return text.replace(SPACE_ENDS, "");
}

function isVisibleAscii(unit: number): boolean {
  return unit > 0x20 && unit < 0x7f;
}

/**
 * Compares two texts by their UTF-8 bytes. Bytes that are not valid UTF-8 come after all characters.
 * @returns a negative number if `a` comes first.
 */
export function compareBytewise(a: string, b: string): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const left = a.charCodeAt(i);
    const right = b.charCodeAt(i);
    if (left !== right) return codePointRank(left) - codePointRank(right);
  }
  return a.length - b.length;
}

/**
 * Returns the rank of a UTF-16 unit in the order of code points. Surrogates come last, because they stand for code
 * points above 0xffff.
 */
function codePointRank(unit: number): number {
  return unit >= 0xd800 && unit < 0xe000 ? unit + 0x10000 : unit;
}

/**
 * Prints `value` with 1 or more decimals, as Go's `%.3f` does. With two decimals, Go rounds 0.125 to 0.12, JavaScript
 * to 0.13.
 */
export function goFixed(value: number, decimals: number): string {
  const rounded = value.toFixed(decimals);
  if (!Number.isFinite(value) || !isTie(value, decimals)) return rounded;
  const cut = value.toFixed(decimals + 1).slice(0, -1);
  return Number(cut.at(-1)) % 2 === 0 ? cut : rounded;
}

/** True if `value` is exactly halfway between two numbers with `decimals` decimals. */
function isTie(value: number, decimals: number): boolean {
  const exact = value.toFixed(100);
  const point = exact.indexOf(".");
  return point >= 0 && /^50*$/.test(exact.slice(point + 1 + decimals));
}

/** Prints bytes as Go does: `[8 131 166]`. */
export function goBytes(bytes: Uint8Array): string {
  return `[${bytes.join(" ")}]`;
}
