/** Suggests fixes for JSON syntax errors. The advice is aimed at users who rarely write JSON. */
import type { GoJsonError } from "../base/go_json.ts";

/** In UTF-16, every ASCII character has a zero byte next to it. A file with a byte order mark is already decoded. */
const UTF_16 = /^\0?[^\0]\0[^\0]/;
/** Spaces that JSON does not accept. Text that was copied from a web page is often indented with them. */
const SPECIAL_SPACE = /[^\S\0-\x7f]|\u200b/;
/** Matches the white space and comments at the start of a file. The limit bounds the stack that matching needs. */
const PREAMBLE = /^(?:\s+|(?:#|\/\/).*|\/\*[^]*?\*\/){0,1000}/;

/** Patterns for the rest of Go's error message after `invalid character `, with advice. The first match wins. */
const ADVICE: readonly (readonly [fault: RegExp, advice: string])[] = [
  [/^'\/' looking for beginning of value$/, "Put strings in double quotes. JSON does not allow comments"],
  [
    /^'[TF]' looking for beginning of value$| in literal (?:true|false) /,
    "Write true and false in lowercase, and put strings in double quotes",
  ],
  [/^'[/#]' /, "JSON does not allow comments: remove the comment"],
  // The first byte of a curly quote in UTF-8.
  [/^'(?:\\'|\xe2|`)' (?!after top-level)/, 'Use straight double quotes (")'],
  [/ object key string$/, "Put the key in double quotes"],
  [/^'[=]' after object key$/, "Use a colon after the key"],
  [/^'"' after (?:array element|object key:value pair)$/, "Add a comma before it"],
  [/ in string escape code$/, "Double each backslash in a string"],
  [/^'\\n' in string literal$/, "Close the string with a double quote on the same line"],
  [
    /^'[^,{}[\]:]+' (?:looking for beginning of value|after (?:array element|object key:value pair)|in literal .*)$/,
    'Put strings in double quotes, and escape quotes inside them as \\"',
  ],
];

/** @param form an outline of a valid file, such as `["KEY"]`. */
export function adviceOnForm(form: string): string {
  return `Write the file as JSON, in the form ${form}`;
}

/**
 * @param error the reason why `json` could not be decoded.
 * @param form see {@linkcode adviceOnForm}.
 */
export function adviceOnSyntax(
  json: string,
  { message, offset }: GoJsonError,
  form: string,
): string | undefined {
  const fault = /^invalid character (.*)$/s.exec(message)?.[1];
  if (fault === undefined) return undefined;
  const char = json[offset!]!;
  if (char === "\0") {
    return UTF_16.test(json)
      ? "The file seems to be in UTF-16. Save it as UTF-8"
      : `The file contains zero bytes, so it may be damaged. ${adviceOnForm(form)}`;
  }
  if (SPECIAL_SPACE.test(char)) {
    return "Replace the no-break spaces or other special spaces with ordinary spaces";
  }
  // Without the opening bracket, the file is in another format. Go reads `tier=web` as a misspelled `true`.
  if (json.replace(PREAMBLE, "")[0] !== form[0]) return adviceOnForm(form);
  if (char === "\ufffd") return "Save the file as UTF-8";
  return ADVICE.find(([pattern]) => pattern.test(fault))?.[1];
}
