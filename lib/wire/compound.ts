/**
 * Encodes and decodes compound messages, which bundle several messages into one packet.
 *
 * ```
 * 07 | count u8 | length of each message (u16, big-endian) | concatenated messages
 * ```
 * Bytes after the last message are ignored. See protocol.md A.4.
 */
import { assert } from "../base/assert.ts";
import { SizeLimitError, WireError } from "../base/errors.ts";
import type { MsgpackWriter } from "./msgpack_writer.ts";

const COMPOUND_TYPE = 7;
/** The maximum number of messages in one compound. */
export const COMPOUND_PARTS_MAX = 255;
/** The maximum size of a message in a compound, in bytes. */
const COMPOUND_PART_BYTES_MAX = 0xffff;
/** The size of the type byte and the count. */
export const COMPOUND_HEADER_BYTES = 2;
/** The size of the length field that each message has in the compound header. */
export const COMPOUND_PART_OVERHEAD_BYTES = 2;

/**
 * Appends a compound message.
 *
 * @param count the number of messages to take from the start of `parts`: 1 to 255.
 * @throws {SizeLimitError} when a part is longer than {@linkcode COMPOUND_PART_BYTES_MAX}; nothing is appended.
 */
export function encodeCompound(
  writer: MsgpackWriter,
  parts: readonly Uint8Array[],
  count: number = parts.length,
): void {
  assert(count >= 1 && count <= COMPOUND_PARTS_MAX && count <= parts.length, "a compound has 1 to 255 parts");
  for (let i = 0; i < count; i++) {
    if (parts[i]!.length > COMPOUND_PART_BYTES_MAX) {
      throw new SizeLimitError("a part of a compound is too long");
    }
  }
  writer.byte(COMPOUND_TYPE).byte(count);
  for (let i = 0; i < count; i++) writer.byte(parts[i]!.length >>> 8).byte(parts[i]!.length & 0xff);
  for (let i = 0; i < count; i++) writer.raw(parts[i]!);
}

/**
 * Calls `visit` for each message of a compound, in order.
 *
 * @param start the offset of the count, after the type byte.
 * @param visit called with the start and the end of one message in `bytes`. A message begins with its type byte, or is
 *   empty.
 * @returns the number of messages that are incomplete or missing at the end of the packet. `visit` was called for all
 *   messages before them.
 * @throws {WireError} when the list of lengths is incomplete. `visit` was not called then.
 */
export function decodeCompound(
  bytes: Uint8Array,
  start: number,
  end: number,
  visit: (start: number, end: number) => void,
): number {
  if (start >= end) throw new WireError("compound without a count", start);
  const count = bytes[start]!;
  let at = start + 1 + 2 * count;
  if (at > end) throw new WireError(`compound of ${count} is cut off in its lengths`, start);
  for (let i = 0; i < count; i++) {
    const lengthAt = start + 1 + 2 * i;
    const length = bytes[lengthAt]! << 8 | bytes[lengthAt + 1]!;
    if (length > end - at) return count - i;
    visit(at, at + length);
    at += length;
  }
  return 0;
}
