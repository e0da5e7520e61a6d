/** Stores the last part of a script's output. */

/** Stores the last bytes of a stream of any length. */
export class OutputTail {
  readonly #capacity: number;
  #ring: Uint8Array | undefined = undefined;
  #total = 0;

  /** @param capacity the maximum number of stored bytes, at least 1. The memory is allocated at the first write. */
  constructor(capacity: number) {
    this.#capacity = capacity;
  }

  /** The number of written bytes, including bytes that are no longer stored. */
  get total(): number {
    return this.#total;
  }

  /** Appends a copy of the bytes. */
  write(chunk: Uint8Array): void {
    this.#ring ??= new Uint8Array(this.#capacity);
    const ring = this.#ring;
    const kept = chunk.subarray(Math.max(0, chunk.length - this.#capacity));
    const at = (this.#total + chunk.length - kept.length) % this.#capacity;
    const first = kept.subarray(0, this.#capacity - at);
    ring.set(first, at);
    ring.set(kept.subarray(first.length), 0);
    this.#total += chunk.length;
  }

  /** Returns a copy of the stored bytes, oldest first. */
  bytes(): Uint8Array {
    const ring = this.#ring;
    if (ring === undefined) return new Uint8Array(0);
    if (this.#total <= this.#capacity) return ring.slice(0, this.#total);
    const at = this.#total % this.#capacity;
    const bytes = new Uint8Array(this.#capacity);
    bytes.set(ring.subarray(at), 0);
    bytes.set(ring.subarray(0, at), this.#capacity - at);
    return bytes;
  }
}
