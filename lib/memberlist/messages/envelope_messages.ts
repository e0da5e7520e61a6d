/**
 * Codecs for the `compress` message, which wraps another message, and the `err` message. See messages.ts for layouts.
 */
import { WireError } from "../../base/errors.ts";
import { once } from "../../base/once.ts";
import { lzwBoundBytes, lzwCompressInto, lzwDecompress } from "../../wire/lzw.ts";
import { message } from "../../wire/message.ts";
import type { MsgpackWriter } from "../../wire/msgpack_writer.ts";
import { bytes, record, single, text, uint8 } from "../../wire/record.ts";
import { MessageType } from "./message_type.ts";

const U16_MAX = 0xffff;

/**
 * The maximum size of a datagram after decompression, in bytes. Valid datagrams never reach this size, because senders
 * apply the packet size limit to the uncompressed data.
 */
export const PACKET_DECOMPRESSED_BYTES_MAX: number = 64 * 1024;
/**
 * The maximum size of a stream message after decompression. 20 MiB is enough for a full node table at 200 bytes per
 * node. Without a limit, a small malicious message could block the event loop: just 20 KB can expand to 20 MiB.
 */
export const STREAM_DECOMPRESSED_BYTES_MAX: number = 20 * 1024 * 1024;
/** The maximum size of a compressed stream message in bytes. A push/pull with 50,000 nodes takes up to 4 MB. */
export const STREAM_COMPRESSED_BYTES_MAX: number = 8 * 1024 * 1024;

/** The only supported compression algorithm is 0 (LZW). */
const COMPRESSED = message(MessageType.compress, record({ algo: ["Algo", uint8], buf: ["Buf", bytes] }));

export function encodeCompressed(writer: MsgpackWriter, buf: Uint8Array): void {
  COMPRESSED.encode(writer, { algo: 0, buf });
}

/** The number of bytes that {@linkcode encodeCompressed} adds to a buffer of `length` bytes. */
export function compressedOverheadBytes(length: number): number {
  return 12 + (length < 32 ? 1 : length <= U16_MAX ? 3 : 5);
}

/**
 * Decodes the `compress` message in `bytes[start, end)`. The range excludes the type byte.
 * @returns the compressed data, as a view into `bytes`.
 * @throws {WireError} when the message is malformed or the algorithm is unknown.
 */
export function decodeCompressed(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const { algo, buf } = COMPRESSED.decode(bytes, start, end);
  // The wording matches the `err` reply from HashiCorp's agents.
  if (algo !== 0) throw new WireError(`Cannot decompress unknown algorithm ${algo}`, start);
  return buf;
}

/** A shared output buffer for compression. Messages that do not fit get their own buffer. */
const scratch = once(() => new Uint8Array(lzwBoundBytes(64 * 1024)));

/**
 * Compresses a message and appends it to `writer`, wrapped in a `compress` message.
 *
 * @param plain the uncompressed message. Must not share memory with `writer`.
 * @param onlyIfShorter if true, nothing is appended unless the result is shorter than `plain`. Used for datagrams.
 * @returns true if the message was appended.
 */
export function compressMessage(writer: MsgpackWriter, plain: Uint8Array, onlyIfShorter: boolean): boolean {
  const bound = lzwBoundBytes(plain.length);
  const target = bound <= scratch().length ? scratch() : new Uint8Array(bound);
  const limit = onlyIfShorter ? Math.max(0, plain.length - compressedOverheadBytes(0) - 1) : bound;
  const length = lzwCompressInto(plain, 0, plain.length, target, 0, limit);
  if (length < 0) return false;
  if (onlyIfShorter && length + compressedOverheadBytes(length) >= plain.length) return false;
  encodeCompressed(writer, target.subarray(0, length));
  return true;
}

/**
 * Decompresses `bytes[start, end)`, a `compress` message without its type byte.
 *
 * @param maxBytes the maximum size of the result.
 * @returns the inner message, including its type byte, in a new array. The array may be empty.
 * @throws {WireError} when the message or the compressed data is malformed, or the result would be too large.
 */
export function decompressMessage(
  bytes: Uint8Array,
  start: number,
  end: number,
  maxBytes: number,
): Uint8Array {
  const compressed = decodeCompressed(bytes, start, end);
  return lzwDecompress(compressed, 0, compressed.length, maxBytes);
}

/** The reply to an unreadable request. It carries the error message. */
export const { encode: encodeErr, decode: decodeErr } = message(MessageType.err, single("Error", text));
