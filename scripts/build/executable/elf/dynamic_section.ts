/** Reads the work that an ELF file leaves to the dynamic loader. The names and offsets are those in elf(5). */
import { type ElfFile, PT } from "./elf_file.ts";

/** The known values of `d_tag`. Any other tag could describe work that this module would overlook. */
const DT = {
  PLTRELSZ: 2,
  STRTAB: 5,
  SYMTAB: 6,
  RELA: 7,
  RELASZ: 8,
  INIT: 12,
  FINI: 13,
  JMPREL: 23,
  INIT_ARRAY: 25,
  FINI_ARRAY: 26,
  INIT_ARRAYSZ: 27,
  FINI_ARRAYSZ: 28,
  // The remaining tags only help the loader to find libraries and symbols.
  NEEDED: 1,
  PLTGOT: 3,
  HASH: 4,
  RELAENT: 9,
  STRSZ: 10,
  SYMENT: 11,
  PLTREL: 20,
  DEBUG: 21,
  FLAGS: 30,
  GNU_HASH: 0x6ffffef5,
  VERSYM: 0x6ffffff0,
  RELACOUNT: 0x6ffffff9,
  FLAGS_1: 0x6ffffffb,
  VERNEED: 0x6ffffffe,
  VERNEEDNUM: 0x6fffffff,
} as const;
type TagName = keyof typeof DT;

const TAG_BYTES = 16;
const SYMBOL_BYTES = 24;
const RELOCATION_BYTES = 24;
const SHN_UNDEF = 0;

/** A word of memory that the loader fills in. */
export interface Relocation {
  readonly address: number;
  /** The meaning of this number depends on the CPU architecture. */
  readonly type: number;
  /** Undefined unless the relocation refers to a library's symbol. */
  readonly importedName: string | undefined;
  readonly addend: number;
}

export class DynamicSection {
  readonly #elf: ElfFile;
  readonly #tags = new Map<number, number>();

  /** @throws {RangeError} if the section is missing or has an unknown tag. */
  constructor(elf: ElfFile) {
    this.#elf = elf;
    const [segment] = elf.segments(PT.DYNAMIC);
    if (segment === undefined) throw new RangeError("the file is not dynamically linked");
    const known = new Set<number>(Object.values(DT));
    for (let at = segment.offset; elf.i64(at) !== 0; at += TAG_BYTES) {
      const tag = elf.i64(at);
      if (!known.has(tag)) throw new RangeError(`dynamic tag 0x${tag.toString(16)} is not supported`);
      this.#tags.set(tag, elf.i64(at + 8));
    }
  }

  /** @throws {RangeError} if the tag is missing. */
  value(name: TagName): number {
    const value = this.#tags.get(DT[name]);
    if (value === undefined) throw new RangeError(`dynamic tag DT_${name} is missing`);
    return value;
  }

  /** @returns all relocations, sorted by address. */
  relocations(): Relocation[] {
    return [...this.#table("RELA", "RELASZ"), ...this.#table("JMPREL", "PLTRELSZ")]
      .sort((a, b) => a.address - b.address);
  }

  #table(start: TagName, size: TagName): Relocation[] {
    const elf = this.#elf;
    const table = elf.offsetOf(this.value(start));
    return Array.from({ length: this.value(size) / RELOCATION_BYTES }, (_, index) => {
      const at = table + index * RELOCATION_BYTES;
      return {
        address: elf.i64(at),
        type: elf.u32(at + 8),
        importedName: this.#importedName(elf.u32(at + 12)),
        addend: elf.i64(at + 16),
      };
    });
  }

  #importedName(symbolIndex: number): string | undefined {
    if (symbolIndex === 0) return undefined;
    const elf = this.#elf;
    const symbol = elf.offsetOf(this.value("SYMTAB")) + symbolIndex * SYMBOL_BYTES;
    if (elf.u16(symbol + 6) !== SHN_UNDEF) return undefined;
    return elf.text(elf.offsetOf(this.value("STRTAB")) + elf.u32(symbol));
  }
}
