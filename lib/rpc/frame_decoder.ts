/**
 * Splits a byte stream into complete MessagePack values. The RPC protocol has no length prefix, so the decoder scans
 * each value to find its end. If a value is incomplete, scanning resumes where it left off when more data arrives. This
 * keeps decoding cheap even if a client sends one byte at a time.
 *
 * ```
 * decoder.push(chunk);
 * while (decoder.next(bytesMax)) handle(decoder.bytes, decoder.start, decoder.end);
 * decoder.retain(); // before the chunk is reused
 * ```
 * To bound the buffer size, a value is rejected as soon as its headers declare more than `bytesMax` bytes.
 */
import { WireError } from "../base/errors.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { containedValues, measureValue } from "../wire/msgpack_scan.ts";

/** A buffer larger than this is freed once it has been fully read. */
const KEPT_BYTES_MAX = 4096;

/** Finds complete MessagePack values in the received bytes. Discard the decoder if {@linkcode next} throws. */
export class FrameDecoder {
  /** The buffer that holds the current value. Valid until the next call to {@linkcode push} or {@linkcode retain}. */
  bytes: Uint8Array = NO_BYTES;
  /** The offset in `bytes` where the current value starts. The value may be incomplete. */
  start = 0;
  /** The offset in `bytes` where the current value ends. */
  end = 0;

  /** Holds a copy of any unread input, so that the caller can reuse its read buffer. See {@linkcode retain}. */
  #own: Uint8Array = NO_BYTES;
  /** The number of received bytes in `bytes`. */
  #filled = 0;
  /**
   * The offset in `bytes` where scanning will resume. The offset can be past the end of the received data, because the
   * scanner skips the contents of a string without waiting for them to arrive.
   */
  #measured = 0;
  /** The number of nested values left to scan before the current value is complete. */
  #unmeasured = 0;
  /** True if the value at `start` is incomplete. */
  #isOpen = false;

  /** The number of received bytes that {@linkcode next} has not returned yet. */
  get unreadBytes(): number {
    return this.#filled - this.#unreadStart;
  }

  /** The size of the buffer that the decoder has allocated. */
  get ownBytes(): number {
    return this.#own.length;
  }

  get #unreadStart(): number {
    return this.#isOpen ? this.start : this.end;
  }

  /** Adds a chunk of received bytes. Do not modify the chunk until you call {@linkcode retain} or push another one. */
  push(chunk: Uint8Array): void {
    if (this.unreadBytes === 0) return this.#adopt(chunk, chunk.length, this.#unreadStart);
    this.#keep(chunk.length);
    this.bytes.set(chunk, this.#filled);
    this.#filled += chunk.length;
  }

  /**
   * Copies the unread part of the last chunk, so that the caller can reuse the chunk. Also frees the internal buffer if
   * it is large and empty.
   * @param expectsLarge true to keep the buffer because more large values are expected.
   */
  retain(expectsLarge = false): void {
    if (!expectsLarge && this.unreadBytes === 0 && this.#own.length > KEPT_BYTES_MAX) {
      this.#own = NO_BYTES;
      this.#adopt(NO_BYTES, 0, this.#unreadStart);
    } else if (this.bytes !== this.#own) this.#keep(0);
  }

  /**
   * Discards the previous value and finds the next one.
   *
   * @param bytesMax the maximum size of a value.
   * @returns true if a complete value is available in `bytes`, from `start` to `end`.
   * @throws {WireError} if the value is too large or has an invalid type byte.
   */
  next(bytesMax: number): boolean {
    if (!this.#isOpen) {
      this.start = this.end;
      this.#measured = this.end;
      this.#unmeasured = 1;
      this.#isOpen = true;
    }
    while (this.#unmeasured > 0) {
      const size = measureValue(this.bytes, this.#measured, this.#filled);
      if (size === 0) return false;
      this.#measured += size;
      this.#unmeasured += containedValues - 1;
      // Each value that has not been scanned yet takes at least one byte.
      if (this.#measured - this.start + this.#unmeasured > bytesMax) {
        throw new WireError(`the message exceeds ${bytesMax} bytes`, this.#measured - this.start);
      }
    }
    if (this.#measured > this.#filled) return false;
    this.end = this.#measured;
    this.#isOpen = false;
    return true;
  }

  /** Ensures that the unread bytes are in `#own`, with room for another `roomBytes` bytes after them. */
  #keep(roomBytes: number): void {
    const from = this.#unreadStart;
    const size = this.#filled - from;
    if (this.bytes === this.#own && this.#filled + roomBytes <= this.#own.length) return;
    const isTooSmall = size + roomBytes > this.#own.length;
    const target = isTooSmall ? new Uint8Array(Math.max(256, 2 * size, size + roomBytes)) : this.#own;
    target.set(this.bytes.subarray(from, this.#filled));
    this.#own = target;
    this.#adopt(target, size, from);
  }

  /**
   * Switches to a new buffer and adjusts the stored offsets to match.
   * @param filled the number of received bytes in the new buffer.
   * @param shift the offset in the old buffer that corresponds to the start of the new buffer.
   */
  #adopt(bytes: Uint8Array, filled: number, shift: number): void {
    this.bytes = bytes;
    this.#filled = filled;
    this.start = Math.max(0, this.start - shift);
    this.end = Math.max(0, this.end - shift);
    this.#measured = Math.max(0, this.#measured - shift);
  }
}
