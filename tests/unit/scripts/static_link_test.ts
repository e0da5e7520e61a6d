/** What stops a static build. tests/static runs the result. */
import { ElfFile, PT } from "../../../scripts/build/executable/elf/elf_file.ts";
import { ARCHITECTURES } from "../../../scripts/build/executable/static/architectures.ts";
import {
  LOOKUP_NAMES,
  parseSymbols,
  resolveImports,
} from "../../../scripts/build/executable/static/imports.ts";
import { requireBaselineCpu } from "../../../scripts/build/executable/static/link.ts";
import { readImage } from "../../../scripts/build/executable/static/runtime_image.ts";
import { X64_LINUX } from "../../../scripts/build/targets.ts";
import { ROOT } from "../../../scripts/support/root.ts";
import { deepEqual, equal, ok, throws } from "../../support/assert.ts";
import { readdirSync } from "node:fs";

const [DYNAMIC, SYMBOLS, NAMES, RELOCATIONS, DATA, END] = [0x200, 0x300, 0x380, 0x400, 0x800, 0x900];
const [GLOB_DAT, RELATIVE, IRELATIVE] = [6, 8, 37];

/** Reads a tiny x86-64 runtime. Its symbol 1 is the import `read`, and each addend is 5. */
function imageWith(relocations: [address: number, type: number, symbol?: number][], extraTags = {}) {
  const file = new Uint8Array(END);
  const words = (at: number, values: number[]) => new BigInt64Array(file.buffer, at).set(values.map(BigInt));
  const segment = (
    type: number,
    flags: number,
    start: number,
    bytes: number,
    zeros = 0,
  ) => [type + flags * 2 ** 32, start, start, 0, bytes, bytes + zeros, 8];
  file.set([0x7f, 0x45, 0x4c, 0x46, 2, 1]);
  file.set([3], 0x10);
  file.set([64], 0x20);
  file.set([56, 0, 4], 0x36);
  words(64, [
    ...segment(PT.LOAD, 5, 0, DATA),
    ...segment(PT.LOAD, 6, DATA, END - DATA, 64),
    ...segment(PT.TLS, 4, DATA, 8),
    ...segment(PT.DYNAMIC, 4, DYNAMIC, 0x100),
  ]);
  const unused = [2, 12, 13, 23, 25, 26, 27, 28].flatMap((tag) => [tag, 0]);
  const tags = { 5: NAMES, 6: SYMBOLS, 7: RELOCATIONS, 8: relocations.length * 24, ...extraTags };
  words(DYNAMIC, [...unused, ...Object.entries(tags).flat().map(Number)]);
  file.set(new TextEncoder().encode("read"), NAMES);
  words(
    RELOCATIONS,
    relocations.flatMap(([address, type, symbol = 0]) => [address, type + symbol * 2 ** 32, 5]),
  );
  return readImage(new ElfFile(file), ARCHITECTURES[X64_LINUX], new Map([["read", "read"]]));
}

Deno.test("a static build turns each relocation into an address for the linker", () => {
  deepEqual(imageWith([[END - 8, RELATIVE], [DATA, GLOB_DAT, 1]]).patches, [
    { address: DATA, value: "read+5" },
    { address: END - 8, value: "runtime+5" },
  ]);
});

Deno.test("a static build stops at a relocation that is unknown or cannot be placed", () => {
  for (const addresses of [[DATA - 8], [END - 4], [END], [DATA, DATA], [DATA, DATA + 4]]) {
    throws(() => imageWith(addresses.map((address) => [address, RELATIVE])), /cannot be placed/);
  }
  throws(() => imageWith([[DATA, IRELATIVE, 1]]), /type 37 at 0x800 is not supported/);
  throws(() => imageWith([[DATA, GLOB_DAT]]), /not supported/);
  const DT_RELR = 36;
  throws(() => imageWith([], { [DT_RELR]: 0 }), /dynamic tag 0x24 is not supported/);
});

const GLIBC = parseSymbols(`
/lib/libc.so.6:
0010 T pthread_join@GLIBC_2.2.5
0010 T pthread_join@@GLIBC_2.34
0020 T exp@GLIBC_2.2.5
0030 T exp@@GLIBC_2.29
0040 T log@GLIBC_2.2.5
0050 T log@@GLIBC_2.99
0060 T realpath@GLIBC_2.2.5
0070 W realpath@@GLIBC_2.3`);

const resolve = (line: string) => [...resolveImports(parseSymbols(`     ${line}`), GLIBC).values()].join();

Deno.test("a static build accepts only current, identical or reviewed symbol versions", () => {
  equal(resolve("U realpath@GLIBC_2.3"), "realpath");
  equal(resolve("U pthread_join@GLIBC_2.2.5"), "pthread_join");
  equal(resolve("U exp@GLIBC_2.2.5"), "exp");
  for (const symbol of ["realpath@GLIBC_2.2.5", "log@GLIBC_2.2.5", "exp@GLIBC_2.99"]) {
    throws(() => resolve(`U ${symbol}`), { message: `imports.ts has no review of symbol version ${symbol}` });
  }
});

Deno.test("a static build accepts only reviewed weak symbols", () => {
  equal(resolve("w statx"), "statx");
  equal(resolve("w sdallocx"), "0");
  equal(resolve("U sdallocx"), "sdallocx");
  throws(() => resolve("w close_range"), /no review of weak symbol close_range/);
});

Deno.test("a static build refuses a glibc that may need more than baseline x86-64", () => {
  requireBaselineCpu("  Properties: x86 ISA needed: x86-64-baseline\n");
  for (const notes of ["x86 ISA needed: x86-64-baseline, x86-64-v2\n", ""]) {
    throws(() => requireBaselineCpu(notes), /may crash on older CPUs/);
  }
});

Deno.test("a static build links every function that the program loads with Deno.dlopen", async () => {
  const names: string[] = [];
  for (const file of readdirSync(`${ROOT}/lib`, { recursive: true }).filter((name) => name.endsWith(".ts"))) {
    for (
      const [, table] of Deno.readTextFileSync(`${ROOT}/lib/${file}`).matchAll(/\bdlopen\((?:\w+, (\w+)\))?/g)
    ) {
      const functions = (await import(`../../../lib/${file}`))[table];
      ok(functions, `${file} must export the functions that it passes to Deno.dlopen`);
      names.push(...Object.keys(functions));
    }
  }
  ok(names.includes("prlimit") && names.includes("sigaction"));
  deepEqual(names.filter((name) => !LOOKUP_NAMES.includes(name)), []);
});
