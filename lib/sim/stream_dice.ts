/** Makes the random decisions for simulated TCP connections: segment loss, disconnects, and how data is chunked. */
import type { FrameReader } from "../base/ports.ts";
import { SeededRandom } from "../base/seeded_random.ts";

/** A buffer that is larger than this is not kept after use. */
const SCRATCH_KEPT_BYTES = 1 << 20;
/** The maximum size of a small message. Small messages usually arrive in one piece, and sometimes byte by byte. */
const SMALL_BYTES_MAX = 256;

/** Two independent random number streams: one for faults, and one for the sizes of received chunks. */
export class StreamDice {
  readonly #faults: SeededRandom;
  readonly #pieces: SeededRandom;
  #scratch = new Uint8Array(4096);

  constructor(seed: number) {
    this.#faults = new SeededRandom(seed, "stream faults");
    this.#pieces = new SeededRandom(seed, "stream pieces");
  }

  /** Returns true with the probability `ratio`. Always uses one random number. */
  chance(ratio: number): boolean {
    return this.#faults.uniform() < ratio;
  }

  /** Returns a random number in [0, max). Always uses one random number. */
  upTo(max: number): number {
    return this.#faults.uniform() * max;
  }

  /**
   * Decides if a connection breaks, in which message, and after which fraction of that message. Always uses three
   * random numbers.
   */
  breakFate(ratio: number): { where: "no" | "request" | "reply"; at: number } {
    const breaks = this.chance(ratio);
    const inRequest = this.chance(0.5);
    const at = this.upTo(1);
    return { where: !breaks ? "no" : inRequest ? "request" : "reply", at };
  }

  /**
   * Passes the first `length` bytes to `reader` in random pieces, as a TCP connection would.
   *
   * @returns the message, or undefined if the message is incomplete. The returned array is valid only until the next
   *   call or {@linkcode release}.
   */
  scanInChunks(reader: FrameReader, bytes: Uint8Array, length: number): Uint8Array | undefined {
    if (this.#scratch.length < length) this.#scratch = new Uint8Array(length * 2);
    const scratch = this.#scratch;
    const isSmall = length <= SMALL_BYTES_MAX;
    if (isSmall && this.#pieces.below(8) > 0) {
      scratch.set(length === bytes.length ? bytes : bytes.subarray(0, length));
      const found = length === 0 ? 0 : reader.scan(scratch, length);
      return found > 0 ? scratch.subarray(0, found) : undefined;
    }
    const pieceMax = isSmall ? 1 : length >> 2;
    for (let fed = 0; fed < length;) {
      const end = Math.min(length, fed + 1 + this.#pieces.below(pieceMax));
      scratch.set(bytes.subarray(fed, end), fed);
      fed = end;
      const found = reader.scan(scratch, fed);
      if (found > 0) return scratch.subarray(0, found);
    }
    return undefined;
  }

  /** Frees the buffer of the last message if it is large. */
  release(): void {
    if (this.#scratch.length > SCRATCH_KEPT_BYTES) this.#scratch = new Uint8Array(4096);
  }
}
