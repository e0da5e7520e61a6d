/** Changes Deno's runtime for Linux arm64, so that executables also run on kernels with large memory pages. */
import { unzipSync } from "fflate";
import { endAtLargePage } from "./elf_pages.ts";

/** Linux on arm64: the only Linux target on which kernels can have memory pages of 16 or 64 KiB. */
export const ARM64_LINUX = "aarch64-unknown-linux-gnu";

/**
 * Reads the Linux arm64 runtime that `deno compile` downloaded.
 *
 * @param denoDirectory Deno's cache directory.
 * @throws {Error} if the directory has no runtime for this Deno version.
 */
export async function downloadedRuntime(denoDirectory: string, version: string): Promise<Uint8Array> {
  const archive = `${denoDirectory}/dl/release/v${version}/denort-${ARM64_LINUX}.zip`;
  const { denort } = unzipSync(await Deno.readFile(archive));
  if (denort === undefined) throw new Error(`no denort file found in ${archive}`);
  return denort;
}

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
