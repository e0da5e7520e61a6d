/**
 * The cluster label, sent as the outermost header of every packet and stream request.
 *
 * ```
 * f4 | length u8 (1..255) | label
 * ```
 * In an encrypted cluster, the label is also authenticated. There is no label by default. HashiCorp's Serf does not use
 * labels, and rejects labeled packets. See protocol.md A.8.
 */
import { containsAt } from "../base/bytes.ts";
import { OptionError, WireError } from "../base/errors.ts";
import { decodeText, encodeText } from "./text.ts";

const LABEL_TYPE = 0xf4;
const LABEL_BYTES_MAX = 255;

/** The label of a cluster. The empty text means no label. Immutable. */
export class Label {
  /** The label in UTF-8. Empty if the cluster has no label. */
  readonly bytes: Uint8Array;
  /** The header that contains the label. Empty if the cluster has no label. */
  readonly header: Uint8Array;

  /** @throws {OptionError} when `text` has more than 255 bytes of UTF-8. */
  constructor(readonly text: string) {
    const bytes = encodeText(text);
    if (bytes.length > LABEL_BYTES_MAX) throw new OptionError("label", "A label has at most 255 bytes");
    this.bytes = bytes;
    this.header = bytes.length === 0 ? bytes : Uint8Array.of(LABEL_TYPE, bytes.length, ...bytes);
  }

  /**
   * Checks the label header at the start of `bytes[start, end)`.
   *
   * @returns the offset after the header.
   * @throws {WireError} when the header is malformed, or when it contains another label. A missing header counts as the
   *   empty label.
   */
  strip(bytes: Uint8Array, start: number, end: number): number {
    const size = start < end && bytes[start] === LABEL_TYPE ? labelHeaderBytes(bytes, start, end) : 0;
    if (size === -1) throw new WireError("label header is cut off", start);
    const header = this.header;
    if (size === header.length && containsAt(header, bytes, start)) return start + size;
    if (size === 0) throw new WireError(`missing label "${this.text}"`, start);
    throw new WireError(`unacceptable label "${decodeText(bytes, start + 2, start + size)}"`, start);
  }
}

/**
 * The size of the label header at `start`. The caller must check first that the byte at `start` is 0xf4.
 *
 * @returns -1 when the header is incomplete.
 * @throws {WireError} when the label is empty.
 */
export function labelHeaderBytes(bytes: Uint8Array, start: number, end: number): number {
  if (end - start < 2) return -1;
  const length = bytes[start + 1]!;
  if (length === 0) throw new WireError("label header with an empty label", start);
  return 2 + length > end - start ? -1 : 2 + length;
}
