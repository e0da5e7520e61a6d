/**
 * GIF-style LZW compression (least significant bit first, 8-bit literals). The output matches Go's compress/lzw.
 *
 * ```
 * codes   0..255 literals | 256 clear | 257 end | 258..4095 sequences, numbered in order of appearance
 * width   starts at 9 bits, and grows by one bit when `high` reaches 512, 1024 and 2048 (12 bits maximum)
 *         a clear code resets the width to 9 bits
 * stream  clear code | data codes | end code | zero padding to the next byte boundary
 * ```
 * `high` is the highest code in use. It starts at 257 and increases by one after every data code. The encoder emits a
 * clear code when `high` reaches 4095. The decoder's table has no codes above 4095. See protocol.md A.6.
 */
import { WireError } from "../base/errors.ts";
import { once } from "../base/once.ts";

const CLEAR = 256;
const END = 257;
const FIRST_WIDTH = 9;
const MAX_WIDTH = 12;
const MAX_CODE = (1 << MAX_WIDTH) - 1;

/** The size of the hash table: four slots for each code. With fewer slots, a search takes longer. */
const TABLE_SLOTS = 4 * (MAX_CODE + 1);
const TABLE_MASK = TABLE_SLOTS - 1;

/**
 * The tables of the encoder. They are created at first use, because many agents never compress. The tables are then
 * kept, because creating them takes longer than compressing a packet.
 */
const encoderTables = once(() => ({
  /** The key of each slot: `(prefix code << 8 | byte) + 1`, or 0 if the slot is free. */
  tableKeys: new Int32Array(TABLE_SLOTS),
  tableCodes: new Uint16Array(TABLE_SLOTS),
  /** The slots in use. Only these slots must be cleared. */
  usedSlots: new Uint16Array(MAX_CODE + 1),
}));

/**
 * The maximum output size of {@linkcode lzwCompressInto} for `length` bytes of input. Each byte gives at most one code
 * of 12 bits. The encoder sends a clear after every 3838 codes.
 */
export function lzwBoundBytes(length: number): number {
  return Math.ceil(length * 1.5) + 2 * Math.ceil(length / 3800) + 8;
}

/**
 * Compresses `source[start, end)` into `target[offset, limit)`.
 *
 * @param limit the end of the space for the output. If the space is smaller than the input, the function stops early
 *   on incompressible input.
 * @returns the number of bytes written, or -1 when the output did not fit. Then `target` has undefined content from
 *   `offset` on.
 */
export function lzwCompressInto(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  offset: number,
  limit: number = target.length,
): number {
  const { tableKeys, tableCodes, usedSlots } = encoderTables();
  let at = offset;
  let bits = CLEAR;
  let bitCount = FIRST_WIDTH;
  let width = FIRST_WIDTH;
  let high = END;
  let used = 0;
  let prefix = -1;
  for (let i = start; i <= end; i++) {
    const byte = i < end ? source[i]! : -1;
    let slot = 0;
    if (byte >= 0) {
      if (prefix < 0) {
        prefix = byte;
        continue;
      }
      const key = (prefix << 8 | byte) + 1;
      slot = Math.imul(key, 0x9e3779b1) >>> 18;
      while (tableKeys[slot] !== key && tableKeys[slot] !== 0) slot = (slot + 1) & TABLE_MASK;
      if (tableKeys[slot] === key) {
        prefix = tableCodes[slot]!;
        continue;
      }
    } else if (prefix < 0) break;
    bits |= prefix << bitCount;
    bitCount += width;
    if (at + (bitCount >> 3) > limit) {
      forget(used);
      return -1;
    }
    while (bitCount >= 8) {
      target[at++] = bits;
      bits >>>= 8;
      bitCount -= 8;
    }
    high++;
    if (high === 1 << width) width++;
    if (high === MAX_CODE) {
      bits |= CLEAR << bitCount;
      bitCount += MAX_WIDTH;
      forget(used);
      used = 0;
      high = END;
      width = FIRST_WIDTH;
    } else if (byte >= 0) {
      tableKeys[slot] = (prefix << 8 | byte) + 1;
      tableCodes[slot] = high;
      usedSlots[used++] = slot;
    }
    prefix = byte;
  }
  forget(used);
  bits |= END << bitCount;
  bitCount += width;
  if (at + ((bitCount + 7) >> 3) > limit) return -1;
  for (; bitCount > 0; bitCount -= 8) {
    target[at++] = bits;
    bits >>>= 8;
  }
  return at - offset;
}

function forget(used: number): void {
  const { tableKeys, usedSlots } = encoderTables();
  for (let i = 0; i < used; i++) tableKeys[usedSlots[i]!] = 0;
}

const decoderTables = once(() => ({
  // For each code, where its sequence begins in the output, and its length.
  offsets: new Uint32Array(MAX_CODE + 1),
  lengths: new Uint16Array(MAX_CODE + 1).fill(1, 0, CLEAR),
  /** The initial output buffer. An output that fits into this buffer is copied to a new array. */
  scratch: new Uint8Array(64 * 1024),
}));

/** The growth factor of the output buffer. With a large factor, fewer bytes are copied again. */
const GROWTH = 8;

/**
 * Decompresses `bytes[start, end)`. Ignores bytes after the end code.
 *
 * @param maxBytes the maximum size of the output.
 * @returns a new array.
 * @throws {WireError} for an invalid code, a missing end code, or an output of more than `maxBytes`.
 */
export function lzwDecompress(bytes: Uint8Array, start: number, end: number, maxBytes: number): Uint8Array {
  const { offsets, lengths, scratch } = decoderTables();
  let output = scratch;
  let room = Math.min(scratch.length, maxBytes);
  let bits = 0;
  let bitCount = 0;
  let at = start;
  let width = FIRST_WIDTH;
  let high = END;
  let last = -1;
  let lastStart = 0;
  let written = 0;
  for (;;) {
    while (bitCount < width) {
      if (at >= end) throw new WireError("compressed data without an end code", at);
      bits |= bytes[at++]! << bitCount;
      bitCount += 8;
    }
    const code = bits & ((1 << width) - 1);
    bits >>>= width;
    bitCount -= width;
    if (code === END) {
      // A view would keep the whole buffer in memory. So return a view only if most of the buffer is used.
      const isMostlyUsed = output !== scratch && written > output.length / 2;
      return isMostlyUsed ? output.subarray(0, written) : output.slice(0, written);
    }
    if (code === CLEAR) {
      width = FIRST_WIDTH;
      high = END;
      last = -1;
      continue;
    }
    if (code > high) throw new WireError(`impossible code ${code} in compressed data`, at);
    // The new code `high` stands for the previous sequence and the byte after it in the output. This byte is the first
    // byte of the current sequence, which is written below.
    if (last >= 0) {
      offsets[high] = lastStart;
      lengths[high] = lengths[last]! + 1;
    }
    const length = lengths[code]!;
    if (written + length > room) {
      if (written + length > maxBytes) {
        throw new WireError(`more than ${maxBytes} bytes of decompressed data`, at);
      }
      room = Math.min(maxBytes, GROWTH * room);
      const larger = new Uint8Array(room);
      larger.set(output.subarray(0, written));
      output = larger;
    }
    if (code < CLEAR) output[written] = code;
    else copySequence(output, offsets[code]!, written, length);
    lastStart = written;
    written += length;
    last = code;
    high++;
    if (high > MAX_CODE) {
      // The table is full. It does not change until the next code CLEAR.
      high = MAX_CODE;
      last = -1;
    } else if (high === 1 << width) width++;
  }
}

/** From this length on, `copyWithin` is faster than a loop. */
const NATIVE_COPY_BYTES = 32;

/**
 * Copies a sequence from earlier output to the end of the output. If the sequence belongs to the newest code, its last
 * byte is the first byte of the copy. So the last byte is copied after all others.
 */
function copySequence(output: Uint8Array, from: number, to: number, length: number): void {
  if (length < NATIVE_COPY_BYTES) {
    for (let i = 0; i < length; i++) output[to + i] = output[from + i]!;
    return;
  }
  output.copyWithin(to, from, from + length - 1);
  output[to + length - 1] = output[from + length - 1]!;
}
