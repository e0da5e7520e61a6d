/** Tells whether a tar archive reaches its end marker. `tar` itself accepts an archive that stops between two files. */

const BLOCK_BYTES = 512;
/** The offsets of a header's fields. See POSIX, "ustar Interchange Format". */
const SIZE = [124, 136] as const;
const MAGIC = [257, 262] as const;

export class TarEnd {
  readonly #header = new Uint8Array(BLOCK_BYTES);
  #headerLength = 0;
  /** The bytes until the next header. */
  #skipped = 0;
  #hasEntry = false;
  /** True after the end marker, or after anything else that is not a header. */
  #isOver = false;

  /** True if the data so far is the beginning of an archive. */
  get isCut(): boolean {
    return !this.#isOver && (this.#hasEntry || this.#field(MAGIC) === "ustar");
  }

  write(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length && !this.#isOver;) {
      const part = bytes.subarray(at, at + (this.#skipped || BLOCK_BYTES - this.#headerLength));
      at += part.length;
      if (this.#skipped > 0) this.#skipped -= part.length;
      else this.#addToHeader(part);
    }
  }

  #addToHeader(part: Uint8Array): void {
    this.#header.set(part, this.#headerLength);
    this.#headerLength += part.length;
    if (this.#headerLength < BLOCK_BYTES) return;
    // A size of 8 GiB or more is not in octal. The rest of such an archive goes unchecked.
    const size = parseInt(this.#field(SIZE), 8);
    this.#isOver = this.#field(MAGIC) !== "ustar" || !(size >= 0);
    this.#hasEntry = true;
    this.#headerLength = 0;
    this.#skipped = Math.ceil(size / BLOCK_BYTES) * BLOCK_BYTES;
  }

  #field([from, to]: readonly [number, number]): string {
    return String.fromCharCode(...this.#header.subarray(from, to));
  }
}
