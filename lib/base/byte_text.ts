/**
 * Encodes strings as UTF-8, while preserving invalid bytes.
 *
 * Names received from the network must be forwarded unchanged, even if they are not valid UTF-8. The decoder in
 * `wire/text.ts` represents each invalid byte as a lone surrogate (U+DC80..U+DCFF). This module converts those
 * surrogates back to the original bytes.
 */

const ENCODER = new TextEncoder();

/**
 * Encodes `text` into `target`, from `offset` on.
 *
 * @param target must have `3 * text.length` free bytes from `offset` on: UTF-8 needs at most 3 bytes per UTF-16 unit.
 * @returns the number of bytes written.
 */
export function encodeTextInto(text: string, target: Uint8Array, offset: number): number {
  const length = text.length;
  for (let i = 0; i < length; i++) {
    const unit = text.charCodeAt(i);
    if (unit >= 0x80) return i + encodeUnicodeInto(i === 0 ? text : text.slice(i), target, offset + i);
    target[offset + i] = unit;
  }
  return length;
}

function encodeUnicodeInto(text: string, target: Uint8Array, offset: number): number {
  if (text.isWellFormed()) return ENCODER.encodeInto(text, target.subarray(offset)).written;
  let at = offset;
  for (const character of text) {
    const unit = character.charCodeAt(0);
    if (unit < 0x80) target[at++] = unit;
    else if (character.length === 1 && unit >= 0xdc80 && unit <= 0xdcff) target[at++] = unit - 0xdc00;
    else at += ENCODER.encodeInto(character, target.subarray(at)).written;
  }
  return at - offset;
}

/** Encodes `text` into a new array. */
export function encodeText(text: string): Uint8Array {
  if (text.isWellFormed()) return ENCODER.encode(text);
  const target = new Uint8Array(text.length * 3);
  return target.subarray(0, encodeTextInto(text, target, 0));
}

/** Whether `text` has at most `bytesMax` bytes when encoded. */
export function isTextWithin(text: string, bytesMax: number): boolean {
  if (text.length * 3 <= bytesMax) return true;
  return text.length <= bytesMax && encodeText(text).length <= bytesMax;
}
