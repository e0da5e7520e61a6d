/**
 * Prints the version of the Deno runtime in a compiled executable.
 *
 *     deno run --allow-read scripts/check/runtime_version.ts FILE
 */

/** Finds the runtime's default user agent. A similar string has the version of an internal crate, which starts with 0. */
export function runtimeVersion(executable: Uint8Array): string {
  const version = /Deno\/([1-9]\d*\.\d+\.\d+)/.exec(new TextDecoder("latin1").decode(executable))?.[1];
  if (version === undefined) throw new Error("No Deno runtime found in the file. Pass a compiled executable");
  return version;
}

if (import.meta.main) console.log(runtimeVersion(Deno.readFileSync(Deno.args[0]!)));
