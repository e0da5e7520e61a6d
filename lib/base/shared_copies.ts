/** Deduplicates small byte strings that occur often, such as tags that are identical on many members. */
import { bytesEqual, slotOf } from "./bytes.ts";
import { Slab } from "./slab.ts";

/** Size of the buffers that contain the copies. */
const CHUNK_BYTES = 1024;

/**
 * Copies byte strings. Equal byte strings usually share one copy, so a copy must not be changed.
 *
 * Keeps at most `slots` copies for reuse. A new copy can replace an older one.
 */
export class SharedCopies {
  readonly #slots: (Uint8Array | undefined)[];
  readonly #slab = new Slab(CHUNK_BYTES);

  /** @param slots the maximum number of copies that are kept for reuse, a power of two. */
  constructor(slots: number) {
    this.#slots = new Array(slots).fill(undefined);
  }

  copy(bytes: Uint8Array): Uint8Array {
    const slot = slotOf(bytes, bytes.length, this.#slots.length);
    const known = this.#slots[slot];
    if (known !== undefined && bytesEqual(known, bytes)) return known;
    this.#slots[slot] = this.#slab.copy(bytes);
    return this.#slots[slot];
  }
}
