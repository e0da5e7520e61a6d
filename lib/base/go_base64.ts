/** A Go-compatible Base64 decoder. It requires padding, ignores line breaks, and reports the offset of any error. */
import { decodeBase64 } from "./base64.ts";

/**
 * Decodes Base64 as Go's standard decoder does. The unused bits of the last character are ignored.
 * @throws {Error} `illegal base64 data at input byte N`. N is an offset in the UTF-8 bytes of `text`.
 */
export function decodeGoBase64(text: string): Uint8Array {
  const digits = /^[A-Za-z0-9+/\r\n]*/.exec(text)![0];
  const end = digits.length;
  // The number of characters after the last complete group of four.
  const count = digits.replace(/[\r\n]/g, "").length % 4;
  if (end < text.length) checkPadding(text, end, count);
  else if (count > 0) throw illegal(end - count);
  return decodeBase64(digits);
}

/** Checks the padding: one `=` after a final group of 3 characters, or two after a group of 2. */
function checkPadding(text: string, start: number, count: number): void {
  if (text[start] !== "=" || count < 2) throw illegal(start);
  let end = skipLineEnds(text, start + 1);
  if (count === 2) {
    if (text[end] !== "=") throw illegal(end === text.length ? end : end - 1);
    end = skipLineEnds(text, end + 1);
  }
  if (end < text.length) throw illegal(end);
}

function skipLineEnds(text: string, at: number): number {
  while (text[at] === "\n" || text[at] === "\r") at++;
  return at;
}

function illegal(offset: number): Error {
  return new Error(`illegal base64 data at input byte ${offset}`);
}
