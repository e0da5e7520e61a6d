/**
 * A connection's send queue, stored as a chain of memory blocks. The blocks come from a pool shared by all connections
 * on the same listener, so most replies need no allocation. An empty queue holds no blocks.
 *
 * ```
 * first block              last block
 * [ sent | queued ]  -->   [ queued | free ]
 *          ^ front()                  ^ add()
 * ```
 *
 * Queued bytes are never moved, so it is safe to call `add` while a write is in progress.
 */

/** The two sizes of memory blocks, in bytes. Most replies fit into a small block. */
const SMALL_BYTES = 4 * 1024;
const LARGE_BYTES = 64 * 1024;
/** Number of free blocks to keep. The large blocks are enough for a reply with ten thousand members. */
const SMALL_KEPT = 64;
const LARGE_KEPT = 32;

/** Free memory blocks of two sizes, for reuse. */
export class BlockPool {
  readonly #small: Uint8Array[] = []; // At most SMALL_KEPT blocks.
  readonly #large: Uint8Array[] = []; // At most LARGE_KEPT blocks.

  /** Returns a free block, or a new one. The block can contain old bytes. Call {@linkcode give} to return the block. */
  take(large: boolean): Uint8Array {
    return (large ? this.#large : this.#small).pop() ?? new Uint8Array(large ? LARGE_BYTES : SMALL_BYTES);
  }

  /** Returns a block to the pool. @param block must not be in use any more. */
  give(block: Uint8Array): void {
    if (block.length === LARGE_BYTES) {
      if (this.#large.length < LARGE_KEPT) this.#large.push(block);
    } else if (this.#small.length < SMALL_KEPT) this.#small.push(block);
  }
}

interface Segment {
  readonly block: Uint8Array;
  start: number;
  end: number;
}

/** A first-in, first-out queue of bytes without a limit. The caller must limit its length. */
export class SendQueue {
  readonly #pool: BlockPool;
  #segments: Segment[] = [];
  #length = 0;

  constructor(pool: BlockPool) {
    this.#pool = pool;
  }

  /** Number of queued bytes, including the bytes that are being written. */
  get length(): number {
    return this.#length;
  }

  /** Appends a copy of `bytes`. */
  add(bytes: Uint8Array): void {
    this.#length += bytes.length;
    for (let at = 0; at < bytes.length;) {
      const segment = this.#roomFor(bytes.length - at);
      const count = Math.min(bytes.length - at, segment.block.length - segment.end);
      segment.block.set(bytes.subarray(at, at + count), segment.end);
      segment.end += count;
      at += count;
    }
  }

  /**
   * The next bytes to write, at least one. They stay valid until {@linkcode consume}. The queue must not be
   * empty.
   */
  front(): Uint8Array {
    const { block, start, end } = this.#segments[0]!;
    return block.subarray(start, end);
  }

  /** Removes the first `count` bytes, which have been written. */
  consume(count: number): void {
    const segment = this.#segments[0]!;
    segment.start += count;
    this.#length -= count;
    if (segment.start < segment.end) return;
    this.#segments.shift();
    this.#pool.give(segment.block);
  }

  /**
   * Removes all bytes. The blocks do not go back to the pool, because a pending write can still read the first one. The
   * garbage collector frees them.
   */
  clear(): void {
    this.#segments = [];
    this.#length = 0;
  }

  #roomFor(count: number): Segment {
    const last = this.#segments.at(-1);
    if (last !== undefined && last.end < last.block.length) return last;
    const block = this.#pool.take(last !== undefined || count > SMALL_BYTES);
    const segment = { block, start: 0, end: 0 };
    this.#segments.push(segment);
    return segment;
  }
}
