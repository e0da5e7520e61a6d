/** Suggests fixes for JSON syntax errors. The advice is aimed at users who rarely write JSON. */

/** Patterns for the rest of Go's error message after `invalid character `, with advice. The first match wins. */
const ADVICE: readonly (readonly [fault: RegExp, advice: string])[] = [
  [/^'\\x00' looking for beginning /, "The file seems to be in UTF-16. Save it as UTF-8"],
  [/^'\/' looking for beginning of value$/, "Put strings in double quotes. JSON does not allow comments"],
  [
    /^'[TF]' looking for beginning of value$| in literal (?:true|false) /,
    "Write true and false in lowercase, and put strings in double quotes",
  ],
  [/^'[/#]' /, "JSON does not allow comments: remove the comment"],
  // The first byte of a curly quote in UTF-8.
  [/^'(?:\\'|\xe2|`)' /, 'Use straight double quotes (")'],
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

/** @param text such as `invalid character 's' after object key:value pair`. */
export function adviceOnSyntax(text: string): string | undefined {
  const fault = /^invalid character (.*)$/s.exec(text)?.[1];
  return fault === undefined ? undefined : ADVICE.find(([pattern]) => pattern.test(fault))?.[1];
}
