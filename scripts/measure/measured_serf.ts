/** Chooses the executable that the measuring tools run. */
import { existing, isScript } from "../../tests/lab/binaries.ts";

/**
 * @returns `$SERF_BINARY`, which may be a script, or else `dist/serf`.
 * @throws {Error} if the file is missing, or if `dist/serf` is a script, whose figures would be misleading.
 */
export function measuredSerf(root: string, chosen: string | undefined = Deno.env.get("SERF_BINARY")): string {
  if (chosen) {
    if (existing(chosen) === undefined) throw new Error(`${chosen} is missing. Correct or unset SERF_BINARY`);
    return chosen;
  }
  const built = existing(`${root}/dist/serf`);
  if (built === undefined) throw new Error("dist/serf is missing. Run 'deno task build'");
  if (isScript(built)) {
    throw new Error(
      "dist/serf is a script, not a compiled executable. Run 'deno task build', or set SERF_BINARY to measure the script",
    );
  }
  return built;
}
