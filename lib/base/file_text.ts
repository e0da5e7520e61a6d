/** Decodes text files saved as UTF-8 or UTF-16, and strips any byte order mark. */

/** The byte order marks. Windows' editors and PowerShell write them. */
const BYTE_ORDER_MARKS = [
  { encoding: "utf-16le", bytes: [0xff, 0xfe] },
  { encoding: "utf-16be", bytes: [0xfe, 0xff] },
  { encoding: "utf-8", bytes: [0xef, 0xbb, 0xbf] },
] as const;

/** Decodes UTF-8, and UTF-16 with a byte order mark. The result does not contain the mark. */
export function decodeFileText(bytes: Uint8Array): string {
  const bom = BYTE_ORDER_MARKS.find((each) => each.bytes.every((byte, i) => bytes[i] === byte));
  return new TextDecoder(bom?.encoding).decode(bytes);
}
