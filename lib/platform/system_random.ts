/** Generates random numbers using the operating system's random source. */
import { assert } from "../base/assert.ts";
import type { Random } from "../base/ports.ts";

/**
 * Number of random 32-bit words that are generated at once. Generating all of them takes hardly longer than generating
 * one.
 */
const BLOCK_WORDS = 256;
/** Maximum number of bytes that one call of `crypto.getRandomValues` can fill. */
const FILL_BYTES_MAX = 65536;

/**
 * The kernel's random device, `/dev/urandom`.
 *
 * It generates the keys and the nonces. `crypto.getRandomValues` is not safe for them: if a virtual machine is copied
 * while the agent runs, both copies generate the same nonces, which breaks AES-GCM.
 */
export interface RandomDevice {
  /** Fills the beginning of `bytes`. @returns the number of bytes, at least 1. */
  readSync(bytes: Uint8Array): number | null;
}

/**
 * Creates random numbers and bytes. {@linkcode fill} is for keys and nonces, and reads from the kernel's random device
 * if there is one. The other methods use numbers that were generated in advance.
 */
export class SystemRandom implements Random {
  readonly #block = new Uint32Array(BLOCK_WORDS);
  readonly #device: RandomDevice | undefined;
  #next = BLOCK_WORDS;

  /** @param device undefined on Windows and on systems without /dev. */
  constructor(device: RandomDevice | undefined) {
    this.#device = device;
  }

  below(bound: number): number {
    assert(bound >= 1 && bound <= 2 ** 32 && Number.isInteger(bound), "a bound is an integer in 1..2^32");
    // Ignore random numbers that are not below `limit`. Otherwise, small results would be more likely than large ones.
    const limit = 2 ** 32 - (2 ** 32 % bound);
    for (;;) {
      const word = this.#word();
      if (word < limit) return word % bound;
    }
  }

  uniform(): number {
    return ((this.#word() >>> 5) * 67108864 + (this.#word() >>> 6)) / 9007199254740992;
  }

  fill(bytes: Uint8Array): void {
    if (this.#device === undefined) fillFromProcess(bytes);
    else {
      for (let filled = 0; filled < bytes.length;) {
        const read = this.#device.readSync(bytes.subarray(filled));
        assert(read !== null && read > 0, "the kernel's random device never ends");
        filled += read;
      }
    }
  }

  #word(): number {
    if (this.#next === BLOCK_WORDS) {
      crypto.getRandomValues(this.#block);
      this.#next = 0;
    }
    return this.#block[this.#next++]!;
  }
}

function fillFromProcess(bytes: Uint8Array): void {
  for (let start = 0; start < bytes.length; start += FILL_BYTES_MAX) {
    crypto.getRandomValues(bytes.subarray(start, start + FILL_BYTES_MAX) as Uint8Array<ArrayBuffer>);
  }
}
