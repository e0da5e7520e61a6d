/** Helpers for comparing, concatenating, hashing, reading and writing byte arrays. */

/** An empty array that all callers can share. */
export const NO_BYTES: Uint8Array = new Uint8Array(0);

/** Whether two byte strings are equal. Not for secrets: the duration of a call reveals how many bytes are equal. */
export function bytesEqual(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && containsAt(a, b, 0);
}

/** Whether `bytes` contains `part` at offset `start`. */
export function containsAt(part: Uint8Array, bytes: Uint8Array, start: number): boolean {
  const length = part.length;
  for (let i = 0; i < length; i++) if (part[i] !== bytes[start + i]) return false;
  return true;
}

/** Copies the parts into one new array. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  let end = 0;
  for (const part of parts) {
    bytes.set(part, end);
    end += part.length;
  }
  return bytes;
}

/**
 * Hashes a byte string to a hash table index (FNV-1a).
 *
 * @param seed a number that is hashed too, such as a port.
 * @param slots the size of the table, a power of two.
 */
export function slotOf(bytes: Uint8Array, seed: number, slots: number): number {
  let hash = seed;
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ bytes[i]!, 0x01000193);
  return (hash ^ (hash >>> 15)) & (slots - 1);
}

/** Reads a big-endian number of 32 bits. */
export function readU32(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24 | bytes[at + 1]! << 16 | bytes[at + 2]! << 8 | bytes[at + 3]!) >>> 0;
}

/** Writes a big-endian number of 32 bits. */
export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

/** Reads a big-endian number of `length` bytes. Above 2^53-1, the result is rounded. */
export function readUint(bytes: Uint8Array, at: number, length: number): number {
  let value = 0;
  for (let i = 0; i < length; i++) value = value * 256 + bytes[at + i]!;
  return value;
}

/** Writes a big-endian number of `length` bytes. @param value at most 2^53-1. */
export function writeUint(bytes: Uint8Array, at: number, length: number, value: number): void {
  for (let i = length - 1; i >= 0; i--) {
    bytes[at + i] = value % 256;
    value = Math.floor(value / 256);
  }
}
