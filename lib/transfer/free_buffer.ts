/** Frees large buffers immediately instead of waiting for garbage collection. */

/** Smaller buffers can be shared, as by Node's pool, and do not matter. */
const LARGE_BYTES = 128 * 1024;

/**
 * Frees the memory of a piece at once. All views of its buffer are empty afterwards.
 *
 * Unused buffers count in the limit at which V8 collects the whole heap. Left to V8, they would cause such a collection for
 * every few pieces, which takes more processor time than the hashes and the encryption together.
 */
export function freeBuffer({ buffer }: Uint8Array): void {
  if (buffer.byteLength >= LARGE_BYTES) (buffer as ArrayBuffer).transfer(0);
}
