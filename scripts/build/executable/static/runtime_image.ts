/** Describes the runtime as the dynamic loader would put it in memory, and rejects whatever the linker cannot reproduce. */
import { DynamicSection, type Relocation } from "../elf/dynamic_section.ts";
import { covers, type ElfFile, PT, type Segment } from "../elf/elf_file.ts";
import type { Architecture } from "./architectures.ts";

export const WORD_BYTES = 8;
/** The largest supported alignment of thread-local storage (TLS), in bytes. */
export const TLS_ALIGNMENT_MAX = 64;

/** A word that the linker must fill in. */
export interface Patch {
  readonly address: number;
  /** An assembler expression. The symbol `runtime` stands for the runtime's load address. */
  readonly value: string;
}

export interface RuntimeImage {
  /** The first segment starts at address 0. */
  readonly loaded: readonly Segment[];
  readonly tls: Segment;
  /** Sorted by address. */
  readonly patches: readonly Patch[];
  /** The addresses that start.c needs, by symbol name. */
  readonly landmarks: Readonly<Record<string, number>>;
}

/**
 * @param imports an assembler expression for each import.
 * @throws {RangeError} if the runtime uses an unsupported feature.
 */
export function readImage(
  elf: ElfFile,
  architecture: Architecture,
  imports: ReadonlyMap<string, string>,
): RuntimeImage {
  const loaded = elf.segments(PT.LOAD);
  if (!elf.isPositionIndependent || loaded[0]?.address !== 0) {
    throw new RangeError("it is not position-independent");
  }
  const [tls] = elf.segments(PT.TLS);
  if (tls === undefined || tls.alignment > TLS_ALIGNMENT_MAX || tls.address % tls.alignment !== 0) {
    throw new RangeError("its thread-local storage is missing or has an unsupported alignment");
  }
  const dynamic = new DynamicSection(elf);
  const patches = dynamic.relocations().map((each) => patchOf(each, architecture, imports));
  checkPlacement(patches, loaded);
  return { loaded, tls, patches, landmarks: landmarksOf(elf, dynamic) };
}

function patchOf(
  { address, type, importedName = "", addend }: Relocation,
  { relativeType, symbolTypes }: Architecture,
  imports: ReadonlyMap<string, string>,
): Patch {
  if (type === relativeType) return { address, value: `runtime+${addend}` };
  const symbol = imports.get(importedName);
  if (symbolTypes.includes(type) && symbol !== undefined) return { address, value: `${symbol}+${addend}` };
  throw new RangeError(`the relocation of type ${type} at 0x${address.toString(16)} is not supported`);
}

/** Each patch must replace a whole word of writable data, and must not overlap another patch. */
function checkPlacement(patches: readonly Patch[], loaded: readonly Segment[]): void {
  let free = 0;
  for (const { address } of patches) {
    if (address < free || !loaded.some((each) => each.isWritable && covers(each, address, WORD_BYTES))) {
      throw new RangeError(`the relocation at 0x${address.toString(16)} cannot be placed`);
    }
    free = address + WORD_BYTES;
  }
}

function landmarksOf(elf: ElfFile, dynamic: DynamicSection): Record<string, number> {
  // This range becomes read-only after relocation. Deno 2.9.6 has none.
  const [relro = { address: 0, memoryBytes: 0 }] = elf.segments(PT.GNU_RELRO);
  return {
    runtime_entry: elf.entryAddress,
    runtime_init: dynamic.value("INIT"),
    runtime_init_array: dynamic.value("INIT_ARRAY"),
    runtime_init_array_end: dynamic.value("INIT_ARRAY") + dynamic.value("INIT_ARRAYSZ"),
    runtime_fini: dynamic.value("FINI"),
    runtime_fini_array: dynamic.value("FINI_ARRAY"),
    runtime_fini_array_end: dynamic.value("FINI_ARRAY") + dynamic.value("FINI_ARRAYSZ"),
    runtime_relro: relro.address,
    runtime_relro_end: relro.address + relro.memoryBytes,
  };
}
