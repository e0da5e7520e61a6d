/** Frees large buffers immediately instead of waiting for garbage collection. */

/** Smaller buffers are not worth freeing, and may be shared, for example through Node's buffer pool. */
const LARGE_BYTES = 128 * 1024;

/**
 * Frees a piece's memory immediately. All views of its buffer become empty.
 *
 * Unused buffers count towards V8's threshold for a full garbage collection. If left to V8, they would trigger a full
 * collection every few pieces, which takes more CPU time than hashing and encryption combined.
 */
export function freeBuffer({ buffer }: Uint8Array): void {
  if (buffer.byteLength >= LARGE_BYTES) (buffer as ArrayBuffer).transfer(0);
}
