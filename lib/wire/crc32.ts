/**
 * Writes and verifies a packet's checksum header.
 *
 * ```
 * 0c | CRC-32/IEEE of the payload (u32, big-endian) | payload
 * ```
 * Only the label and encryption headers may come before the checksum header. See protocol.md A.5.
 */
import { crc32 } from "node:zlib";
import { readU32, writeU32 } from "../base/bytes.ts";
import { WireError } from "../base/errors.ts";

const CRC_TYPE = 12;
/** The size of the type byte and the checksum. */
export const CRC_HEADER_BYTES = 5;

export { crc32 };

/**
 * Writes the header into the first {@linkcode CRC_HEADER_BYTES} bytes of `packet`. The checksum covers all other bytes.
 */
export function writeCrcHeader(packet: Uint8Array): void {
  const sum = crc32(packet.subarray(CRC_HEADER_BYTES));
  packet[0] = CRC_TYPE;
  writeU32(packet, 1, sum);
}

/**
 * Checks the checksum of `bytes[start, end)`, if there is one.
 *
 * @returns the offset of the message after the checksum; `start` if there is no checksum.
 * @throws {WireError} when the checksum is wrong.
 */
export function checkCrcHeader(bytes: Uint8Array, start: number, end: number): number {
  if (end - start < CRC_HEADER_BYTES || bytes[start] !== CRC_TYPE) return start;
  const body = start + CRC_HEADER_BYTES;
  const claimed = readU32(bytes, start + 1);
  const actual = crc32(bytes.subarray(body, end));
  if (actual !== claimed) {
    // As in HashiCorp's agents, the error text is the computed checksum and the received checksum.
    throw new WireError(`${actual.toString(16)}, ${claimed.toString(16)}`, start);
  }
  return body;
}
