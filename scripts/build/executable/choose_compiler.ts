/** Prepares the compiler for the kind of build that the user asked for. */
import { dirname } from "node:path";
import { executableFor } from "../targets.ts";
import type { BuildPolicy, BuildRecord } from "./build_record.ts";
import { type Compile, compileExecutable, type Program, UnreachableRuntimeError } from "./compile.ts";
import { writeDenoWrapper } from "./deno_wrapper.ts";
import { linkStatically } from "./static/link.ts";
import { protectFromStrip } from "./static/strip_guard.ts";
import { Toolchain } from "./static/toolchain.ts";

export interface ChosenCompiler extends Pick<BuildRecord, "kind" | "fallbackCause"> {
  readonly compile: Compile;
}

/** Writes temporary files next to `program`, and leaves an earlier build untouched if it fails. */
export async function chooseCompiler(
  root: string,
  program: Program,
  target: string,
  { kind, mayFallBack }: BuildPolicy,
): Promise<ChosenCompiler> {
  const directory = dirname(program.entry);
  // Deno downloads a runtime only when it compiles something.
  const tryCompiler = (allowsFallback: boolean) =>
    compileExecutable(root, program, target, `${directory}/trial-${executableFor(target)}`, allowsFallback);
  switch (kind) {
    case "script":
      return { kind, compile: writeDenoWrapper };
    case "dynamic":
      return { kind, ...await tryCompiler(mayFallBack) };
    case "static": {
      const toolchain = await Toolchain.find(target);
      const { readRuntime, withRuntime, fallbackCause } = await tryCompiler(mayFallBack);
      const runtime = `${directory}/static-denort`;
      await Deno.writeFile(runtime, await linkStatically(await readRuntime(), toolchain));
      const compile: Compile = async (program, file) => {
        await withRuntime(runtime)(program, file);
        await protectFromStrip(file);
      };
      return { kind, compile, fallbackCause };
    }
    case "any":
      try {
        return { kind: "dynamic", ...await tryCompiler(false) };
      } catch (error) {
        // The script needs Bash.
        if (!(error instanceof UnreachableRuntimeError) || Deno.build.os === "windows") throw error;
        return { kind: "script", compile: writeDenoWrapper, fallbackCause: error.message };
      }
  }
}
