import { zipSync } from "fflate";
import { equal, throws } from "../../support/assert.ts";
import { largePageRuntime } from "../../../scripts/build/executable/arm64_runtime.ts";
import { downloadedRuntime } from "../../../scripts/build/executable/original_runtime.ts";
import { ARM64_LINUX } from "../../../scripts/build/targets.ts";
import { endAtLargePage } from "../../../scripts/build/executable/elf/elf_pages.ts";

const LOAD = 1;
const NOTE = 4;

/** An ELF64 file that has only a header and program headers. */
function elf(segments: readonly { type: number; start: number; bytes: number }[]): Uint8Array {
  const file = new Uint8Array(64 + 56 * segments.length);
  const view = new DataView(file.buffer);
  file.set([0x7f, 0x45, 0x4c, 0x46, 2, 1, 1]);
  view.setBigUint64(0x20, 64n, true);
  view.setUint16(0x36, 56, true);
  view.setUint16(0x38, segments.length, true);
  segments.forEach(({ type, start, bytes }, index) => {
    const at = 64 + 56 * index;
    view.setUint32(at, type, true);
    view.setBigUint64(at + 0x10, BigInt(start), true);
    view.setBigUint64(at + 0x28, BigInt(bytes), true);
  });
  return file;
}

Deno.test("endAtLargePage() moves only the end of the last segment, to a 64 KiB boundary", () => {
  // The segments of Deno 2.9.6 for Linux arm64.
  const before = [
    { type: LOAD, start: 0x51a33b0, bytes: 0x25cc50 },
    { type: LOAD, start: 0x540f4d8, bytes: 0x76320 },
    { type: NOTE, start: 0x7fffffff, bytes: 0x44 },
  ];
  const after = before.with(1, { type: LOAD, start: 0x540f4d8, bytes: 0x5490000 - 0x540f4d8 });
  const file = elf(before);
  endAtLargePage(file);
  equal(file.toString(), elf(after).toString());
  endAtLargePage(file);
  equal(file.toString(), elf(after).toString(), "the second time there is nothing to do");
});

Deno.test("endAtLargePage() refuses truncated files, files without segments and other formats", () => {
  const whole = elf([{ type: LOAD, start: 0, bytes: 5 }]);
  for (const bad of [new Uint8Array(0), whole.map((byte) => byte ^ 1), whole.slice(0, 100), elf([])]) {
    throws(() => endAtLargePage(bad), RangeError);
  }
});

Deno.test("largePageRuntime() applies endAtLargePage() to the runtime that Deno has downloaded", async () => {
  const directory = await Deno.makeTempDir();
  try {
    const downloads = `${directory}/deno/dl/release/v2.9.6`;
    const runtime = elf([{ type: LOAD, start: 0x1000, bytes: 5 }]);
    await Deno.mkdir(downloads, { recursive: true });
    await Deno.writeFile(`${downloads}/denort-${ARM64_LINUX}.zip`, zipSync({ denort: runtime }));
    const downloaded = await downloadedRuntime(`${directory}/deno`, "2.9.6", ARM64_LINUX);
    const file = await largePageRuntime(downloaded, "2.9.6", `${directory}/cache`);
    endAtLargePage(runtime);
    equal((await Deno.readFile(file)).toString(), runtime.toString());
  } finally {
    await Deno.remove(directory, { recursive: true });
  }
});
