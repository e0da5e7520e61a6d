/** Detects files that were saved in an encoding other than UTF-8. */

/**
 * Looks for U+FFFD, which replaces invalid bytes when a file is decoded as UTF-8.
 * @returns the 1-based number of the first affected line and a warning, or undefined if no line is affected.
 */
export function findForeignEncoding(
  text: string,
): { readonly line: number; readonly text: string } | undefined {
  const offset = text.indexOf("\ufffd");
  return offset < 0 ? undefined : {
    line: text.slice(0, offset).split("\n").length,
    text:
      "a character cannot be read, because it is not valid UTF-8 (it may be Windows-1252). Save the file as UTF-8",
  };
}
