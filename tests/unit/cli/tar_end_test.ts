/** An archive counts as cut at every point before its end marker, and as whole from there on. */
import { TarEnd } from "../../../lib/cli/deploy/tar_end.ts";
import { concatBytes } from "../../../lib/base/bytes.ts";
import { equal } from "../../support/assert.ts";

const bytesOf = (text: string) => Uint8Array.from(text, (char) => char.charCodeAt(0));

/** @param fields texts by their offsets. */
function block(fields: Record<number, string> = {}): Uint8Array {
  const bytes = new Uint8Array(512);
  for (const [offset, text] of Object.entries(fields)) bytes.set(bytesOf(text), Number(offset));
  return bytes;
}

function header(type: string, size: number, more: Record<number, string> = {}): Uint8Array {
  const bytes = block({
    0: "name",
    124: size.toString(8),
    148: " ".repeat(8),
    156: type,
    257: "ustar",
    ...more,
  });
  bytes.set(bytesOf(`${bytes.reduce((sum, byte) => sum + byte, 0).toString(8)}\0`), 148);
  return bytes;
}

function pax(records: string): Uint8Array[] {
  return [header("x", records.length), block({ 0: records })];
}

/** Its data looks like an end marker. */
const FILE = [header("0", 513), block(), block()];
const NO_MAGIC = { 257: "\0".repeat(5) };

const ENTRIES: Readonly<Record<string, readonly Uint8Array[]>> = {
  "a sparse file": [header("S", 512), block()],
  "a sparse file with a long map": [
    header("S", 512, { 482: "\x01" }),
    block({ 504: "\x01" }),
    block({ 0: "1" }),
    block(),
  ],
  "a directory with a size": [header("5", 4096)],
  "links, devices and FIFOs with a size": [..."12346"].map((type) => header(type, 4096)),
  "a directory of an incremental archive": [header("D", 10), block()],
  "a size in base 256": [header("0", 0, { 124: "\x80", 134: "\x02\x01" }), block(), block()],
  "a size in a pax header": [...pax("9 path=a\n12 size=513\n"), header("0", 0), block(), block()],
  "a pax value that looks like a size": [...pax("24 path=a\n13 size=99999\n"), header("0", 0)],
  "a volume label": [header("V", 0, { ...NO_MAGIC, 124: "\0" })],
  "the V7 format": [header("\0", 1, NO_MAGIC), block()],
};

for (const [name, entries] of Object.entries(ENTRIES)) {
  Deno.test(`TarEnd finds the end of an archive with ${name}`, () => {
    const body = concatBytes([...entries, ...FILE]);
    const archive = concatBytes([body, block(), block()]);
    for (const step of [100, 512, archive.length]) {
      const tar = new TarEnd();
      for (let at = 0; at < archive.length; at += step) {
        tar.write(archive.subarray(at, at + step));
        if (at + step >= 512) equal(tar.isCut, at + step < body.length + 512, `after ${at + step} bytes`);
      }
    }
  });
}

Deno.test("TarEnd ignores data that is not an archive", () => {
  for (const text of ["", "text", "1".repeat(2_000), "\0".repeat(2_000)]) {
    const tar = new TarEnd();
    tar.write(bytesOf(text));
    equal(tar.isCut, false);
  }
});
