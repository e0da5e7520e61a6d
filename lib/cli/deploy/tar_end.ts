/**
 * Tells whether a tar archive reaches its end marker. `tar` itself accepts an archive that stops between two files.
 * Follows POSIX ("ustar Interchange Format" and "pax Interchange Format") and GNU tar's `src/tar.h`.
 */

const BLOCK_BYTES = 512;
/** The offsets of a header's fields. */
const SIZE = [124, 136] as const;
const CHECKSUM = [148, 156] as const;
const TYPE = [156, 157] as const;
const MAGIC = [257, 262] as const;
/** The offsets of the flag that announces another block of a GNU sparse file's map, in its header and in such a block. */
const HEADER_IS_EXTENDED = 482;
const MAP_IS_EXTENDED = 504;

/** Links, devices, directories and FIFOs have no data, whatever their size is. */
const WITHOUT_DATA = /[1-6]/;
/** The entries that describe the next one: pax's extended headers, and GNU's long names. */
const PREFIX = /[xgKL]/;
/** How much of a pax header is searched for the size. Only a file with huge extended attributes has more. */
const PAX_BYTES_MAX = 64 * 1024;

export class TarEnd {
  readonly #block = new Uint8Array(BLOCK_BYTES);
  #blockLength = 0;
  /** The bytes of data that remain in the current entry, with their padding. */
  #dataBytes = 0;
  /** True if a block of a sparse file's map comes before the data. The size does not include these blocks. */
  #isInMap = false;
  /** The pax records for the next file, with one character for each byte. */
  #records = "";
  #isInRecords = false;
  #hasEntry = false;
  /** True after the end marker, or after anything else that is not a header. */
  #isOver = false;

  /** True if the data so far is the beginning of an archive. */
  get isCut(): boolean {
    return !this.#isOver && (this.#hasEntry || this.#field(MAGIC) === "ustar");
  }

  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length && !this.#isOver;) {
      const isData = this.#dataBytes > 0 && !this.#isInMap;
      const part = bytes.subarray(at, at + (isData ? this.#dataBytes : BLOCK_BYTES - this.#blockLength));
      at += part.length;
      if (isData) this.#addToData(part);
      else this.#addToBlock(part);
    }
  }

  #addToData(part: Uint8Array): void {
    this.#dataBytes -= part.length;
    if (!this.#isInRecords) return;
    for (const byte of part.subarray(0, PAX_BYTES_MAX - this.#records.length)) {
      this.#records += String.fromCharCode(byte);
    }
  }

  #addToBlock(part: Uint8Array): void {
    this.#block.set(part, this.#blockLength);
    this.#blockLength += part.length;
    if (this.#blockLength < BLOCK_BYTES) return;
    this.#blockLength = 0;
    if (this.#isInMap) this.#isInMap = this.#block[MAP_IS_EXTENDED] !== 0;
    else this.#onHeader();
  }

  #onHeader(): void {
    const type = this.#field(TYPE);
    const isPrefix = PREFIX.test(type);
    const size = WITHOUT_DATA.test(type)
      ? 0
      : (isPrefix ? undefined : paxSize(this.#records)) ?? this.#size();
    // The V7 format and GNU's volume labels have no magic number.
    this.#isOver = this.#field(MAGIC) !== "ustar" && !this.#hasChecksum();
    this.#hasEntry = true;
    this.#dataBytes = Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
    this.#isInMap = type === "S" && this.#block[HEADER_IS_EXTENDED] !== 0;
    this.#isInRecords = type === "x";
    if (!isPrefix || this.#isInRecords) this.#records = "";
  }

  /** GNU tar writes a size of 8 GiB or more in base 256, after the byte 0x80. A volume label has no size at all. */
  #size(): number {
    const [first, ...rest] = this.#block.subarray(...SIZE);
    if (first === 0x80) return rest.reduce((sum, byte) => sum * 256 + byte, 0);
    return Math.max(0, parseInt(this.#field(SIZE), 8) || 0);
  }

  /** The checksum is the sum of the header's bytes, with spaces in place of the checksum itself. */
  #hasChecksum(): boolean {
    const sum = this.#block.slice().fill(0x20, ...CHECKSUM).reduce((sum, byte) => sum + byte, 0);
    return parseInt(this.#field(CHECKSUM), 8) === sum;
  }

  #field([from, to]: readonly [number, number]): string {
    return String.fromCharCode(...this.#block.subarray(from, to));
  }
}

/** Each record is `LENGTH KEY=VALUE\n`, and a value can contain anything. A `size` overrides the one in the header. */
function paxSize(records: string): number | undefined {
  let size: number | undefined;
  for (let at = 0;;) {
    const length = parseInt(records.slice(at, at + 20), 10);
    if (!(length > 0)) return size;
    const digits = /^\d+ size=(\d+)\n$/.exec(records.slice(at, at + length))?.[1];
    if (digits !== undefined) size = Number(digits);
    at += length;
  }
}
