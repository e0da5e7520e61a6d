/** Finds a file that an editor has saved in another encoding than UTF-8. */

/**
 * Files are decoded as UTF-8, so each such letter has become U+FFFD.
 * @returns the first line with one, counted from 1, and the warning; undefined if there is none.
 */
export function findForeignEncoding(
  text: string,
): { readonly line: number; readonly text: string } | undefined {
  const offset = text.indexOf("\ufffd");
  return offset < 0 ? undefined : {
    line: text.slice(0, offset).split("\n").length,
    text:
      "a character is lost, because it is not in UTF-8, but perhaps in Windows-1252. Save the file as UTF-8",
  };
}
