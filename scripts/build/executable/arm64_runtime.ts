/** Patches Deno's runtime for Linux arm64, so that executables also run on kernels with large memory pages. */
import { ARM64_LINUX } from "../targets.ts";
import { endAtLargePage } from "./elf/elf_pages.ts";

/**
 * Patches `denort` in place so that it also runs with large memory pages, and saves it.
 *
 * @param cache the directory for the patched runtime. It is created when needed.
 * @returns the patched runtime's path, for `DENORT_BIN`.
 */
export async function largePageRuntime(denort: Uint8Array, version: string, cache: string): Promise<string> {
  endAtLargePage(denort);
  const file = `${cache}/denort-${version}-${ARM64_LINUX}`;
  await Deno.mkdir(cache, { recursive: true });
  await Deno.writeFile(file, denort, { mode: 0o755 });
  return file;
}
