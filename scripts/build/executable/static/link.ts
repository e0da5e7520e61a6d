/**
 * Turns Deno's dynamically linked runtime into a static one.
 *
 * The runtime is position-independent, so it lists every address that the dynamic loader must fill in. This module gives
 * the unchanged segments and that list to the ordinary linker, which resolves the addresses against the static glibc.
 */
import { ARM64_LINUX, X64_LINUX } from "../../targets.ts";
import { ElfFile, PT } from "../elf/elf_file.ts";
import { endAtLargePage } from "../elf/elf_pages.ts";
import { BuildError } from "../run.ts";
import { LOOKUP_NAMES, parseSymbols, resolveImports } from "./imports.ts";
import { assemblyOf, linkerScriptOf, RUNTIME_FILE } from "./linker_inputs.ts";
import { readImage } from "./runtime_image.ts";
import type { Toolchain } from "./toolchain.ts";

const GCC_OPTIONS = [
  "-O2",
  "-fPIE",
  "-static-pie",
  // The symbol table would name the compiler's temporary files, and the runtime's symbols are lost anyway.
  "-s",
  "-Wl,-z,text,-z,now,-z,separate-code,--build-id=none",
  // start.c replaces these internal functions of glibc.
  "-Wl,--wrap=__clone3,--wrap=__libc_dlopen_mode",
];

/** Older versions must load a library even to read /etc/hosts. */
const GLIBC_MIN = "2.34";

const USE_DEBIAN = "Build on Debian 12, for example in a container";

/**
 * @returns a static runtime for `DENORT_BIN`. The same runtime and toolchain always produce the same bytes.
 * @throws {BuildError} if the runtime or the C library has an unsupported feature.
 */
export async function linkStatically(runtime: Uint8Array, toolchain: Toolchain): Promise<Uint8Array> {
  const directory = await Deno.makeTempDir();
  try {
    await writeInputs(runtime, toolchain, directory);
    const sources = ["start.c", "hosts.c"].map((name) => `${import.meta.dirname}/${name}`);
    const inputs = [...sources, "runtime.s", "-Wl,-T,runtime.ld", "-lm"];
    await toolchain.run("gcc", [...GCC_OPTIONS, ...inputs, "-o", "linked"], directory);
    const linked = await Deno.readFile(`${directory}/linked`);
    if (toolchain.target === ARM64_LINUX) endAtLargePage(linked);
    if (toolchain.target === X64_LINUX) {
      requireBaselineCpu(await toolchain.run("readelf", ["--notes", "linked"], directory));
    }
    return linked;
  } catch (cause) {
    if (!(cause instanceof RangeError)) throw cause;
    throw new BuildError(
      `cannot link this runtime statically: ${cause.message}. ` +
        "Use Debian 12 and the README's Deno version, or add support in scripts/build/executable/static",
      { cause },
    );
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
}

async function writeInputs(runtime: Uint8Array, toolchain: Toolchain, directory: string): Promise<void> {
  const { architecture, target } = toolchain;
  const elf = new ElfFile(runtime);
  if (elf.machine !== architecture.machine || elf.segments(PT.INTERP).length === 0) {
    throw new BuildError(
      `the runtime is not a dynamic executable for ${target}. Correct or unset DENORT_BIN`,
    );
  }
  await Deno.writeFile(`${directory}/${RUNTIME_FILE}`, runtime);
  const image = readImage(elf, architecture, await importsOf(`${directory}/${RUNTIME_FILE}`, toolchain));
  await Deno.writeTextFile(`${directory}/runtime.s`, assemblyOf(image, LOOKUP_NAMES));
  await Deno.writeTextFile(`${directory}/runtime.ld`, linkerScriptOf(image, architecture));
}

async function importsOf(runtime: string, toolchain: Toolchain): Promise<Map<string, string>> {
  const symbols = async (...args: string[]) =>
    parseSymbols(await toolchain.run("nm", ["--dynamic", ...args]));
  const names = ["libc.so.6", "libm.so.6", "libgcc_s.so.1", toolchain.architecture.loader];
  const libraries = await Promise.all(names.map((name) => toolchain.library(name)));
  const exports = await symbols("--defined-only", ...libraries);
  if (!exports.some(({ version }) => version === `GLIBC_${GLIBC_MIN}`)) {
    throw new BuildError(`a static build needs glibc ${GLIBC_MIN} or later. ${USE_DEBIAN}`);
  }
  return resolveImports(await symbols("--undefined-only", runtime), exports);
}

/**
 * Some distributions compile glibc for newer CPUs. It links without a warning, but the result crashes on older ones.
 * @param notes the output of `readelf --notes`.
 */
export function requireBaselineCpu(notes: string): void {
  const needed = /x86 ISA needed: (.*)/.exec(notes)?.[1] ?? "an unknown instruction set";
  if (needed === "x86-64-baseline") return;
  throw new BuildError(`this machine's glibc needs ${needed}, so it may crash on older CPUs. ${USE_DEBIAN}`);
}
