/**
 * Reads the headers of a 64-bit little-endian ELF file, such as Deno's runtime for Linux. The field names and offsets
 * are those in elf(5).
 */

/** Values of `p_type`. */
export const PT = { LOAD: 1, DYNAMIC: 2, INTERP: 3, TLS: 7, GNU_RELRO: 0x6474e552 } as const;

const HEADER_BYTES = 64;
const PROGRAM_HEADER_BYTES = 56;
const ET_DYN = 3;
const PF_X = 1;
const PF_W = 2;
const P_MEMSZ = 0x28;

export interface Segment {
  /** The file offset of the segment's program header. */
  readonly headerOffset: number;
  readonly type: number;
  readonly isWritable: boolean;
  readonly isExecutable: boolean;
  readonly offset: number;
  readonly address: number;
  readonly fileBytes: number;
  /** Memory beyond `fileBytes` starts out as zeros. */
  readonly memoryBytes: number;
  readonly alignment: number;
}

/** True if the file provides the contents of `bytes` bytes at `address` in this segment. */
export function covers(segment: Segment, address: number, bytes = 1): boolean {
  return address >= segment.address && address + bytes <= segment.address + segment.fileBytes;
}

export function roundUp(value: number, unit: number): number {
  return Math.ceil(value / unit) * unit;
}

/** All methods throw a `RangeError` if the file is malformed. */
export class ElfFile {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    const view = this.#view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    if (bytes.length < HEADER_BYTES || view.getUint32(0) !== 0x7f454c46 || view.getUint16(4) !== 0x0201) {
      throw new RangeError("not a 64-bit little-endian ELF file");
    }
  }

  get isPositionIndependent(): boolean {
    return this.u16(0x10) === ET_DYN;
  }

  /** The CPU architecture (`e_machine`). */
  get machine(): number {
    return this.u16(0x12);
  }

  get entryAddress(): number {
    return this.i64(0x18);
  }

  /** The end of the section header table, which linkers write last: `e_shoff + e_shentsize * e_shnum`. */
  get endOffset(): number {
    return this.i64(0x28) + this.u16(0x3a) * this.u16(0x3c);
  }

  segments(type: number): Segment[] {
    const [table, entryBytes, count] = [this.i64(0x20), this.u16(0x36), this.u16(0x38)];
    if (entryBytes < PROGRAM_HEADER_BYTES || table + count * entryBytes > this.#bytes.length) {
      throw new RangeError("the ELF file's program headers are truncated");
    }
    return Array.from({ length: count }, (_, index) => this.#segmentAt(table + index * entryBytes))
      .filter((segment) => segment.type === type);
  }

  /** Changes a segment's size in the bytes that were passed to the constructor. */
  setMemoryBytes({ headerOffset }: Segment, bytes: number): void {
    this.#view.setBigUint64(headerOffset + P_MEMSZ, BigInt(bytes), true);
  }

  /** Zeroes `e_shoff`, `e_shnum` and `e_shstrndx` in the bytes that were passed to the constructor. */
  hideSections(): void {
    this.#bytes.fill(0, 0x28, 0x30).fill(0, 0x3c, 0x40);
  }

  /** Converts a memory address to a file offset. */
  offsetOf(address: number): number {
    const segment = this.segments(PT.LOAD).find((each) => covers(each, address));
    if (segment === undefined) throw new RangeError(`address 0x${address.toString(16)} is not in the file`);
    return segment.offset + address - segment.address;
  }

  u16(offset: number): number {
    return this.#view.getUint16(offset, true);
  }

  u32(offset: number): number {
    return this.#view.getUint32(offset, true);
  }

  i64(offset: number): number {
    const value = Number(this.#view.getBigInt64(offset, true));
    if (!Number.isSafeInteger(value)) throw new RangeError(`the number at offset ${offset} is too large`);
    return value;
  }

  /** Reads a null-terminated string. */
  text(offset: number): string {
    return new TextDecoder().decode(this.#bytes.subarray(offset, this.#bytes.indexOf(0, offset)));
  }

  #segmentAt(at: number): Segment {
    const flags = this.u32(at + 0x04);
    return {
      headerOffset: at,
      type: this.u32(at),
      isWritable: (flags & PF_W) !== 0,
      isExecutable: (flags & PF_X) !== 0,
      offset: this.i64(at + 0x08),
      address: this.i64(at + 0x10),
      fileBytes: this.i64(at + 0x20),
      memoryBytes: this.i64(at + P_MEMSZ),
      alignment: this.i64(at + 0x30),
    };
  }
}
