/** Suggests fixes for JSON syntax errors. The advice is aimed at users who rarely write JSON. */

/** The ends of Go's error texts after `invalid character `, with the advice. The first match counts. */
const ADVICE: readonly (readonly [fault: RegExp, advice: string])[] = [
  [/^'\\x00' looking for beginning /, "The file seems to be in UTF-16. Save it as UTF-8"],
  [/^'\/' looking for beginning of value$/, "Write a text in double quotes. JSON has no comments"],
  [
    /^'[TF]' looking for beginning of value$| in literal (?:true|false) /,
    "Write true or false in small letters, and a text in double quotes",
  ],
  [/^'[/#]' /, "JSON has no comments: remove the comment"],
  // The first byte of a curly quote in UTF-8.
  [/^'(?:\\'|\xe2|`)' /, 'Write the quotes as "'],
  [/ object key string$/, "Write the key in double quotes"],
  [/^'[=]' after object key$/, "Write a colon after the key"],
  [/^'"' after (?:array element|object key:value pair)$/, "Write a comma before it"],
  [/ in string escape code$/, "Write each backslash of a text twice"],
  [/^'\\n' in string literal$/, "Close the text with a double quote in the same line"],
  [
    /^'[^,{}[\]:]+' (?:looking for beginning of value|after (?:array element|object key:value pair)|in literal .*)$/,
    'Write a text in double quotes, and a double quote in a text as \\"',
  ],
];

/** @param text such as `invalid character 's' after object key:value pair`. */
export function adviceOnSyntax(text: string): string | undefined {
  const fault = /^invalid character (.*)$/s.exec(text)?.[1];
  return fault === undefined ? undefined : ADVICE.find(([pattern]) => pattern.test(fault))?.[1];
}
