/**
 * Package builds often run `strip`, which rewrites a file from its sections. That loses the program that `deno compile`
 * has added, so the result crashes. `strip` refuses a file without sections, and the kernel doesn't need them.
 *
 * The dynamic executable must keep its sections, because `patchelf` needs them.
 */
import { ElfFile } from "../elf/elf_file.ts";

/** Changes only the ELF header. The table itself stays, because the runtime may find the program by its offset. */
export async function protectFromStrip(file: string): Promise<void> {
  const bytes = await Deno.readFile(file);
  new ElfFile(bytes).hideSections();
  await Deno.writeFile(file, bytes);
}
