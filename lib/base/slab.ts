/** Packs small byte strings into shared buffers. Separate buffers would cost about 400 bytes each. */

/**
 * Copies byte strings into large buffers, the chunks. A chunk stays in memory until none of its copies is in use. So
 * use one slab only for copies with similar lifetimes.
 */
export class Slab {
  readonly #chunkBytes: number;
  #chunk: Uint8Array;
  #used: number;

  /**
   * @param chunkBytes the size of each large buffer. Copies larger than a quarter of this size get their own buffer.
   */
  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
    // The first call of copy() allocates the first buffer.
    this.#chunk = new Uint8Array(0);
    this.#used = 0;
  }

  /** Copies `bytes` into a shared buffer. @param head a byte that is put before `bytes`. */
  copy(bytes: Uint8Array, head?: number): Uint8Array {
    const start = head === undefined ? 0 : 1;
    const copy = this.#take(start + bytes.length);
    if (head !== undefined) copy[0] = head;
    copy.set(bytes, start);
    return copy;
  }

  #take(size: number): Uint8Array {
    if (size * 4 > this.#chunkBytes) return new Uint8Array(size);
    if (this.#used + size > this.#chunk.length) {
      this.#chunk = new Uint8Array(this.#chunkBytes);
      this.#used = 0;
    }
    const start = this.#used;
    this.#used += size;
    return this.#chunk.subarray(start, start + size);
  }
}
