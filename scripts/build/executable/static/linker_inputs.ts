/** Generates the assembly file and the linker script that embed the runtime in a static executable. */
import { covers, roundUp, type Segment } from "../elf/elf_file.ts";
import { PAGE_BYTES_MAX } from "../elf/elf_pages.ts";
import type { Architecture } from "./architectures.ts";
import { type Patch, type RuntimeImage, TLS_ALIGNMENT_MAX, WORD_BYTES } from "./runtime_image.ts";

/** The assembler reads the original runtime from this file in its working directory. */
export const RUNTIME_FILE = "denort";

/** The name of an ELF note in the executable's first 4 KiB. install.sh uses it to recognize a static build. */
export const STATIC_MARK = "serf-static";

/** On arm64, the thread pointer is followed by a control block of this size, and then by the TLS. */
const CONTROL_BLOCK_BYTES = 16;

/** @param lookupNames the functions that start.c's `dlsym` can find. */
export function assemblyOf({ loaded, tls, patches }: RuntimeImage, lookupNames: readonly string[]): string {
  const flagsOf = (segment: Segment) => `a${segment.isWritable ? "w" : ""}${segment.isExecutable ? "x" : ""}`;
  return [
    ...loaded.flatMap((segment, index) => [
      `.section .runtime${index},"${flagsOf(segment)}",%progbits`,
      ...index === 0 ? ["runtime:"] : [],
      contentsOf(segment, patches),
    ]),
    `.section .runtime_tls,"awT",%progbits`,
    contentsOf(tls, patches),
    `.balign ${tls.alignment}`,
    lookupTable(lookupNames),
    `.section .note.serf,"a",%note\n.long ${
      STATIC_MARK.length + 1
    }, 0, 0\n.asciz "${STATIC_MARK}"\n.balign 4`,
    // Without this section, the linker would make the stack executable.
    `.section .note.GNU-stack,"",%progbits\n`,
  ].join("\n");
}

/** Copies a segment from the original file, except for the patched words. */
function contentsOf(segment: Segment, patches: readonly Patch[]): string {
  const lines: string[] = [];
  let done = 0;
  const copyUpTo = (end: number) => {
    if (end > done) lines.push(`.incbin "${RUNTIME_FILE}",${segment.offset + done},${end - done}`);
  };
  for (const { address, value } of patches.filter(({ address }) => covers(segment, address))) {
    copyUpTo(address - segment.address);
    lines.push(`.quad ${value}`);
    done = address - segment.address + WORD_BYTES;
  }
  copyUpTo(segment.fileBytes);
  lines.push(`.fill ${segment.memoryBytes - segment.fileBytes}`);
  return lines.join("\n");
}

function lookupTable(names: readonly string[]): string {
  return [
    ".section .rodata",
    ...names.map((name) => `.Lname_${name}: .asciz "${name}"`),
    `.section .data.rel.ro,"aw"\n.balign ${WORD_BYTES}\n.globl lookup_table\nlookup_table:`,
    ...names.map((name) => `.quad .Lname_${name}, ${name}`),
    ".quad 0, 0",
  ].join("\n");
}

/** Keeps {@linkcode STATIC_MARK} in the first 4 KiB. By default, binutils 2.44 puts notes after the read-only data. */
const NOTES_SCRIPT = `SECTIONS {
  .note.gnu.property : { *(.note.gnu.property) }
  .note.ABI-tag : { *(.note.ABI-tag) }
  .note.serf : { *(.note.serf) }
} INSERT AFTER .note.gnu.build-id;`;

/** Puts the runtime after the C library. Its segments keep their distances, because its code uses relative addresses. */
export function linkerScriptOf({ loaded, tls, landmarks }: RuntimeImage, { tlsSide }: Architecture): string {
  const at = (address: number) => `ADDR(.runtime0) + ${address}`;
  return [
    NOTES_SCRIPT,
    tlsScript(tls, tlsSide),
    "SECTIONS {",
    ...loaded.map(({ address }, i) =>
      `.runtime${i} ${i === 0 ? `ALIGN(${PAGE_BYTES_MAX})` : at(address)} : { *(.runtime${i}) }`
    ),
    ...Object.entries(landmarks).map(([name, address]) => `${name} = ${at(address)};`),
    "} INSERT AFTER .bss;\n",
  ].join("\n");
}

/**
 * The runtime's code finds its thread-local variables at fixed offsets from the thread pointer. Its block must therefore
 * be next to that pointer, without any padding in between, and the C library's block goes on the far side.
 */
function tlsScript({ memoryBytes, alignment }: Segment, side: Architecture["tlsSide"]): string {
  const runtime = "KEEP(*(.runtime_tls))";
  const libc = "*(.tdata .tdata.* .tbss .tbss.* .tcommon)";
  const script = (align: number, contents: string, condition: string) =>
    `SECTIONS { .tdata : ALIGN(${align}) { ${contents} } } INSERT BEFORE .preinit_array;\n` +
    `ASSERT(${condition}, "the runtime's thread-local storage is misplaced");`;
  if (side === "above") {
    const start = Math.max(CONTROL_BLOCK_BYTES, alignment);
    return script(alignment, `${runtime} ${libc}`, `ALIGNOF(.tdata) <= ${start}`);
  }
  const padding = roundUp(memoryBytes, TLS_ALIGNMENT_MAX) - roundUp(memoryBytes, alignment);
  return script(
    TLS_ALIGNMENT_MAX,
    `${libc} . = ALIGN(${TLS_ALIGNMENT_MAX}) + ${padding}; ${runtime}`,
    "SIZEOF(.tdata) % ALIGNOF(.tdata) == 0",
  );
}
