/**
 * Patches a Linux runtime so that it runs on kernels with 16 or 64 KiB memory pages (Raspberry Pi 5, some servers).
 *
 * `deno compile` places the program's data at the first 4 KiB boundary after the runtime's last segment. With larger
 * pages, that boundary is in the page in which the segment's zeroed memory (`.bss`) ends. The data then replaces that
 * page, and the program crashes at startup (denoland/deno#36282). {@linkcode endAtLargePage} extends the segment to
 * the next 64 KiB boundary, so that the data begins in a new page.
 */
import { ElfFile, PT, roundUp, type Segment } from "./elf_file.ts";

export const PAGE_BYTES_MAX = 0x10000;

/**
 * Enlarges the zeroed memory of the last loaded segment, so that the segment ends at a 64 KiB boundary.
 *
 * @param bytes a complete 64-bit little-endian ELF file. It is changed in place.
 * @throws {RangeError} if the file has another format or no loaded segment.
 */
export function endAtLargePage(bytes: Uint8Array): void {
  const elf = new ElfFile(bytes);
  const endOf = ({ address, memoryBytes }: Segment) => address + memoryBytes;
  const [last] = elf.segments(PT.LOAD).sort((a, b) => endOf(b) - endOf(a));
  if (last === undefined) throw new RangeError("the ELF file has no loadable segment");
  elf.setMemoryBytes(last, roundUp(endOf(last), PAGE_BYTES_MAX) - last.address);
}
