/** Finds the unmodified runtime (`denort`) that `deno compile` uses. */
import { unzipSync } from "fflate";
import { run } from "./run.ts";

/** Reads the runtime in `DENORT_BIN`, or else the runtime that an earlier compilation downloaded. */
export async function originalRuntime(root: string, target: string): Promise<Uint8Array> {
  const ownRuntime = Deno.env.get("DENORT_BIN");
  if (ownRuntime) return await Deno.readFile(ownRuntime);
  const { text } = await run(root, Deno.execPath(), ["info", "--quiet", "--json"]);
  const { denoDir } = JSON.parse(text) as { denoDir: string };
  return await downloadedRuntime(denoDir, Deno.version.deno, target);
}

/**
 * Reads a Linux runtime from Deno's cache directory.
 * @throws {Error} if the directory has no runtime for this Deno version and target.
 */
export async function downloadedRuntime(
  denoDirectory: string,
  version: string,
  target: string,
): Promise<Uint8Array> {
  const archive = `${denoDirectory}/dl/release/v${version}/denort-${target}.zip`;
  const { denort } = unzipSync(await Deno.readFile(archive));
  if (denort === undefined) throw new Error(`no denort file found in ${archive}`);
  return denort;
}
