/**
 * Decodes text received from the network. Most text is UTF-8, but node names can contain arbitrary bytes. See
 * base/byte_text.ts for how invalid bytes are preserved and re-encoded. See also protocol.md F.2.1.
 */

export { encodeText, encodeTextInto } from "../base/byte_text.ts";

/** Replaces invalid bytes with U+FFFD. A strict decoder would throw, which takes longer than all other work for a short text. */
const DECODER = new TextDecoder("utf-8", { ignoreBOM: true });

/** Maximum length of interned texts, such as node names and tag keys. Equal interned texts share one string. */
const INTERN_BYTES_MAX = 64;
/** The initial number of slots in the table of interned texts. It is small, because most clusters have few names. */
const INTERN_SLOTS_MIN = 1 << 8;
/** The maximum number of slots in the table of interned texts. It is enough for the names of 10 000 members. */
const INTERN_SLOTS_MAX = 1 << 16;

/**
 * The interned texts. If the slot of a new text is taken, the older text moves to the neighbouring slot and replaces
 * the text there.
 */
let internTable: string[] = new Array<string>(INTERN_SLOTS_MIN).fill("");
/** The number of texts that were replaced since the table last grew. */
let displaced = 0;

/** The string for `bytes[start, end)`. Equal short ASCII strings usually share one object, which saves memory. */
export function decodeText(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start;
  if (length === 0) return "";
  if (length > INTERN_BYTES_MAX) return decodeFresh(bytes, start, end);
  let hash = 0x811c9dc5;
  let union = 0;
  for (let i = start; i < end; i++) {
    const byte = bytes[i]!;
    union |= byte;
    hash = Math.imul(hash ^ byte, 0x01000193);
  }
  if (union >= 0x80) return decodeFresh(bytes, start, end);
  const slot = (hash ^ (hash >>> 15)) & (internTable.length - 1);
  const known = internTable[slot]!;
  if (known.length === length && isAsciiOf(known, bytes, start)) return known;
  // An older text can be in the neighbouring slot.
  const other = internTable[slot ^ 1]!;
  if (other.length === length && isAsciiOf(other, bytes, start)) return other;
  if (known !== "") {
    if (other !== "" && ++displaced > internTable.length >> 1) growInternTable();
    internTable[slot ^ 1] = known;
  }
  // For short texts, this is faster than TextDecoder, and than spreading the bytes, which runs an iterator.
  return internTable[slot] = Reflect.apply(String.fromCharCode, undefined, bytes.subarray(start, end));
}

/**
 * Replaces the table by an empty table of twice the size, up to the maximum. Names in use are added again when they are
 * next decoded.
 */
function growInternTable(): void {
  displaced = 0;
  if (internTable.length < INTERN_SLOTS_MAX) internTable = new Array(2 * internTable.length).fill("");
}

function isAsciiOf(text: string, bytes: Uint8Array, start: number): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}

function decodeFresh(bytes: Uint8Array, start: number, end: number): string {
  const text = DECODER.decode(bytes.subarray(start, end));
  return text.includes("\ufffd") ? decodeEscaping(bytes, start, end) : text;
}

/**
 * Decodes bytes that can contain invalid UTF-8. Each valid sequence becomes its character, and every other byte becomes
 * U+DC00 + byte. Does not use TextDecoder, because one call for each sequence takes too long.
 */
function decodeEscaping(bytes: Uint8Array, start: number, end: number): string {
  const units = new Uint16Array(end - start);
  let count = 0;
  for (let i = start; i < end;) {
    const size = sequenceLength(bytes, i, end);
    if (size === 0) units[count++] = 0xdc00 + bytes[i]!;
    else if (size < 4) units[count++] = codePointAt(bytes, i, size);
    else {
      const beyond = codePointAt(bytes, i, size) - 0x10000;
      units[count++] = 0xd800 + (beyond >> 10);
      units[count++] = 0xdc00 + (beyond & 0x3ff);
    }
    i += Math.max(1, size);
  }
  let text = "";
  for (let i = 0; i < count; i += UNITS_AT_ONCE) {
    text += String.fromCharCode(...units.subarray(i, Math.min(count, i + UNITS_AT_ONCE)));
  }
  return text;
}

/** The maximum number of arguments for one call of `String.fromCharCode`. JavaScript engines limit this number. */
const UNITS_AT_ONCE = 4096;

/** The code point of the valid UTF-8 sequence of `size` bytes at `at`. */
function codePointAt(bytes: Uint8Array, at: number, size: number): number {
  if (size === 1) return bytes[at]!;
  let code = bytes[at]! & (0x7f >> size);
  for (let i = 1; i < size; i++) code = code << 6 | (bytes[at + i]! & 0x3f);
  return code;
}

/** The length of the valid UTF-8 sequence at `at`, or 0 for an invalid one. See Unicode 15, table 3-7. */
function sequenceLength(bytes: Uint8Array, at: number, end: number): number {
  const lead = bytes[at]!;
  if (lead < 0x80) return 1;
  if (lead < 0xc2 || lead > 0xf4) return 0;
  const size = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
  if (at + size > end) return 0;
  const second = bytes[at + 1]!;
  // Excludes overlong forms, surrogates and code points above U+10FFFF.
  const low = lead === 0xe0 ? 0xa0 : lead === 0xf0 ? 0x90 : 0x80;
  const high = lead === 0xed ? 0x9f : lead === 0xf4 ? 0x8f : 0xbf;
  if (second < low || second > high) return 0;
  for (let i = 2; i < size; i++) if ((bytes[at + i]! & 0xc0) !== 0x80) return 0;
  return size;
}
