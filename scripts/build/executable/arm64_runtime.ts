/** Changes Deno's runtime for Linux arm64, so that executables also run on kernels with large memory pages. */
import { unzipSync } from "fflate";
import { endAtLargePage } from "./elf_pages.ts";

/** Linux on arm64: the only Linux target on which kernels can have memory pages of 16 or 64 KiB. */
export const ARM64_LINUX = "aarch64-unknown-linux-gnu";

/**
 * Copies Deno's runtime for Linux arm64 and changes the copy, so that it also runs with large memory pages.
 *
 * @param denoDirectory Deno's cache directory. `deno compile` has put the downloaded runtime there.
 * @param version the version of the Deno that downloaded the runtime.
 * @param cache the directory for the changed runtime. It is created when needed.
 * @returns the path of the changed runtime. `deno compile` reads it from the variable `DENORT_BIN`.
 * @throws {Error} when `denoDirectory` has no runtime of this version.
 */
export async function largePageRuntime(
  denoDirectory: string,
  version: string,
  cache: string,
): Promise<string> {
  const archive = `${denoDirectory}/dl/release/v${version}/denort-${ARM64_LINUX}.zip`;
  const { denort } = unzipSync(await Deno.readFile(archive));
  if (denort === undefined) throw new Error(`${archive} has no file denort`);
  endAtLargePage(denort);
  const file = `${cache}/denort-${version}-${ARM64_LINUX}`;
  await Deno.mkdir(cache, { recursive: true });
  await Deno.writeFile(file, denort, { mode: 0o755 });
  return file;
}
