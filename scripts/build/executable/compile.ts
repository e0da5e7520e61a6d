/**
 * Compiles a bundle to an executable. The executable contains a runtime, which comes from Deno's server or from npm.
 */
import { dirname } from "node:path";
import { ARM64_LINUX, X64_LINUX } from "../targets.ts";
import { largePageRuntime } from "./arm64_runtime.ts";
import { FALLBACK_DENO, obtainFallbackRuntime } from "./denort.ts";
import { originalRuntime } from "./original_runtime.ts";
import { BuildError, run } from "./run.ts";

const FALLBACK_TARGET = X64_LINUX;

/**
 * These V8 flags reduce the memory of an agent:
 * - The space for new objects grows to 4 MiB, not to 16 MiB. With 1 MiB, a flood of events takes a quarter more CPU
 *   time, and 8 MiB are no faster than 4.
 * - V8 collects garbage when the heap has grown by half. By default, it waits longer.
 * - `--expose-gc` lets lib/daemon/idle_collector.ts start a collection when the agent is idle.
 *
 * Other flags do not help: `--optimize-for-size` makes the most frequent operations 20 to 40 % slower, and `--max-opt`
 * saves no memory. No further flag saves CPU time in a flood of events. Higher values of `--invocation-count-for-maglev`
 * and `-turbofan` save up to a tenth of the CPU time of a transfer, but make events, pings and RPC cost about a seventh
 * more. `--no-memory-reducer` saves a sixth of the CPU time of an agent's first 45 s, but leaves it with a tenth more
 * memory, and up to 30 % more in a very large cluster.
 */
const MEMORY_FLAGS = [
  "--max-semi-space-size=4",
  "--no-parallel-scavenge",
  "--heap-growing-percent=50",
  "--expose-gc",
];

/**
 * The options with which Deno runs the program. `deno compile` stores them in the executable.
 *
 * With less than `--allow-all`, Deno refuses paths in /dev and /proc, such as /dev/log and /dev/stdin. A shorter list
 * would protect nothing, because the program must be allowed to run any handler.
 *
 * `--no-code-cache` turns off Deno's own code cache. Its file has a predictable name in a directory that every user can
 * write to. So any user could put code there, and an agent that runs as root would execute it. The executable contains
 * its own code cache: code_cache.ts.
 */
export const RUNTIME_OPTIONS: readonly string[] = [
  "--allow-all",
  "--no-check",
  "--no-lock",
  "--no-npm",
  "--no-config",
  "--no-code-cache",
  "--unstable-net",
  `--v8-flags=${MEMORY_FLAGS.join()}`,
];

/** The files of a bundle that an executable contains. */
export interface Program {
  /** The main file. */
  readonly entry: string;
  /** The files that the program reads at run time, in `import.meta.dirname`. */
  readonly included: readonly string[];
  /** Extra V8 flags, in addition to those in {@linkcode RUNTIME_OPTIONS}. */
  readonly v8Flags?: readonly string[];
}

/** @returns the options with which Deno runs `program`. */
export function optionsOf({ v8Flags = [] }: Program): string[] {
  return RUNTIME_OPTIONS.map((option) =>
    option.startsWith("--v8-flags=") ? [option, ...v8Flags].join() : option
  );
}

/** Makes the executable file `file`, which runs `program`. */
export type Compile = (program: Program, file: string) => Promise<void>;

export interface Compiler {
  readonly compile: Compile;
  /** Why Deno's runtime could not be downloaded, if `compile` uses the fallback runtime. */
  readonly fallbackCause?: string;
  /** Reads the runtime that `compile` uses. Only for Linux targets. */
  readonly readRuntime: () => Promise<Uint8Array>;
  /** Compiles with the same Deno version, but with the modified runtime at `path`. */
  readonly withRuntime: (path: string) => Compile;
}

/** The runtime for a target cannot be downloaded on this machine. */
export class UnreachableRuntimeError extends BuildError {
  override readonly name = "UnreachableRuntimeError";
}

function compileArguments(program: Program, target: string, file: string): string[] {
  return [
    "compile",
    "--quiet",
    ...optionsOf(program),
    ...program.included.flatMap((path) => ["--include", path]),
    "--target",
    target,
    "--output",
    file,
    program.entry,
  ];
}

/** @returns a one-line reason why `deno compile` could not download its runtime, or undefined for any other failure. */
export function downloadFailure(output: string): string | undefined {
  // An interrupted download is reported without its URL.
  const chain = /Setting up base binary\.\n((?:.+\n?)+)/.exec(output)?.[1];
  if (chain === undefined) return /^.*\/denort-\S+\.zip.*/m.exec(output)?.[0].trim();
  const causes = chain.trim().split("\n").map((line) => line.trim().replace(/^\d+: /, ""));
  return causes.reduce((text, cause) => text.includes(cause) ? text : `${text}: ${cause}`);
}

/** @param deno the command line that starts Deno. */
function compilerFor(
  root: string,
  target: string,
  env: Record<string, string> = {},
  deno: readonly string[] = [Deno.execPath()],
): Compile {
  return async (program, file) => {
    await settleTimes(dirname(program.entry));
    const outcome = await run(
      root,
      deno[0]!,
      [...deno.slice(1), ...compileArguments(program, target, file)],
      env,
    );
    if (!outcome.ok) throw new BuildError(`'${deno.join(" ")} compile' failed:\n${outcome.text}`);
  };
}

function ownCompiler(root: string, target: string): Compiler {
  return {
    compile: compilerFor(root, target),
    readRuntime: () => originalRuntime(root, target),
    withRuntime: (path) => compilerFor(root, target, { DENORT_BIN: path }),
  };
}

async function fallbackCompiler(root: string, fallbackCause: string): Promise<Compiler> {
  const runtime = await obtainFallbackRuntime(`${root}/.cache`);
  const withRuntime = (path: string) => {
    // By default, Deno 2.4 trusts only its built-in certificate authorities.
    const env = { DENORT_BIN: path, DENO_TLS_CA_STORE: "system" };
    return compilerFor(root, FALLBACK_TARGET, env, ["npx", "-y", `deno@${FALLBACK_DENO}`]);
  };
  return {
    compile: withRuntime(runtime),
    readRuntime: () => Deno.readFile(runtime),
    withRuntime,
    fallbackCause,
  };
}

/**
 * Returns a compiler for Linux arm64 kernels with large memory pages. It uses a patched copy of the runtime in
 * `DENORT_BIN`, or of the runtime that an earlier compilation downloaded.
 */
export async function largePageCompiler(root: string): Promise<Compile> {
  const { readRuntime, withRuntime } = ownCompiler(root, ARM64_LINUX);
  return withRuntime(await largePageRuntime(await readRuntime(), Deno.version.deno, `${root}/.cache`));
}

/** Gives all files the same modification time. The executable embeds these times, so this keeps builds reproducible. */
async function settleTimes(directory: string): Promise<void> {
  for await (const { name } of Deno.readDir(directory)) await Deno.utime(`${directory}/${name}`, 0, 0);
}

/**
 * Compiles one JavaScript file and all files that it imports.
 *
 * @param root the project's directory. Its subdirectory `.cache` keeps the fallback runtime.
 * @param program the modification times of all files in its directory are changed.
 * @param mayFallBack true if the fallback runtime is allowed. It belongs to another version of Deno.
 * @returns a compiler with the same runtime, so that a build never mixes runtimes if an outage ends halfway through.
 * @throws {BuildError} if the compilation or the fallback fails.
 * @throws {UnreachableRuntimeError} if Deno cannot download the runtime, and no fallback is allowed for the target.
 */
export async function compileExecutable(
  root: string,
  program: Program,
  target: string,
  file: string,
  mayFallBack: boolean,
): Promise<Compiler> {
  let fallbackCause: string | undefined;
  try {
    const compiler = ownCompiler(root, target);
    await compiler.compile(program, file);
    return compiler;
  } catch (error) {
    fallbackCause = downloadFailure((error as Error).message);
    if (fallbackCause === undefined) throw error;
  }
  const failure = `could not download Deno's runtime for ${target}: ${fallbackCause}`;
  if (target !== FALLBACK_TARGET || !mayFallBack) {
    throw new UnreachableRuntimeError(`${failure}. Check your network and proxy settings, and try again`);
  }
  try {
    const compiler = await fallbackCompiler(root, fallbackCause);
    await compiler.compile(program, file);
    return compiler;
  } catch (cause) {
    throw new BuildError(`${failure}\nThe fallback also failed: ${(cause as Error).message}`, { cause });
  }
}
