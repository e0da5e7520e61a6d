/**
 * Changes a runtime for Linux, so that it runs on kernels with memory pages of 16 or 64 KiB (Raspberry Pi 5, some
 * servers).
 *
 * `deno compile` places the program's data at the first 4 KiB boundary after the runtime's last segment. With larger
 * pages, that boundary is in the page in which the segment's zeroed memory (`.bss`) ends. The data then replaces that
 * page, and the program crashes at its start (denoland/deno#36282). So {@linkcode endAtLargePage} extends the segment
 * to the next 64 KiB boundary. Then the data begins in a new page.
 *
 * ```
 * ELF64 header        0x00 magic  0x04 class (2: 64 bit)  0x05 order (1: little endian)
 *                     0x20 e_phoff u64  0x36 e_phentsize u16  0x38 e_phnum u16
 * program header      0x00 p_type u32 (1: PT_LOAD)  0x10 p_vaddr u64  0x28 p_memsz u64
 * ```
 */
const PAGE_BYTES_MAX = 0x10000n;
const PT_LOAD = 1;
const HEADER_BYTES = 64;
const PROGRAM_HEADER_BYTES = 56;

/**
 * Enlarges the zeroed memory of the last loaded segment, so that the segment ends at a 64 KiB boundary.
 *
 * @param elf a complete 64-bit little-endian ELF file. It is changed in place.
 * @throws {RangeError} when `elf` has another format or no loaded segment.
 */
export function endAtLargePage(elf: Uint8Array): void {
  const view = new DataView(elf.buffer, elf.byteOffset, elf.byteLength);
  if (elf.length < HEADER_BYTES || view.getUint32(0) !== 0x7f454c46 || view.getUint16(4) !== 0x0201) {
    throw new RangeError("not a 64-bit little-endian ELF file");
  }
  const table = Number(view.getBigUint64(0x20, true));
  const entryBytes = view.getUint16(0x36, true);
  const count = view.getUint16(0x38, true);
  if (entryBytes < PROGRAM_HEADER_BYTES || table + count * entryBytes > elf.length) {
    throw new RangeError("the ELF file's program headers are truncated");
  }
  let last: { start: bigint; end: bigint; at: number } | undefined;
  for (let at = table; at < table + count * entryBytes; at += entryBytes) {
    if (view.getUint32(at, true) !== PT_LOAD) continue;
    const start = view.getBigUint64(at + 0x10, true);
    const end = start + view.getBigUint64(at + 0x28, true);
    if (last === undefined || end > last.end) last = { start, end, at };
  }
  if (last === undefined) throw new RangeError("the ELF file has no loadable segment");
  const end = (last.end + PAGE_BYTES_MAX - 1n) / PAGE_BYTES_MAX * PAGE_BYTES_MAX;
  view.setBigUint64(last.at + 0x28, end - last.start, true);
}
