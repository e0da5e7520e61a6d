/** Hashes everything that happens in a simulation. Two runs with the same hash behaved identically. */

const SCRATCH = new DataView(new ArrayBuffer(8));

/** A non-cryptographic 64-bit hash. */
export class TraceHash {
  #a = 0x9e3779b9 | 0;
  #b = 0x85ebca6b | 0;

  /** Adds the low 32 bits of an integer to the hash. */
  int(value: number): void {
    this.#a = Math.imul(((this.#a << 5) | (this.#a >>> 27)) ^ value, 0x27220a95);
    this.#b = Math.imul(((this.#b << 13) | (this.#b >>> 19)) + value, 0x165667b1);
  }

  /** Adds all 64 bits of a number to the hash, including its fraction. */
  float(value: number): void {
    SCRATCH.setFloat64(0, value);
    this.int(SCRATCH.getInt32(0));
    this.int(SCRATCH.getInt32(4));
  }

  /** Adds a text and its length to the hash. */
  text(value: string): void {
    this.int(value.length);
    for (let i = 0; i < value.length; i++) this.int(value.charCodeAt(i));
  }

  /** Adds the first `length` bytes, and the length itself, to the hash. */
  bytes(bytes: Uint8Array, length = bytes.length): void {
    this.int(length);
    let i = 0;
    for (; i + 4 <= length; i += 4) {
      this.int(bytes[i]! | (bytes[i + 1]! << 8) | (bytes[i + 2]! << 16) | (bytes[i + 3]! << 24));
    }
    for (; i < length; i++) this.int(bytes[i]!);
  }

  /** Adds the virtual time of an arrival, and the indices of both hosts, to the hash. */
  arrival(nowMs: number, from: { readonly index: number }, to: { readonly index: number }): void {
    this.float(nowMs);
    this.int(from.index);
    this.int(to.index);
  }

  /** Returns the hash as 16 hexadecimal digits. More values can be added afterwards. */
  digest(): string {
    return hex(finish(this.#a ^ this.#b)) + hex(finish(this.#b + Math.imul(this.#a, 31)));
  }
}

function finish(lane: number): number {
  lane = Math.imul(lane ^ (lane >>> 16), 0x21f0aaad);
  lane = Math.imul(lane ^ (lane >>> 15), 0x735a2d97);
  return (lane ^ (lane >>> 15)) >>> 0;
}

function hex(value: number): string {
  return value.toString(16).padStart(8, "0");
}
