/**
 * Finds the complete MessagePack values in a stream of bytes. The protocol does not send the length of a value, so the
 * decoder measures each value. If a value is incomplete, the decoder continues at the same position when more bytes
 * arrive. So a client that sends single bytes causes little work.
 *
 * ```
 * decoder.push(chunk);
 * while (decoder.next(bytesMax)) handle(decoder.bytes, decoder.start, decoder.end);
 * decoder.retain(); // before the chunk is reused
 * ```
 * A value is refused as soon as its headers announce more than `bytesMax` bytes. This limits the size of the buffer.
 */
import { WireError } from "../base/errors.ts";
import { NO_BYTES } from "../base/bytes.ts";
import { containedValues, measureValue } from "../wire/msgpack_scan.ts";

/** A buffer that is larger than this is freed when all its bytes are read. */
const KEPT_BYTES_MAX = 4096;

/** Finds the complete MessagePack values in received bytes. Do not use a decoder after {@linkcode next} has thrown. */
export class FrameDecoder {
  /** The buffer with the current value. Valid until the next call of {@linkcode push} or {@linkcode retain}. */
  bytes: Uint8Array = NO_BYTES;
  /** The position in `bytes` at which the current value starts. The value can be incomplete. */
  start = 0;
  /** The position in `bytes` at which the current value ends. */
  end = 0;

  /**
   * The buffer that keeps unread bytes after {@linkcode retain}. `bytes` is either this buffer or the last received
   * chunk.
   */
  #own: Uint8Array = NO_BYTES;
  /** The number of received bytes in `bytes`. */
  #filled = 0;
  /**
   * The position in `bytes` at which the next value to measure starts. This position can be after the received bytes,
   * because the header of a string already contains the string's length.
   */
  #measured = 0;
  /** The number of values that must still be measured to find the end of the current value. */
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

  /** Adds received bytes. @param chunk must not change until the next call of {@linkcode retain} or this method. */
  push(chunk: Uint8Array): void {
    if (this.unreadBytes === 0) return this.#adopt(chunk, chunk.length, this.#unreadStart);
    this.#keep(chunk.length);
    this.bytes.set(chunk, this.#filled);
    this.#filled += chunk.length;
  }

  /**
   * Copies the unread part of the last chunk, so that the caller can reuse the chunk. Frees a large empty buffer.
   * @param expectsLarge true to keep that buffer, because further large values follow.
   */
  retain(expectsLarge = false): void {
    if (!expectsLarge && this.unreadBytes === 0 && this.#own.length > KEPT_BYTES_MAX) {
      this.#own = NO_BYTES;
      this.#adopt(NO_BYTES, 0, this.#unreadStart);
    } else if (this.bytes !== this.#own) this.#keep(0);
  }

  /**
   * Finds the next complete value, and discards the previous one.
   *
   * @param bytesMax the maximum size of a value.
   * @returns true if there is a complete value. It is in `bytes`, from `start` to `end`.
   * @throws {WireError} for a longer value, and for a byte that begins no value.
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
      // Each value that is not measured yet has at least one byte.
      if (this.#measured - this.start + this.#unmeasured > bytesMax) {
        throw new WireError(`the message exceeds ${bytesMax} bytes`, this.#measured - this.start);
      }
    }
    if (this.#measured > this.#filled) return false;
    this.end = this.#measured;
    this.#isOpen = false;
    return true;
  }

  /**
   * Moves the unread bytes to the buffer `#own`, and makes room for `roomBytes` more bytes. Does nothing if the bytes
   * are already there and the room is sufficient.
   */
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
   * Replaces the buffer. The new buffer begins with the byte at position `shift` of the old one, so `shift` is
   * subtracted from all positions.
   * @param filled the number of received bytes in the new buffer.
   */
  #adopt(bytes: Uint8Array, filled: number, shift: number): void {
    this.bytes = bytes;
    this.#filled = filled;
    this.start = Math.max(0, this.start - shift);
    this.end = Math.max(0, this.end - shift);
    this.#measured = Math.max(0, this.#measured - shift);
  }
}
