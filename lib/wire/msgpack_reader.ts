/**
 * A MessagePack reader that accepts and rejects the same input as HashiCorp's agents (protocol.md A.2).
 *
 * ```
 * type           accepted encodings
 * uint           any integer format, if the value is non-negative and in range; no floats
 * float          float64, float32 or any integer
 * bool           c2, c3, 00, 01
 * string, key    a0-bf, d9, da, db; bin only with the option `acceptsBinAsText`
 * bytes          any string encoding, bin, or an array of integers from 0 to 255
 * struct         map (unknown keys skipped, last duplicate wins), or an array of values in field order
 * ```
 * Nil is accepted for every type, and decodes to the type's zero value.
 *
 * The reader does not use recursion. Every count is checked against the number of remaining bytes before it is used,
 * except in {@linkcode MsgpackReader.mapCount}.
 */
import { assert } from "../base/assert.ts";
import { WireError } from "../base/errors.ts";
import { NO_BYTES, readU32 } from "../base/bytes.ts";
import { containedValues, measureValue } from "./msgpack_scan.ts";
import type { StructFields } from "./struct_fields.ts";
import { decodeText } from "./text.ts";

const SCRATCH = new DataView(new ArrayBuffer(8));
/** The maximum depth of nested structs. No message type has a greater depth. */
const STRUCT_DEPTH_MAX = 8;

/**
 * The first byte of a map or an array. The bytes `fix` to `fix + 15` contain the count. After the byte `wide`, the next
 * 2 bytes are the count. After `wide + 1`, the next 4 bytes are the count.
 */
const MAP = { fix: 0x80, wide: 0xde };
const ARRAY = { fix: 0x90, wide: 0xdc };

/** The position of the reader in a struct. */
class StructCursor {
  fields: StructFields | null = null;
  /** The number of entries that are not read yet. */
  remaining = 0;
  isMap = false;
  /** The index of the field that was read last; -1 before the first field. */
  field = -1;
}

export interface ReaderOptions {
  /**
   * The maximum number of values that {@linkcode MsgpackReader.skip} passes over between two resets, including contained
   * values. It throws above this limit, because a hostile message can have millions of values.
   */
  readonly skippedMax?: number;
  /** Accepts bin for strings and keys, as HashiCorp's agents do since 0.10.2. */
  readonly acceptsBinAsText?: boolean;
}

/** Reads the values of one message in order. Reuse one reader for many messages through {@linkcode reset}. */
export class MsgpackReader {
  #bytes: Uint8Array = NO_BYTES;
  #position = 0;
  #end = 0;
  #depth = 0;
  #textStart = 0;
  readonly #cursors = Array.from({ length: STRUCT_DEPTH_MAX }, () => new StructCursor());
  readonly #acceptsBinAsText: boolean;
  readonly #skippedMax: number;
  /** The number of values that {@linkcode skip} has passed over since {@linkcode reset}. */
  #skipped = 0;

  constructor({ skippedMax = Infinity, acceptsBinAsText = false }: ReaderOptions = {}) {
    this.#skippedMax = skippedMax;
    this.#acceptsBinAsText = acceptsBinAsText;
  }

  /**
   * Begins to read a new input.
   * @param bytes the input. Do not change it while the reader or its results are in use: some results are views into
   *   the input.
   */
  reset(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    assert(start >= 0 && start <= end && end <= bytes.length, "MsgpackReader.reset() outside the buffer");
    this.#bytes = bytes;
    this.#position = start;
    this.#end = end;
    this.#depth = 0;
    this.#skipped = 0;
    return this;
  }

  /** The offset of the next byte, in the buffer that was passed to {@linkcode reset}. */
  get position(): number {
    return this.#position;
  }

  /** Whether the next value is nil. Does not read the value. @throws {WireError} at the end of input. */
  isNil(): boolean {
    if (this.#position >= this.#end) throw this.#truncated();
    return this.#bytes[this.#position] === 0xc0;
  }

  /** Reads the next value if it is nil. @returns true if the value was nil. @throws {WireError} at the end of input. */
  takeNil(): boolean {
    if (!this.isNil()) return false;
    this.#position++;
    return true;
  }

  /**
   * @returns the number of pairs; 0 for nil.
   * @throws {WireError} for another type, and when fewer bytes remain than the pairs need.
   */
  mapHeader(): number {
    return this.#checked(this.mapCount(), 2);
  }

  /**
   * Like {@linkcode mapHeader}, but the count can be larger than the rest of the input. So the caller can use the valid
   * entries of a damaged map. Do not allocate memory for this number of pairs.
   */
  mapCount(): number {
    const at = this.#position;
    const head = this.#byte();
    if (head === 0xc0) return 0;
    const count = this.#count(head, MAP);
    if (count < 0) throw unexpected("a map", head, at);
    return count;
  }

  /**
   * @returns the number of values; 0 for nil.
   * @throws {WireError} for another type, and when fewer bytes remain than the values need.
   */
  arrayHeader(): number {
    const at = this.#position;
    const head = this.#byte();
    if (head === 0xc0) return 0;
    const count = this.#count(head, ARRAY);
    if (count < 0) throw unexpected("an array", head, at);
    return this.#checked(count, 1);
  }

  /**
   * @returns the next string; "" for nil.
   * @throws {WireError} for another type.
   */
  string(): string {
    const length = this.#text();
    return decodeText(this.#bytes, this.#textStart, this.#textStart + length);
  }

  /**
   * @returns a view into the input, or null for nil. For an array of integers, which is rare, returns a new array.
   * @throws {WireError} for another type.
   */
  bytes(): Uint8Array | null {
    const at = this.#position;
    const head = this.#byte();
    if (head === 0xc0) return null;
    let length = this.#rawLength(head);
    if (length < 0) length = this.#binLength(head);
    if (length >= 0) return this.raw(length);
    const count = this.#count(head, ARRAY);
    if (count < 0) throw unexpected("bytes", head, at);
    return this.#byteArray(this.#checked(count, 1));
  }

  /**
   * Like {@linkcode bytes}, but also returns null for an empty string and an empty bin, because Go's codec decodes them
   * as a nil slice. For an empty array, returns an empty array.
   */
  bytesOrNil(): Uint8Array | null {
    const head = this.#bytes[this.#position]!;
    const bytes = this.bytes();
    return bytes?.length === 0 && !isArrayHead(head) ? null : bytes;
  }

  /** Skips a value that {@linkcode string} would accept. @throws {WireError} for other values. */
  skipString(): void {
    this.#text();
  }

  /** Skips a value that {@linkcode bytes} would accept. @throws {WireError} for other values. */
  skipBytes(): void {
    const head = this.#position < this.#end ? this.#bytes[this.#position]! : 0;
    if ((head & 0xe0) === 0xa0) this.#advance(1 + (head & 0x1f));
    else this.bytes();
  }

  /**
   * @param max the largest accepted value, at most 2^53-1.
   * @returns the next integer; 0 for nil.
   * @throws {WireError} when out of range.
   */
  uint(max: number): number {
    const at = this.#position;
    const head = this.#byte();
    if (head <= 0x7f && head <= max) return head;
    const value = this.#integer(head, at);
    if (value < 0 || value > max) throw new WireError(`integer ${value} is out of range (0..${max})`, at);
    return value;
  }

  /** @returns a safe integer; 0 for nil. @throws {WireError} for anything else. */
  int(): number {
    const at = this.#position;
    const value = this.#integer(this.#byte(), at);
    if (!Number.isSafeInteger(value)) throw new WireError(`integer ${value} is out of range`, at);
    return value;
  }

  /** Like {@linkcode int}, but limits the value to +-(2^53-1) instead of throwing. Used for durations. */
  intClamped(): number {
    const at = this.#position;
    const value = this.#integer(this.#byte(), at);
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));
  }

  /** @returns 0..2^64-1; 0 for nil. @throws {WireError} for negative values. */
  uint64(): bigint {
    return BigInt(this.uint64OrBig());
  }

  /** Skips a value that {@linkcode uint64} would accept. @throws {WireError} for other values. */
  skipUint64(): void {
    this.uint64OrBig();
  }

  /**
   * @returns 0..2^64-1, as a bigint only above 2^53-1; 0 for nil.
   * @throws {WireError} for negative values.
   */
  uint64OrBig(): number | bigint {
    const at = this.#position;
    const head = this.#byte();
    const value = this.#integer(head, at);
    if (value < 0) throw new WireError(`integer ${value} is out of range`, at);
    if (value <= Number.MAX_SAFE_INTEGER) return value;
    let exact = 0n;
    for (let i = at + 1; i < at + 9; i++) exact = (exact << 8n) | BigInt(this.#bytes[i]!);
    return exact;
  }

  /** @returns any number, NaN and infinities included; 0 for nil. @throws {WireError} for another type. */
  float(): number {
    const at = this.#position;
    const head = this.#byte();
    if (head === 0xcb) {
      SCRATCH.setUint32(0, this.#u32());
      SCRATCH.setUint32(4, this.#u32());
      return SCRATCH.getFloat64(0);
    }
    if (head === 0xca) {
      SCRATCH.setUint32(0, this.#u32());
      return SCRATCH.getFloat32(0);
    }
    return this.#integer(head, at);
  }

  /**
   * Reads a boolean. 0 and nil count as false, and 1 counts as true.
   * @throws {WireError} for all other values.
   */
  bool(): boolean {
    const at = this.#position;
    const head = this.#byte();
    if (head === 0xc3 || head === 0x01) return true;
    if (head === 0xc2 || head === 0x00 || head === 0xc0) return false;
    throw unexpected("a boolean", head, at);
  }

  /** Skips one value of any type and depth. @throws {WireError} when it is incomplete or invalid. */
  skip(): void {
    // The number of values that must still be skipped. With this count, no recursion is necessary.
    let pending = 1;
    while (pending > 0) {
      const size = measureValue(this.#bytes, this.#position, this.#end);
      if (size === 0) throw this.#truncated();
      if (++this.#skipped > this.#skippedMax) throw new WireError("too many unknown values", this.#position);
      this.#advance(size);
      pending += containedValues - 1;
      if (pending > this.#end - this.#position) throw this.#truncated();
    }
  }

  /** The next `length` bytes, as a view into the input. @throws {WireError} when fewer bytes remain. */
  raw(length: number): Uint8Array {
    const start = this.#position;
    this.#advance(length);
    return this.#bytes.subarray(start, start + length);
  }

  /** All remaining bytes, as a view into the input. */
  rest(): Uint8Array {
    return this.raw(this.#end - this.#position);
  }

  /**
   * Begins a struct. Then call {@linkcode nextField} until it returns -1. Structs may be nested.
   * @throws {WireError} for anything but a map, an array or nil.
   */
  beginStruct(fields: StructFields): void {
    assert(this.#depth < STRUCT_DEPTH_MAX, "structs are nested too deeply");
    const cursor = this.#cursors[this.#depth]!;
    const at = this.#position;
    const head = this.#byte();
    const pairs = head === 0xc0 ? 0 : this.#count(head, MAP);
    const count = pairs < 0 ? this.#count(head, ARRAY) : pairs;
    if (count < 0) throw unexpected("a struct", head, at);
    cursor.fields = fields;
    cursor.field = -1;
    cursor.isMap = pairs >= 0;
    cursor.remaining = this.#checked(count, cursor.isMap ? 2 : 1);
    this.#depth++;
  }

  /**
   * Returns the index of the next field in the innermost struct, or -1 at the end of the struct. Skips unknown fields.
   * The caller must read or skip the field's value before the next call. A field that occurs twice is returned twice.
   * Then the caller must keep the last value.
   */
  nextField(): number {
    const cursor = this.#cursors[this.#depth - 1]!;
    const fields = cursor.fields!;
    while (cursor.remaining > 0) {
      cursor.remaining--;
      if (cursor.isMap) {
        const length = this.#text();
        const field = fields.find(this.#bytes, this.#textStart, this.#textStart + length, cursor.field);
        if (field >= 0) {
          cursor.field = field;
          return field;
        }
      } else if (++cursor.field < fields.names.length) return cursor.field;
      this.skip();
    }
    this.#depth--;
    return -1;
  }

  /**
   * Reads a whole struct. Calls `visit` with the index of each field, in the order of the input. `visit` must read or
   * skip the field's value.
   */
  struct(fields: StructFields, visit: (field: number) => void): void {
    this.beginStruct(fields);
    for (let field = this.nextField(); field >= 0; field = this.nextField()) visit(field);
  }

  /**
   * Reads a string's header and skips its content. Sets `#textStart` to the content's offset and returns its length.
   */
  #text(): number {
    const at = this.#position;
    const head = this.#byte();
    let length = (head & 0xe0) === 0xa0 ? head & 0x1f : head === 0xc0 ? 0 : this.#rawLength(head);
    if (length < 0 && this.#acceptsBinAsText) length = this.#binLength(head);
    if (length < 0) throw unexpected("a string", head, at);
    const start = this.#position;
    if (length > this.#end - start) throw this.#truncated();
    this.#textStart = start;
    this.#position = start + length;
    return length;
  }

  /** The length in the header of a string, or -1 when `head` begins another type. */
  #rawLength(head: number): number {
    if ((head & 0xe0) === 0xa0) return head & 0x1f;
    return head === 0xd9 ? this.#byte() : head === 0xda ? this.#u16() : head === 0xdb ? this.#u32() : -1;
  }

  /** The length in the header of a bin value, or -1 when `head` begins another type. */
  #binLength(head: number): number {
    return head === 0xc4 ? this.#byte() : head === 0xc5 ? this.#u16() : head === 0xc6 ? this.#u32() : -1;
  }

  /** Returns the count in the header of a map or an array; -1 if `head` begins another type. */
  #count(head: number, { fix, wide }: typeof MAP): number {
    if ((head & 0xf0) === fix) return head & 0x0f;
    return head === wide ? this.#u16() : head === wide + 1 ? this.#u32() : -1;
  }

  #byteArray(count: number): Uint8Array {
    const bytes = new Uint8Array(count);
    for (let i = 0; i < count; i++) bytes[i] = this.uint(0xff);
    return bytes;
  }

  /** Reads an integer of any format; 0 for nil. A value beyond +-2^53 is rounded, which is enough for a range check. */
  #integer(head: number, at: number): number {
    if (head <= 0x7f) return head;
    if (head >= 0xe0) return head - 0x100;
    switch (head) {
      case 0xc0:
        return 0;
      case 0xcc:
        return this.#byte();
      case 0xcd:
        return this.#u16();
      case 0xce:
        return this.#u32();
      case 0xcf:
        return this.#u32() * 0x100000000 + this.#u32();
      case 0xd0:
        return this.#byte() << 24 >> 24;
      case 0xd1:
        return this.#u16() << 16 >> 16;
      case 0xd2:
        return this.#u32() | 0;
      case 0xd3:
        return (this.#u32() | 0) * 0x100000000 + this.#u32();
      default:
        throw unexpected("an integer", head, at);
    }
  }

  #advance(size: number): void {
    if (size > this.#end - this.#position) throw this.#truncated();
    this.#position += size;
  }

  /** Checks that `count` items of at least `bytesEach` bytes can fit into the remaining input. */
  #checked(count: number, bytesEach: number): number {
    if (count * bytesEach > this.#end - this.#position) throw this.#truncated();
    return count;
  }

  #byte(): number {
    if (this.#position >= this.#end) throw this.#truncated();
    return this.#bytes[this.#position++]!;
  }

  #u16(): number {
    const at = this.#position;
    if (this.#end - at < 2) throw this.#truncated();
    this.#position = at + 2;
    return this.#bytes[at]! << 8 | this.#bytes[at + 1]!;
  }

  #u32(): number {
    const at = this.#position;
    if (this.#end - at < 4) throw this.#truncated();
    this.#position = at + 4;
    return readU32(this.#bytes, at);
  }

  #truncated(): WireError {
    return new WireError("unexpected end of input", this.#position);
  }
}

function isArrayHead(head: number): boolean {
  return (head & 0xf0) === 0x90 || head === 0xdc || head === 0xdd;
}

function unexpected(wanted: string, head: number, at: number): WireError {
  return new WireError(`expected ${wanted}, found the byte ${head.toString(16).padStart(2, "0")}`, at);
}
